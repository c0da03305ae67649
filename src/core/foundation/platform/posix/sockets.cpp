// Sockets without Linux's calls: socket files, and regular checks for hang-ups.
#include "core/foundation/platform/sockets.hpp"

#include "core/foundation/platform/socket_options.hpp"

#include <fcntl.h>

#include <condition_variable>
#include <map>
#include <mutex>

namespace rowq::platform {

namespace {

// It never blocks in poll(). That would keep a socket open after its owner has closed it, and with
// the socket its session's locks.
class PollingWatcher final : public HangUpWatcher {
public:
    void watch(Id id, int socket) override {
        const std::lock_guard lock(mutex_);
        if (sockets_.empty()) changed_.notify_one();
        sockets_[id] = socket;
    }

    void unwatch(Id id, int) noexcept override {
        const std::lock_guard lock(mutex_);
        sockets_.erase(id);
    }

    [[nodiscard]] std::optional<Id> next() noexcept override {
        std::unique_lock lock(mutex_);
        for (;;) {
            changed_.wait(lock, [&] { return stopped_ || !sockets_.empty(); });
            if (stopped_) return std::nullopt;
            for (const auto [id, socket] : sockets_) {
                // A socket that its owner has already closed has not hung up.
                if (!has_peer_closed(socket) || fcntl(socket, F_GETFD) < 0) continue;
                sockets_.erase(id);
                return id;
            }
            changed_.wait_for(lock, std::chrono::milliseconds(20), [&] { return stopped_; });
        }
    }

    void stop() noexcept override {
        const std::lock_guard lock(mutex_);
        stopped_ = true;
        changed_.notify_all();
    }

private:
    std::mutex mutex_; // guards what follows
    std::condition_variable changed_;
    std::map<Id, int> sockets_;
    bool stopped_ = false;
};

// macOS lacks SOCK_CLOEXEC, and an accepted socket inherits O_NONBLOCK there.
Descriptor with_default_flags(int socket) noexcept {
    if (socket >= 0) {
        fcntl(socket, F_SETFD, FD_CLOEXEC);
        fcntl(socket, F_SETFL, fcntl(socket, F_GETFL) & ~O_NONBLOCK);
    }
    return Descriptor(socket);
}

} // namespace

Descriptor open_stream_socket(int address_family) noexcept {
    return with_default_flags(socket(address_family, SOCK_STREAM, 0));
}

Descriptor accept_connection(int listener) noexcept {
    return with_default_flags(accept(listener, nullptr, nullptr));
}

// Not in TMPDIR, which may be too long for a socket's address and may differ between the two ends.
std::string local_socket_path(const std::string& name) { return "/tmp/" + name; }

std::unique_ptr<HangUpWatcher> make_hang_up_watcher() { return std::make_unique<PollingWatcher>(); }

} // namespace rowq::platform

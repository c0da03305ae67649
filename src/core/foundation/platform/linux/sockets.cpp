// Sockets on Linux: the abstract namespace, and epoll.
#include "core/foundation/platform/sockets.hpp"

#include "core/foundation/platform/pollable_flag.hpp"

#include <rowq/error.hpp>

#include <sys/epoll.h>
#include <sys/socket.h>

#include <cerrno>
#include <system_error>

namespace rowq::platform {

namespace {

// With epoll, each job can add and remove its socket without waking the thread that waits.
class EpollWatcher final : public HangUpWatcher {
public:
    EpollWatcher() : epoll_(epoll_create1(EPOLL_CLOEXEC)) {
        if (epoll_ && control(EPOLL_CTL_ADD, stopped_.descriptor(), EPOLLIN, stop_id)) return;
        const std::error_code error(errno, std::generic_category());
        const char* const hint = error.value() == EMFILE ? "; raise the limit (ulimit -n)" : "";
        throw Error(ErrorCode::connect, "cannot set up epoll: " + error.message() + hint);
    }

    void watch(Id id, int socket) override {
        constexpr std::uint32_t hang_ups = EPOLLRDHUP | EPOLLHUP | EPOLLERR | EPOLLONESHOT;
        if (!control(EPOLL_CTL_ADD, socket, hang_ups, id) && errno == EEXIST)
            control(EPOLL_CTL_MOD, socket, hang_ups, id);
    }

    // The kernel has removed a closed socket by itself.
    void unwatch(Id id, int socket) noexcept override {
        if (socket >= 0) control(EPOLL_CTL_DEL, socket, 0, id);
    }

    [[nodiscard]] std::optional<Id> next() noexcept override {
        epoll_event event{};
        while (epoll_wait(epoll_.get(), &event, 1, -1) < 1) {
        }
        const Id id = event.data.u64;
        return id == stop_id ? std::nullopt : std::optional(id);
    }

    void stop() noexcept override { stopped_.set(); }

private:
    static constexpr Id stop_id = 0;

    bool control(int operation, int socket, std::uint32_t events, Id id) const noexcept {
        epoll_event event{};
        event.events = events;
        event.data.u64 = id;
        return epoll_ctl(epoll_.get(), operation, socket, &event) == 0;
    }

    PollableFlag stopped_;
    Descriptor epoll_;
};

} // namespace

Descriptor open_stream_socket(int address_family) noexcept {
    return Descriptor(socket(address_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
}

Descriptor accept_connection(int listener) noexcept {
    return Descriptor(accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
}

std::string local_socket_path(const std::string& name) { return '\0' + name; }

std::unique_ptr<HangUpWatcher> make_hang_up_watcher() { return std::make_unique<EpollWatcher>(); }

} // namespace rowq::platform

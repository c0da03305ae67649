// Detects hang-ups with epoll, which lets each job add and remove a socket without waking the
// monitor's thread.
#include "engine/claim/disconnect_monitor.hpp"

#include <rowq/error.hpp>

#include <sys/epoll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

namespace rowq::detail::claim {

namespace {

constexpr std::uint32_t hang_ups = EPOLLRDHUP | EPOLLHUP | EPOLLERR | EPOLLONESHOT;

bool control(int epoll, int operation, int socket, std::uint32_t events, std::uint64_t id) {
    epoll_event event{};
    event.events = events;
    event.data.u64 = id;
    return epoll_ctl(epoll, operation, socket, &event) == 0;
}

} // namespace

DisconnectMonitor::DisconnectMonitor() : epoll_(epoll_create1(EPOLL_CLOEXEC)) {
    try {
        // Id 0 is reserved for the stop event.
        if (epoll_ < 0 || !control(epoll_, EPOLL_CTL_ADD, stopped_.descriptor(), EPOLLIN, 0)) {
            const std::error_code error(errno, std::generic_category());
            const char* const hint = error.value() == EMFILE ? "; raise the limit (ulimit -n)" : "";
            throw Error(ErrorCode::connect, "cannot set up epoll: " + error.message() + hint);
        }
        thread_ = std::jthread([this] { run(); });
    } catch (...) {
        if (epoll_ >= 0) close(epoll_);
        throw;
    }
}

DisconnectMonitor::~DisconnectMonitor() {
    stop();
    close(epoll_);
}

void DisconnectMonitor::stop() noexcept {
    stopped_.set();
    if (thread_.joinable()) thread_.join();
}

DisconnectMonitor::WatchId DisconnectMonitor::watch(int socket, std::function<void()> on_hang_up) {
    if (socket < 0) return 0;
    const std::lock_guard lock(mutex_);
    watched_[++last_id_] = {socket, std::move(on_hang_up)};
    control(epoll_, EPOLL_CTL_ADD, socket, hang_ups, last_id_);
    return last_id_;
}

void DisconnectMonitor::pause(WatchId id) noexcept {
    const std::lock_guard lock(mutex_);
    const auto found = watched_.find(id);
    if (found != watched_.end()) found->second.on_hang_up = nullptr;
}

void DisconnectMonitor::resume(WatchId id, std::function<void()> on_hang_up) {
    const std::lock_guard lock(mutex_);
    const auto found = watched_.find(id);
    if (found == watched_.end()) return;
    auto& watched = found->second;
    watched.on_hang_up = std::move(on_hang_up);
    if (std::exchange(watched.hung_up, false)) // rearm to report a hang-up missed while paused
        control(epoll_, EPOLL_CTL_MOD, watched.socket, hang_ups, id);
}

void DisconnectMonitor::unwatch(WatchId id, bool closed) noexcept {
    const std::lock_guard lock(mutex_);
    const auto found = watched_.find(id);
    if (found == watched_.end()) return;
    if (!closed) control(epoll_, EPOLL_CTL_DEL, found->second.socket, 0, id);
    watched_.erase(found);
}

void DisconnectMonitor::run() noexcept {
    std::array<epoll_event, 16> events;
    for (;;) {
        const int count = epoll_wait(epoll_, events.data(), static_cast<int>(events.size()), -1);
        for (int i = 0; i < count; ++i) {
            const WatchId id = events[static_cast<std::size_t>(i)].data.u64;
            if (id == 0) return;
            hang_up(id);
        }
    }
}

// Runs the callback outside the mutex: it may call user code that settles a job, which in turn
// calls unwatch().
void DisconnectMonitor::hang_up(WatchId id) {
    std::unique_lock lock(mutex_);
    const auto found = watched_.find(id);
    if (found == watched_.end()) return;
    found->second.hung_up = true;
    const auto callback = std::exchange(found->second.on_hang_up, nullptr);
    lock.unlock();
    if (callback) callback();
}

} // namespace rowq::detail::claim

// Shuts down sockets whose deadline has passed.
#include "db/mysql/socket_watchdog.hpp"

#include <sys/socket.h>

#include <algorithm>

namespace rowq::detail::db {

SocketWatchdog::Timeout::Timeout(SocketWatchdog& watchdog, int socket, Time at)
    : watchdog_(watchdog), socket_(socket), at_(at) {
    const std::lock_guard lock(watchdog_.mutex_);
    watchdog_.timeouts_.push_back(this);
    const Time due = std::min(at, watchdog_.end_);
    if (due >= watchdog_.next_) return;
    watchdog_.next_ = due;
    watchdog_.service_.wake(due);
}

SocketWatchdog::Timeout::~Timeout() {
    const std::lock_guard lock(watchdog_.mutex_);
    std::erase(watchdog_.timeouts_, this);
}

bool SocketWatchdog::Timeout::expired() const {
    const std::lock_guard lock(watchdog_.mutex_);
    return expired_;
}

void SocketWatchdog::set_shutdown_deadline(Time at) noexcept {
    const std::lock_guard lock(mutex_);
    end_ = at;
    next_ = Time::min();
    service_.wake();
}

SocketWatchdog::Time SocketWatchdog::shut_down_expired(Time now) {
    const std::lock_guard lock(mutex_);
    next_ = Time::max();
    for (Timeout* const entry : timeouts_) {
        const Time due = std::min(entry->at_, end_);
        if (entry->expired_) continue;
        if (due > now) {
            next_ = std::min(next_, due);
            continue;
        }
        entry->expired_ = true;
        ::shutdown(entry->socket_, SHUT_RDWR);
    }
    return next_;
}

} // namespace rowq::detail::db

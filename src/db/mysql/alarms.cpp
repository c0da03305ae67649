// The watchdog thread that shuts down sockets whose deadline has passed.
#include "db/mysql/alarms.hpp"

#include <sys/socket.h>

#include <algorithm>

namespace rowq::detail::db {

SocketAlarms::~SocketAlarms() {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_one();
}

SocketAlarms::Alarm::Alarm(SocketAlarms& alarms, int socket, Time at)
    : alarms_(alarms), socket_(socket), at_(at) {
    const std::lock_guard lock(alarms_.mutex_);
    alarms_.set_.push_back(this);
    const Time due = std::min(at, alarms_.end_);
    if (due >= alarms_.next_) return;
    alarms_.next_ = due;
    alarms_.changed_.notify_one();
}

SocketAlarms::Alarm::~Alarm() {
    const std::lock_guard lock(alarms_.mutex_);
    std::erase(alarms_.set_, this);
}

bool SocketAlarms::Alarm::rang() const {
    const std::lock_guard lock(alarms_.mutex_);
    return rang_;
}

void SocketAlarms::end_waits_at(Time at) noexcept {
    const std::lock_guard lock(mutex_);
    end_ = at;
    next_ = Time::min();
    changed_.notify_one();
}

void SocketAlarms::run() {
    std::unique_lock lock(mutex_);
    while (!stopping_) {
        const Time now = std::chrono::steady_clock::now();
        next_ = Time::max();
        for (Alarm* const alarm : set_) {
            const Time due = std::min(alarm->at_, end_);
            if (alarm->rang_) continue;
            if (due > now) {
                next_ = std::min(next_, due);
                continue;
            }
            alarm->rang_ = true;
            ::shutdown(alarm->socket_, SHUT_RDWR);
        }
        if (next_ == Time::max())
            changed_.wait(lock);
        else
            changed_.wait_until(lock, next_);
    }
}

} // namespace rowq::detail::db

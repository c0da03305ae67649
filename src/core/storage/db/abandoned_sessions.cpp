#include "core/storage/db/abandoned_sessions.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::db {

namespace {

constexpr std::chrono::milliseconds session_check_interval{500};
// A session counts as stalled if it still runs this long after it was cancelled.
constexpr std::chrono::seconds cancellation_time{1};
// One session may be slow for a reason of its own, such as a huge commit.
constexpr std::size_t tolerated_stalled_sessions = 1;

} // namespace

AbandonedSessions::AbandonedSessions(Callbacks callbacks)
    : callbacks_(std::move(callbacks)),
      checking_(
          runtime::Runtime(), [this](runtime::Time now) { return check(now); },
          {session_check_interval, std::chrono::seconds(5)}) {}

void AbandonedSessions::add(const std::string& name) noexcept try {
    const std::lock_guard lock(mutex_);
    if (!name.empty()) own_.insert(name);
    checking_.start();
} catch (const std::exception&) {
    return; // the next timeout tries again
}

runtime::Time AbandonedSessions::check(runtime::Time now) {
    std::unique_lock lock(mutex_);
    const Names asked = own_;
    lock.unlock();
    Names running;
    try {
        running = callbacks_.cancel(asked);
    } catch (const Error& error) {
        // In an outage, writes fail with a better error of their own.
        if (error.cause() == ErrorCause::too_many_connections) throw;
        callbacks_.refuse_writes(0);
        if (error.retryable()) throw;
    }
    lock.lock();
    std::erase_if(
        own_, [&](const auto& name) { return asked.contains(name) && !running.contains(name); });
    lock.unlock();

    std::erase_if(running_since_, [&](const auto& one) { return !running.contains(one.first); });
    const runtime::Time answered = checking_.timeline().now();
    for (const auto& name : running) running_since_.emplace(name, answered);
    const auto stalled = static_cast<std::size_t>(std::ranges::count_if(
        running_since_, [&](const auto& one) { return now >= one.second + cancellation_time; }));
    callbacks_.refuse_writes(stalled > tolerated_stalled_sessions ? stalled : 0);
    return running.empty() ? runtime::never : answered + session_check_interval;
}

} // namespace rowq::detail::db

// Decides which service runs next. It has no threads, locks or clock.
#pragma once

#include "core/foundation/runtime/timeline.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace rowq::detail::runtime {

// Invariants: a timer is queued exactly while it is started, not stopped, not running and has a due
// time. It therefore never runs twice at once. A wake-up is never lost: one that arrives before
// start() or during a run applies afterwards.
class TimerQueue {
public:
    // A timer must be stopped, and must not be running, when it is destroyed.
    class Timer {
    public:
        [[nodiscard]] bool running() const noexcept { return running_; }
        [[nodiscard]] int failures() const noexcept { return failures_; } // consecutive ones

    private:
        friend TimerQueue;
        Time due_ = never;
        Time not_before_ = Time::min(); // the end of a back-off
        int failures_ = 0;
        bool started_ = false;
        bool stopped_ = false;
        bool running_ = false;
    };

    void start(Timer& timer) {
        change(timer, [&] { timer.started_ = true; });
    }

    // Stopping is final.
    void stop(Timer& timer) {
        change(timer, [&] { timer.stopped_ = true; });
    }

    // Makes the timer due at `at`, unless it is due earlier. It does not shorten a back-off.
    void wake(Timer& timer, Time at) {
        at = std::max(at, timer.not_before_);
        if (at < timer.due_) change(timer, [&] { timer.due_ = at; });
    }

    // Returns the timer that has been due longest and marks it as running, or null if none is due.
    [[nodiscard]] Timer* take_due(Time now) {
        if (queued_.empty() || next() > now) return nullptr;
        Timer* const timer = queued_.extract(queued_.begin()).value().second;
        timer->running_ = true;
        timer->due_ = never;
        return timer;
    }

    // Ends a run that succeeded, and that asks for the next one at `next`.
    void finish(Timer& timer, Time next) {
        change(timer, [&] {
            timer.running_ = false;
            timer.failures_ = 0;
            timer.due_ = std::min(timer.due_, next);
        });
    }

    // Ends a run that failed. The next one is at `retry_at`, whatever wake-ups arrive.
    void fail(Timer& timer, Time retry_at) {
        change(timer, [&] {
            timer.running_ = false;
            ++timer.failures_;
            timer.due_ = timer.not_before_ = retry_at;
        });
    }

    // The earliest due time.
    [[nodiscard]] Time next() const noexcept {
        return queued_.empty() ? never : queued_.begin()->first;
    }

private:
    void change(Timer& timer, const auto& update) {
        queued_.erase({timer.due_, &timer});
        update();
        if (timer.started_ && !timer.stopped_ && !timer.running_ && timer.due_ != never)
            queued_.emplace(timer.due_, &timer);
    }

    std::set<std::pair<Time, Timer*>> queued_;
};

} // namespace rowq::detail::runtime

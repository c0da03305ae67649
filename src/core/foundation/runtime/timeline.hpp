// The one source of time and of random numbers.
//
// A test of a daily schedule should not take a day. So rowq's code reads no clock itself, but asks the
// Timeline of its database. Normally that is the real time. A test's database has a simulated timeline, which
// runs like the real one and can also skip ahead. Other databases in the process do not notice that.
#pragma once

#include "core/foundation/runtime/deadline.hpp"

#include <rowq/clock.hpp>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace rowq::detail::runtime {

class Timeline;

// A monotonic time. It has a type of its own, so that the compiler refuses to mix it with a RealTime.
using Time = std::chrono::time_point<Timeline, Duration>;

// The due time of work that waits for something other than time.
inline constexpr Time never = Time::max();

// Copies refer to the same timeline. Thread safe.
class Timeline {
public:
    [[nodiscard]] static Timeline real() noexcept { return Timeline(nullptr); }
    // Creates the timeline of a test's database. `name` is unique, and is part of that database's URL.
    [[nodiscard]] static Timeline simulate(std::string name);
    // Returns the simulated timeline whose name is in `url`, and otherwise the real one.
    [[nodiscard]] static Timeline of(std::string_view url);

    [[nodiscard]] Time now() const noexcept { return from_real(RealTime::clock::now()); }
    [[nodiscard]] Timestamp wall_time() const { return Clock().now() + skipped(); }
    // Returns a clock that is ahead of `clock` by skipped().
    [[nodiscard]] std::shared_ptr<const Clock> apply_to(std::shared_ptr<const Clock> clock) const;

    // These convert by what has been skipped so far, so a later skip() does not shorten a wait that has
    // begun. Whoever skips must wake the waiting threads.
    [[nodiscard]] Time from_real(RealTime time) const noexcept {
        return time == RealTime::max() ? never : Time(time.time_since_epoch() + skipped());
    }
    [[nodiscard]] Deadline deadline(Time time) const noexcept {
        if (time == never) return Deadline(RealTime::max());
        return Deadline(RealTime(std::max(time, Time(skipped())).time_since_epoch() - skipped()));
    }

    // A random number in [0, 1) that keeps processes from acting in step. It is 0 in a simulation, so that a
    // backoff takes the same time in every run of a test.
    [[nodiscard]] double jitter() const noexcept;
    // When work goes on after a pause that only spares the database. A simulation omits such pauses, so that its
    // services are idle only when their work is done.
    [[nodiscard]] Time after_rest(Duration rest) const noexcept {
        return is_simulated() ? now() : now() + rest;
    }

    [[nodiscard]] bool is_simulated() const noexcept { return skipped_ != nullptr; }
    [[nodiscard]] std::chrono::microseconds skipped() const noexcept {
        return std::chrono::microseconds(is_simulated() ? skipped_->load() : 0);
    }
    // Only for a simulated timeline. `time` is not negative.
    void skip(std::chrono::microseconds time) const noexcept { *skipped_ += time.count(); }

private:
    using Microseconds = std::atomic<std::int64_t>;
    struct Simulations;

    explicit Timeline(std::shared_ptr<Microseconds> skipped) noexcept
        : skipped_(std::move(skipped)) {}

    std::shared_ptr<Microseconds> skipped_; // null for the real time
};

// For names and seeds that must differ between processes, also in a test. Throws std::exception if the
// system has no source of randomness.
[[nodiscard]] std::uint64_t random_number();

} // namespace rowq::detail::runtime

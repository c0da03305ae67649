// The outcomes with which a handler settles a job.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/value.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rowq {

/// Which other jobs wait together with one that its handler snoozes.
enum class PauseScope : std::uint8_t {
    none,  ///< only the job itself waits
    key,   ///< the jobs of its queue with the same partition key, if it has one
    queue, ///< all jobs of its queue
};

/// The longest pause that a handler can ask for.
inline constexpr std::chrono::hours max_handler_pause{1};

/// A handler's decision about its job. Cheap to copy.
class Outcome {
public:
    /// The possible decisions. See the functions of the same names.
    enum class Type : std::uint8_t {
        ack,         ///< the job has succeeded
        drop,        ///< the job is discarded
        retry,       ///< the job runs again at once
        retry_after, ///< the job runs again after delay()
        dead_letter, ///< the job has failed for good
        snooze,      ///< like `retry_after`, but without using an attempt
    };

    /// Creates an outcome. Prefer ack(), drop(), retry(), retry_after(), snooze() and dead_letter().
    constexpr explicit Outcome(
        Type type, std::chrono::microseconds delay = {},
        PauseScope pauses = PauseScope::none) noexcept
        : type_(type), pauses_(pauses), delay_(delay) {}

    /// Returns the decision.
    [[nodiscard]] constexpr Type type() const noexcept { return type_; }

    /// Returns the retry delay, which is zero unless the type is retry_after or snooze.
    [[nodiscard]] constexpr std::chrono::microseconds delay() const noexcept { return delay_; }

    /// Returns which other jobs wait for the delay; see snooze().
    [[nodiscard]] constexpr PauseScope pauses() const noexcept { return pauses_; }

    /// True for the snooze that is reported when a job begins to wait; see Workflow.
    [[nodiscard]] constexpr bool waits() const noexcept { return delay_ == indefinite; }
    /// The delay() of such a snooze, which is longer than any other.
    static constexpr std::chrono::years indefinite{150};
    /// Compares type, delay and scope.
    friend constexpr bool operator==(const Outcome&, const Outcome&) = default;

private:
    Type type_;
    PauseScope pauses_;
    std::chrono::microseconds delay_;
};

/// Returns the enumerator's name, such as "retry_after".
[[nodiscard]] ROWQ_API std::string_view to_string(Outcome::Type type) noexcept;

/// Returns the enumerator's name, such as "key".
[[nodiscard]] ROWQ_API std::string_view to_string(PauseScope scope) noexcept;
/// The reverse of to_string(). Empty for an unknown name.
[[nodiscard]] ROWQ_API std::optional<PauseScope> parse_pause_scope(std::string_view name) noexcept;

/// Returns the type and any delay, such as "ack" or "retry_after(1.5s)". Streams print the same.
[[nodiscard]] ROWQ_API std::string to_string(const Outcome& outcome);

/// Completes the job. Its row is deleted, or marked through `processed_at` or `status`.
[[nodiscard]] constexpr Outcome ack() noexcept { return Outcome{Outcome::Type::ack}; }

/// Discards the job. Changes the row like ack(), unless CustomSql::drop is set, but rolls back the
/// writes of the handler's Tx and is reported as a drop.
[[nodiscard]] constexpr Outcome drop() noexcept { return Outcome{Outcome::Type::drop}; }

/// Retries the job immediately, keeping its position. Counts towards max_attempts.
/// After five immediate redeliveries of one job, each further one is delayed by 20 ms to 1 s.
[[nodiscard]] constexpr Outcome retry() noexcept { return Outcome{Outcome::Type::retry}; }

/// Retries the job after a delay. Counts towards max_attempts. Without a `due_at` column, only
/// this subscription observes the delay, and only until it stops.
/// @param delay Measured from now and clamped to between zero and 100 years.
template <class Rep, class Period>
[[nodiscard]] constexpr Outcome retry_after(std::chrono::duration<Rep, Period> delay) noexcept {
    using seconds = std::chrono::duration<double>;
    constexpr std::chrono::hours max_delay{24 * 36'525};
    if (!(seconds(delay) > seconds::zero())) return Outcome{Outcome::Type::retry_after};
    if (seconds(delay) > seconds(max_delay)) return Outcome{Outcome::Type::retry_after, max_delay};
    return Outcome{
        Outcome::Type::retry_after, std::chrono::duration_cast<std::chrono::microseconds>(delay)};
}

/// Runs the job again after a delay, without using an attempt or recording a failure. Use it when
/// a job cannot proceed yet, as after a rate limit. Otherwise it behaves like retry_after().
/// @param delay Measured from now and clamped to between zero and 100 years.
/// @param pause Also pauses the job's partition key or queue for the delay, and at most for max_handler_pause: in this
///   process at once, and in all others within 2 s. Has no effect without the control tables.
template <class Rep, class Period>
[[nodiscard]] constexpr Outcome snooze(
    std::chrono::duration<Rep, Period> delay, PauseScope pause = PauseScope::none) noexcept {
    return Outcome{Outcome::Type::snooze, retry_after(delay).delay(), pause};
}

/// Moves the job to the destination set by Subscription::dead_letter(). If none is set, marks the
/// job as dead in place. If the table has no `failed_at` column or dead status either, the
/// settlement fails with `invalid_config` and the job is retried.
[[nodiscard]] constexpr Outcome dead_letter() noexcept {
    return Outcome{Outcome::Type::dead_letter};
}

} // namespace rowq

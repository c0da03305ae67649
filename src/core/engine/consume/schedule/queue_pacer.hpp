// A subscription cannot see its queue. This is what it knows instead: whether jobs may be due, and so when to
// claim, and otherwise when to poll.
#pragma once

#include "core/engine/consume/schedule/tuning.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <random>
#include <utility>

namespace rowq::detail::consume {

enum class ClaimFailure : std::uint8_t { error, read_only, conflict, table_locked, not_sent };

// How a settlement or release affects later claims.
enum class Feedback : std::uint8_t {
    none,
    acked,             // resets the backoff that failed settlements impose on claims
    conflict,          // pauses claims briefly
    failure,           // pauses claims
    failover,          // pauses claims for less than a second
    batch_rolled_back, // pauses claims and shrinks batches, to find the job at fault
};

// Jobs may be due after a wake-up, and after a *full* claim, which has found all that it asked for. Any other claim
// leaves the subscription waiting for a wake-up or a poll. Failed claims and settlements hold claims back, for
// longer each time.
//
// Does no I/O. Not thread safe.
class QueuePacer {
public:
    using Time = runtime::Time;
    using Duration = std::chrono::microseconds;
    using WakeEpoch = std::uint64_t; // counts wake-ups

    // `seed` is for the jitter of the backoff.
    explicit QueuePacer(std::chrono::milliseconds poll_interval, std::uint32_t seed = 1) noexcept;

    void wake() noexcept;
    void claim_by(Time time) noexcept { deadline_ = std::min(deadline_, time); }
    [[nodiscard]] WakeEpoch epoch() const noexcept { return epoch_; }

    // Marks the queue as drained until a job is found or may be due. Returns false if it already was, or if a
    // wake-up has come since `epoch`.
    [[nodiscard]] bool mark_drained(WakeEpoch epoch) noexcept {
        return epoch == epoch_ && !std::exchange(is_drained_, true);
    }
    [[nodiscard]] bool is_drained() const noexcept { return is_drained_; }

    // A wake-up after this call leads to another claim, because this one may look too early.
    void claim_began() noexcept;
    // `began` is the epoch() at the beginning of the claim.
    void claim_returned(std::size_t jobs, bool full, WakeEpoch began, Time now) noexcept;
    void claim_failed(ClaimFailure failure, Time now) noexcept;
    void job_done(Feedback feedback, Time now) noexcept;

    // When a claim is due. Time::max() if a wake-up or a poll has to come first.
    [[nodiscard]] Time next_claim() const noexcept;
    [[nodiscard]] bool expects_jobs() const noexcept { return is_woken_ || may_have_left_jobs_; }
    [[nodiscard]] bool is_failing() const noexcept { return failures_ > 0; }

    // How many claims of single jobs may be under way at once. Each job that is found makes room for one more.
    [[nodiscard]] std::size_t max_claims() const noexcept { return max_claims_; }
    [[nodiscard]] bool was_last_claim_full() const noexcept { return jobs_in_a_row_ > 0; }
    [[nodiscard]] bool has_backlog() const noexcept {
        return jobs_in_a_row_ > tuning::backlog_jobs;
    }

    enum class Notifications : std::uint8_t { arrive, are_paused, are_missing };
    [[nodiscard]] Notifications notifications() const noexcept { return notifications_; }
    void set_notifications(Notifications state) noexcept { notifications_ = state; }

    // A busy process has few others beside it, so it polls faster than the pace.
    void set_process_rate(double jobs_per_second) noexcept;

    // Whether polls bring steady traffic, at the pace or faster.
    [[nodiscard]] bool is_paced(Time now) const noexcept;
    // Whether the only sign of jobs is a few full claims, and a poll will soon look anyway.
    [[nodiscard]] bool can_await_poll(Time now) const noexcept;

    struct Poll {
        Time after;    // when the subscription last looked at its queue
        Duration wait; // from then until the poll
        WakeEpoch epoch;
    };
    // Empty if a claim comes first. Answer with wake(), claim_by() or one of the next two.
    [[nodiscard]] std::optional<Poll> next_poll(Time now) const noexcept;
    void poll_found_nothing(Time now) noexcept;
    void poll_failed() noexcept { has_poll_failed_ = true; } // it is repeated every second

private:
    void forget_full_claims() noexcept;
    [[nodiscard]] Duration poll_wait(Time now) const noexcept;
    [[nodiscard]] bool has_traffic(Time now) const noexcept;
    [[nodiscard]] double jitter() noexcept;

    Duration interval_;
    Duration own_pace_ = tuning::pace;
    Notifications notifications_ = Notifications::arrive;
    std::minstd_rand random_;

    bool is_woken_ = true;
    WakeEpoch epoch_ = 0;
    bool is_drained_ = false;
    bool may_have_left_jobs_ = false; // the latest claim that counts was full
    std::size_t max_claims_ = 1;
    std::size_t jobs_in_a_row_ = 0; // of the latest claims, as long as each was full
    Time deadline_ = Time::max();   // see claim_by()
    Time looked_at_{};
    std::optional<Time> found_jobs_at_;
    bool has_poll_failed_ = false;

    int failures_ = 0; // of claims, in a row
    Time retry_at_{};
    int pauses_ = 0; // for failed settlements, since the last ack
    Time paused_until_{};
};

} // namespace rowq::detail::consume

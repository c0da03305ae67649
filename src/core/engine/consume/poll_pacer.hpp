// Decides when a subscription may send its next claim, and when its queue must be polled.
#pragma once

#include "core/foundation/runtime/timeline.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace rowq::detail::consume {

// The pacer is in one of three states:
// - active: after a full claim or a wake-up, a claim follows at once. Each full claim doubles the
//   number of concurrent claims, so that a single job does not send every worker to the database.
// - idle: a claim came back short. The next one waits for a wake-up, a poll or claim_by().
// - failing: the next claim waits for a poll, which follows after an exponential backoff.
// Independently, failed settlements pause all claims, for longer each time until an ack succeeds.
//
// Without notifications, polls decide how long a job waits. The processes of a queue should then poll
// about 40 times a second in all, but none knows how many others there are. The jobs show that: if a
// claim finds one that has waited long, the fleet polls too rarely, and if it finds only new jobs or
// none, too often. So each process scales the time between its own polls by the wait that it sees.
//
// Does no I/O. `jitter` arguments are random numbers in [0, 1). Not thread safe.
class PollPacer {
public:
    using Time = runtime::Time;
    using Duration = std::chrono::microseconds;
    using WakeEpoch = std::uint64_t; // counts wake-ups

    // The first backoff after a failed claim or settlement, and the longest after settlements.
    static constexpr std::chrono::milliseconds first_backoff{100};
    static constexpr std::chrono::milliseconds max_pause{5'000};
    // The first pause after a conflict is shorter, because the other transaction has made progress.
    static constexpr std::chrono::milliseconds conflict_backoff{25};

    PollPacer(std::chrono::milliseconds interval, std::size_t max_concurrent_claims) noexcept
        : interval_(interval), max_concurrency_(max_concurrent_claims) {}

    // Call when no notifications arrive. Polls then follow the traffic.
    void poll_at_pace() noexcept;
    // Like poll_at_pace(), while notifications are paused. Even a long interval must not delay jobs then.
    void stand_in_for_notifications() noexcept;
    [[nodiscard]] bool is_paced() const noexcept { return min_wait_ < max_wait_; }
    void rely_on_notifications() noexcept {
        wait_ = min_wait_ = max_quiet_wait_ = max_wait_ = interval_;
    }

    // The earliest time for another claim; Time::max() if a pending claim or a poll has to come first.
    [[nodiscard]] Time next_claim(std::size_t pending_claims = 0) const noexcept;

    struct Poll {
        Time due;
        Duration wait; // since the previous claim or poll, without jitter; zero after a failure
        WakeEpoch epoch;
    };
    // Empty if a claim comes first. Answer with claim_now(), claim_failed() or one of the next two.
    [[nodiscard]] std::optional<Poll> next_poll() const noexcept;
    void poll_found_jobs() noexcept;
    void poll_found_nothing(Time now, WakeEpoch epoch, double jitter) noexcept;
    // Ensures that a claim follows no later than `time`.
    void claim_by(Time time) noexcept { deadline_ = std::min(deadline_, time); }
    void claim_now() noexcept {
        was_polled_ = true;
        claim_by(Time{});
    }

    // Read before a claim and passed to claim_was_short(), so that a wake-up in between is not
    // lost.
    [[nodiscard]] WakeEpoch epoch() const noexcept { return epoch_; }

    // `longest_wait`: for how long the oldest of them had been due. Empty if the table does not tell.
    void found_jobs(std::optional<Duration> longest_wait) noexcept;
    void claim_was_full() noexcept;
    void claim_was_short(Time now, WakeEpoch epoch, double jitter) noexcept;
    void claim_failed(Time now, double jitter) noexcept;
    // Like claim_failed(), for a table lock or a conflict: the backoff does not grow.
    void claim_was_contended(Time now, double jitter) noexcept;

    // Keeps the next backoff under a second, so that work resumes soon after a failover.
    void shorten_backoff() noexcept;

    void pause(Time now, double jitter, std::chrono::milliseconds first = first_backoff) noexcept;
    void reset_pause_backoff() noexcept { pauses_ = 0; }

    void wake() noexcept;
    // Polls again soon if the last wake-up finds nothing. A due time set by the database's clock
    // may lie slightly in the future of the host's.
    void expect_clock_skew() noexcept { expects_skew_ = true; }

    // Whether a claim that began after the last wake-up found fewer jobs than it asked for.
    [[nodiscard]] bool is_idle() const noexcept { return state_ == State::idle; }

    // Whether a full claim or a wake-up suggests that jobs are due.
    [[nodiscard]] bool is_active() const noexcept { return state_ == State::active; }

    // Whether several consecutive claims each found as many jobs as they asked for.
    [[nodiscard]] bool has_backlog() const noexcept { return full_claims_ == backlog_threshold; }

private:
    static constexpr int backlog_threshold = 8;
    enum class State : std::uint8_t { active, idle, failing };

    void become_idle(Time now, double jitter) noexcept;

    Duration interval_;
    Duration wait_ = interval_; // between polls
    Duration min_wait_ = interval_;
    Duration max_quiet_wait_ = interval_; // how far empty polls raise `wait_`
    Duration max_wait_ = interval_;
    std::size_t max_concurrency_;
    std::size_t concurrency_ = 1;
    State state_ = State::active;
    std::optional<Duration> seen_wait_; // the longest of any job since it was last idle
    bool was_polled_ = false;           // since it was last idle
    bool expects_skew_ = false;
    Time next_poll_{};
    Time deadline_ = Time::max(); // see claim_by()
    WakeEpoch epoch_ = 0;
    int full_claims_ = 0;
    int failures_ = 0;
    Time paused_until_{};
    int pauses_ = 0;
};

} // namespace rowq::detail::consume

// Decides when a subscription may send its next claim.
#pragma once

#include "foundation/runtime/timeline.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace rowq::detail::consume {

// The pacer is in one of three states:
// - active: after a full claim or a wake-up, a claim follows at once. Each full claim doubles the
//   number of concurrent claims, so that a single job does not send every worker to the database.
// - idle: a claim came back short. One claim follows after the poll interval or a wake-up.
// - failing: one claim follows after an exponential backoff, which a wake-up does not shorten.
// Independently, failed settlements pause all claims, for longer each time until an ack succeeds.
//
// Does no I/O. `jitter` arguments are random numbers in [0, 1). Not thread safe.
class PollPacer {
public:
    using Time = runtime::Time;
    using WakeEpoch = std::uint64_t; // counts wake-ups

    // The first backoff after a failed claim or settlement, and the longest after settlements.
    static constexpr std::chrono::milliseconds first_backoff{100};
    static constexpr std::chrono::milliseconds max_pause{5'000};
    // The first pause after a conflict is shorter, because the other transaction has made progress.
    static constexpr std::chrono::milliseconds conflict_backoff{25};

    PollPacer(std::chrono::milliseconds interval, std::size_t max_concurrent_claims) noexcept
        : interval_(interval), max_concurrency_(max_concurrent_claims) {}

    // Call when notifications are unavailable. After jobs were found, the next poll then comes
    // after a sixteenth of the interval, and the wait doubles with each empty poll.
    void enable_adaptive_polling() noexcept {
        first_wait_ = std::min(interval_, std::max(interval_ / 16, min_wait));
    }

    // Leaves the polls at the full interval to the broker, which sends one for all queues of a table.
    void share_polls(bool on) noexcept { shares_polls_ = on; }
    // When the broker's poll is due, if no claim will be sent before that or a wake-up.
    [[nodiscard]] std::optional<Time> awaited_poll() const noexcept {
        if (!shares_polls_ || state_ != State::idle || polls_early_) return std::nullopt;
        return next_poll_;
    }

    // The earliest time for another claim; Time::max() if a pending claim or the broker's poll has to
    // finish first.
    [[nodiscard]] Time next_claim(std::size_t pending_claims = 0) const noexcept;

    // Read before a claim and passed to claim_was_short(), so that a wake-up in between is not
    // lost.
    [[nodiscard]] WakeEpoch epoch() const noexcept { return epoch_; }

    void found_jobs() noexcept;
    void claim_was_full() noexcept;
    void claim_was_short(Time now, WakeEpoch epoch, double jitter) noexcept;
    void claim_failed(Time now, double jitter) noexcept;
    // Like claim_failed(), for a table lock or a conflict: the backoff does not grow.
    void claim_was_contended(Time now, double jitter) noexcept;

    // Keeps the next backoff under a second, so that work resumes soon after a failover.
    void shorten_backoff() noexcept;

    // Ensures that the next poll happens no later than `time`.
    void poll_by(Time time) noexcept {
        polls_early_ |= time < next_poll_;
        next_poll_ = std::min(next_poll_, time);
    }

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
    static constexpr std::chrono::milliseconds min_wait{25}; // unless the interval is shorter
    enum class State : std::uint8_t { active, idle, failing };

    std::chrono::milliseconds interval_;
    std::chrono::milliseconds first_wait_ = interval_; // the wait after jobs were found
    std::chrono::milliseconds wait_ = interval_;       // the wait when due jobs next run out
    std::size_t max_concurrency_;
    std::size_t concurrency_ = 1;
    State state_ = State::active;
    bool expects_skew_ = false;
    bool shares_polls_ = false;
    bool polls_early_ = false; // next_poll_ is sooner than the interval demands
    Time next_poll_{};
    WakeEpoch epoch_ = 0;
    int full_claims_ = 0;
    int failures_ = 0;
    Time paused_until_{};
    int pauses_ = 0;
};

} // namespace rowq::detail::consume

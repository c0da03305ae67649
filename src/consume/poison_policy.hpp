// Keeps a job that crashes its process from using up the attempts of other jobs.
#pragma once

#include <chrono>
#include <optional>
#include <set>

namespace rowq::detail::consume {

// With leases and advisory locks the claim counts an attempt, so a crash costs every claimed job
// one attempt, and all of them come back together. With max_attempts, two rules protect the rest:
//
// 1. A job on its last attempt is never prefetched, so it cannot die without having run.
// 2. A suspect runs in isolation: it is claimed when nothing else is in flight, and nothing else
//    is claimed until it is settled. Both waits are bounded; see `max_drain_time` and `window`.
//
// An ordinary retry clears its lease and a crash leaves an expired one. A suspect is a job with an
// expired lease, from its third attempt on, or from its second if max_attempts is 2 or 3. Advisory
// locks and FIFO groups leave no such marker. There a suspect is a retry on one of its last two
// attempts, and only during the first `window` after startup, when a crashed process has restarted.
//
// Claims choose jobs without regard to their kinds, so the limits of all kinds apply to each job.
//
// Does no I/O. Not thread safe.
class PoisonPolicy {
public:
    using Time = std::chrono::steady_clock::time_point;

    struct Config {
        // The max_attempts of each kind. Empty: there is none, or claims do not count attempts.
        std::set<int> attempt_limits = {};
        bool has_crash_marker = false;
        // The longest period during which suspected poison jobs run alone, holding up the others.
        std::chrono::milliseconds window{120'000};
    };

    PoisonPolicy(const Config& config, Time start)
        : config_(config), deadline_(start + config.window) {}

    [[nodiscard]] bool allows_prefetch() const noexcept;
    [[nodiscard]] bool is_last_attempt(int attempt) const noexcept {
        return config_.attempt_limits.contains(attempt);
    }

    // The attempt number from which a job claimed now may be a poison suspect. Empty: none may be.
    [[nodiscard]] std::optional<int> suspect_threshold(Time now) const noexcept;
    [[nodiscard]] bool is_suspect(
        int attempt, bool lease_expired, std::optional<int> threshold) const noexcept;

    void begin_isolation(Time now) noexcept;
    // Records a claim made while jobs run alone. That mode ends unless it found a poison suspect.
    void record_isolated_claim(bool found_job, bool is_suspect, Time now) noexcept;
    // Records a claim made without a suspect_threshold(), which any suspect would have passed.
    void record_unguarded_claim() noexcept { isolating_ = false; }
    [[nodiscard]] bool isolating(Time now) const noexcept { return isolating_ && now < deadline_; }
    [[nodiscard]] Time isolation_deadline() const noexcept { return deadline_; }

private:
    // How long a suspected poison job waits for running jobs to end before it runs alongside them.
    static constexpr std::chrono::seconds max_drain_time{10};

    enum class Phase { none, suspect_waits, suspects_run };

    Config config_;
    Phase phase_ = Phase::none;
    bool isolating_ = false;
    Time deadline_;
};

} // namespace rowq::detail::consume

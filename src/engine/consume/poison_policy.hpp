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
// 2. A suspect runs alone in its process; see SuspectIsolation.
//
// An ordinary retry clears its lease and a crash leaves an expired one. A suspect is a job with an
// expired lease, from its third attempt on, or from its second if max_attempts is 2 or 3. Advisory
// locks and FIFO groups leave no such marker. There a suspect is a retry on one of its last two
// attempts, and only during the first `window` after startup, when a crashed process has restarted.
//
// Claims choose jobs without regard to their kinds, so the limits of all kinds apply to each job.
//
// Does no I/O. Immutable.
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
        : config_(config), end_of_startup_(start + config.window) {}

    [[nodiscard]] bool allows_prefetch() const noexcept;
    [[nodiscard]] bool is_last_attempt(int attempt) const noexcept {
        return config_.attempt_limits.contains(attempt);
    }

    // The attempt number from which a job claimed now may be a poison suspect. Empty: none may be.
    [[nodiscard]] std::optional<int> suspect_threshold(Time now) const noexcept;
    [[nodiscard]] bool is_suspect(
        int attempt, bool lease_expired, std::optional<int> threshold) const noexcept;

    // Whether other suspects must wait for this one beyond the `window`, because another crash would
    // kill it. That is worth the delay only if there may have been two crashes. A single one may have
    // been a deployment, which makes suspects of all running jobs.
    [[nodiscard]] bool protects_last_attempt(int attempt) const noexcept {
        return config_.has_crash_marker && attempt >= 3 && is_last_attempt(attempt);
    }
    // The lowest such attempt. It replaces suspect_threshold() after isolation has given up.
    [[nodiscard]] std::optional<int> last_attempt_threshold() const noexcept {
        for (const int limit : config_.attempt_limits) {
            if (protects_last_attempt(limit)) return limit;
        }
        return std::nullopt;
    }

private:
    Config config_;
    Time end_of_startup_;
};

} // namespace rowq::detail::consume

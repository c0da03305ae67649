// Which jobs are suspected of crashing their process, and for how long they are isolated.
#include "consume/poison_policy.hpp"

#include <algorithm>

namespace rowq::detail::consume {

// Without a crash marker, the claim that discovers a suspect counts another attempt until the job
// is released, so a prefetched job needs one more attempt in reserve.
bool PoisonPolicy::allows_prefetch() const noexcept {
    return !config_.max_attempts || *config_.max_attempts >= (config_.has_crash_marker ? 2 : 3);
}

std::optional<int> PoisonPolicy::suspect_threshold(Time now) const noexcept {
    const int cap = config_.max_attempts.value_or(1);
    if (cap == 1) return std::nullopt;
    const int second_to_last = std::max(2, cap - 1);
    if (!config_.has_crash_marker)
        return now < deadline_ ? std::optional(second_to_last) : std::nullopt;
    // After isolation has timed out, suspects run like other jobs for one window.
    if (phase_ != Phase::none && now >= deadline_ && now < deadline_ + config_.window)
        return std::nullopt;
    return std::min(3, second_to_last);
}

bool PoisonPolicy::is_suspect(
    int attempt, bool lease_expired, std::optional<int> threshold) const noexcept {
    return threshold && attempt >= *threshold && (lease_expired || !config_.has_crash_marker);
}

void PoisonPolicy::begin_isolation(Time now) noexcept {
    isolating_ = true;
    if (!config_.has_crash_marker) return;
    if (phase_ != Phase::none && now < deadline_ + config_.window) return;
    phase_ = Phase::suspect_waits;
    deadline_ = now + max_drain_time;
}

// If other jobs overtake a waiting suspect, its deadline stays, so that it cannot starve.
void PoisonPolicy::record_isolated_claim(bool found_job, bool is_suspect, Time now) noexcept {
    isolating_ = is_suspect;
    if (is_suspect && phase_ == Phase::suspect_waits) {
        phase_ = Phase::suspects_run;
        deadline_ = now + config_.window;
    } else if (!is_suspect && (!found_job || phase_ == Phase::suspects_run)) {
        phase_ = Phase::none;
    }
}

} // namespace rowq::detail::consume

#include "consume/poison_policy.hpp"

#include <algorithm>

namespace rowq::detail::consume {

// Prefetching needs a spare attempt, which a crash may use up. If crashes leave no expired lease as
// evidence, it needs two: claiming a suspected poison job only to release it risks another.
bool PoisonPolicy::allows_prefetch() const noexcept {
    const auto& limits = config_.attempt_limits;
    return limits.empty() || *limits.begin() >= (config_.has_crash_marker ? 2 : 3);
}

std::optional<int> PoisonPolicy::suspect_threshold(Time now) const noexcept {
    const auto cap = config_.attempt_limits.upper_bound(1);
    if (cap == config_.attempt_limits.end()) return std::nullopt;
    const int second_to_last = std::max(2, *cap - 1);
    if (!config_.has_crash_marker)
        return now < deadline_ ? std::optional(second_to_last) : std::nullopt;
    // After isolation times out, treat no job as a poison suspect for the next `config_.window`.
    // A limit or a shared pool may allow no claim for that long. The released suspect then still
    // gets the next one, or it would be released again and again.
    const bool claim_is_owed = phase_ == Phase::suspect_waits && isolating_;
    if (phase_ != Phase::none && now >= deadline_ &&
        (claim_is_owed || now < deadline_ + config_.window))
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

// If the claim finds an ordinary job while a suspected poison job is waiting to run alone, the
// deadline of that wait is not reset, so the suspect cannot starve.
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

#include "engine/consume/poison_policy.hpp"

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
        return now < end_of_startup_ ? std::optional(second_to_last) : std::nullopt;
    return std::min(3, second_to_last);
}

bool PoisonPolicy::is_suspect(
    int attempt, bool lease_expired, std::optional<int> threshold) const noexcept {
    return threshold && attempt >= *threshold && (lease_expired || !config_.has_crash_marker);
}

} // namespace rowq::detail::consume

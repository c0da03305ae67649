// The max_attempts of each kind of job in a subscription.
#pragma once

#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace rowq::detail {

struct AttemptLimits {
    static constexpr int unlimited = std::numeric_limits<int>::max();

    // The limit of all kinds that `by_kind` does not name. Empty if the subscription claims no such kind.
    std::optional<int> common = unlimited;
    std::map<std::string, int> by_kind = {};

    [[nodiscard]] int of(const std::string& kind) const {
        const auto found = by_kind.find(kind);
        return found != by_kind.end() ? found->second : common.value_or(unlimited);
    }

    // The different limits, which may include `unlimited`.
    [[nodiscard]] std::set<int> all() const {
        std::set<int> limits;
        if (common) limits.insert(*common);
        for (const auto& [kind, limit] : by_kind) limits.insert(limit);
        return limits;
    }

    // The highest limit other than `unlimited`; 0 if there is none.
    [[nodiscard]] int highest() const {
        auto limits = all();
        limits.erase(unlimited);
        return limits.empty() ? 0 : *limits.rbegin();
    }

    [[nodiscard]] bool any() const { return highest() > 0; }
};

// A job with an expired lease is a suspect on this many of its last attempts; see consume::SuspectSlot.
inline constexpr int suspect_attempts = 2;

} // namespace rowq::detail

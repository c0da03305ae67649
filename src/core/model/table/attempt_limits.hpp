// The max_attempts of each kind of job in a subscription.
#pragma once

#include <algorithm>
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

// Where a table can count attempts and keep dead jobs; see consume::JobPolicies.
inline constexpr int default_max_attempts = 25;

// No attempt has a higher number.
inline constexpr int no_attempt = std::numeric_limits<int>::max();

// A job that comes back from a crash is a suspect after this many crashes, and on this many of its last attempts.
// See consume::Suspects.
inline constexpr int suspect_crashes = 2, suspect_attempts = 2;
// After this many, no other suspect starts beside it. Each of two culprits, and the job itself, can cause as many
// crashes before that, which together must leave the job some of the default 25 attempts.
inline constexpr int crashes_to_run_alone = 7;
// Under advisory locks, a crash leaves no mark. Unless the history knows better, a job that has used this many
// attempts is taken to have crashed in all of them.
inline constexpr int unmarked_crashes = 10;

[[nodiscard]] constexpr int first_suspect_attempt(int limit) noexcept {
    return std::min(suspect_crashes + 1, limit - suspect_attempts + 1);
}

} // namespace rowq::detail

// The limits of single partition keys, which are stored as rules.
#pragma once

#include "features/control/rules.hpp"

#include <map>
#include <span>
#include <vector>

namespace rowq::detail::limits {

// An operator's limit for a key overrides the declared one. Does no I/O. Not thread safe.
class OwnLimits {
public:
    // Takes the rules that have changed. Returns the limit that each of their keys has now, without values if it has none.
    std::vector<Limit> update(std::span<const control::Rule> rules);

    struct Entry {
        std::optional<Limit> set = {}, declared = {};

        [[nodiscard]] const Limit& in_effect() const { return set ? *set : declared.value(); }
    };
    using Entries = std::map<std::pair<std::string, std::string>, Entry>; // by queue and key
    [[nodiscard]] const Entries& entries() const noexcept { return entries_; }

private:
    Entries entries_;
};

// `limit` has a partition key. Without values, the rule ends it.
[[nodiscard]] control::Rule rule_for(
    const Limit& limit, control::Rule::Subject subject, Timestamp now);

// The values that a key gets: its own, and otherwise those for all keys.
[[nodiscard]] inline Limit with_own_values(Limit for_all_keys, const Limit& own) {
    if (own.concurrency) for_all_keys.concurrency = own.concurrency;
    if (own.rate) for_all_keys.rate = own.rate;
    return for_all_keys;
}

} // namespace rowq::detail::limits

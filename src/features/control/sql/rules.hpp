// The statements of rowq_rules; see control/rules.hpp.
#pragma once

#include "core/storage/db/query.hpp"
#include "features/control/sql/control_tables.hpp"

#include <chrono>

namespace rowq::detail::sql {

// How long a rule's row stays after its end, so that every worker learns of that.
inline constexpr std::chrono::hours ended_rule_retention{1};

// An expression for the version of the rules, or NULL if there has never been one.
[[nodiscard]] std::string rules_version(const ControlSql& control);

struct RuleSql {
    explicit RuleSql(const ControlSql& control);

    // Raises the version. The lock on its row makes the writers commit in the order of their versions.
    db::Query raise_version;
    db::Query select_version; // and the time

    // These take partition_key, subject, queue, changed_ms, since_ms, until_ms, concurrency, rate_jobs,
    // rate_period_ms and burst. A rule that is still in effect keeps its since_ms.
    db::Query set;
    db::Query extend; // never shortens a rule, and also continues one that has just ended

    // These select the same columns, and then the time.
    db::Query select_changed;     // since the version in their parameter
    db::Query select_of_key;      // those in effect with the partition key in their parameter
    db::Query select_of_subjects; // those in effect with one of two subjects

    db::Query delete_changed_keys;
    db::Query prune;
};

} // namespace rowq::detail::sql

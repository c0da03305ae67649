// The claim index sorts by priority, and then by due time. So a scan for due jobs would read all the delayed jobs of
// each priority, unless it takes the priorities one by one.
//
// PostgreSQL and SQLite find them in the same statement, with a recursive query. MySQL and MariaDB need constants for
// a range of an index, so their statements get a list of the priorities that have many jobs.
#pragma once

#include "core/storage/sql/claims/predicates.hpp"

namespace rowq::detail::sql {

// The number of priorities that get their own index scan. Any further ones are read as one range.
inline constexpr std::size_t max_priorities = 100;

// A recursive CTE that lazily lists the priorities of `queue`, with one index lookup each. It is named rowq_priorities,
// has the columns rowq_priority and rowq_number, and ends with a NULL unless it has reached max_priorities.
[[nodiscard]] Sql with_priorities(const TableSql& t, const Sql& queue);

// Condition: `queue` has a job that a claim would try. Not for MySQL.
[[nodiscard]] Sql has_due_job(const TableSql& t, const Sql& queue);

// On MySQL, a condition that all due jobs meet. It lets a scan skip the delayed jobs of Parameter::priorities.
[[nodiscard]] Sql skips_listed_priorities(const TableSql& t);
// The same on every database, for a sample of the due jobs. It may leave out those beyond max_priorities.
[[nodiscard]] Sql skips_delayed_jobs(const TableSql& t);

// Selects priorities that have many jobs in the queues Parameter::ids, and that Parameter::priorities lacks. With the claim
// index, it reads a bounded number of rows. Empty if the statements take no such list.
[[nodiscard]] std::optional<Statement> select_crowded_priorities(const TableSql& t);

} // namespace rowq::detail::sql

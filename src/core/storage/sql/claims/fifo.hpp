// Subqueries and conditions on FIFO groups. They take no locks. A group's head is its first
// row that meets may_be_head(). See sql/claims/predicates.hpp for the `group` argument.
#pragma once

#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

// The alias of the group that a scan of all groups is examining.
inline constexpr const char* scanned_fifo_group = "rowq_group";

[[nodiscard]] Sql head_id(const TableSql& t, std::string_view group = {});
[[nodiscard]] Sql has_due_head(const TableSql& t, std::string_view group);
// Condition: the row is its FIFO group's first unfinished job and can be claimed. Any lease in the
// group prevents that, even an expired one: if the claim could not end it, it is being renewed.
[[nodiscard]] Sql is_claimable_head(const TableSql& t, std::string_view group = {});

// group_has_no() builds the condition that no job of a FIFO group has a lease of the given kind. It
// is empty for row locks, where the transaction that holds a job also holds the group's lock.
enum class Leases : std::uint8_t { active, active_or_expired };
[[nodiscard]] Sql group_has_no(const TableSql& t, Leases leases, std::string_view group = {});

// A lease that ends by this time is not of the given kind.
[[nodiscard]] Sql ended_by(const TableSql& t, Leases leases);

// The row is an unfinished job of the group, and its lease has expired. See end_expired_lease().
[[nodiscard]] Sql has_expired_lease(const TableSql& t, std::string_view group = {});

// A subquery for the first group with unfinished jobs that satisfies `comparison`, such as " > x".
[[nodiscard]] Sql first_group(const TableSql& t, const Sql& comparison);
// The recursive term of the CTE rowq_groups, which visits the groups with one index lookup each.
[[nodiscard]] Sql union_later_groups(const TableSql& t);

// The parts of SequencePlan::first_jobs.
struct FirstJobs {
    Sql places;       // a derived table with the sort keys of the group's first jobs
    Sql is_claimable; // the row is the job of a place, and can be claimed
    std::string order_by;
};
[[nodiscard]] FirstJobs first_jobs(const TableSql& t);

// Fails, by a subquery with too many rows, if one of `rows` is an unfinished job. That rolls back
// the acks of an ordered batch without another round trip. `rows` ends with a WHERE clause.
[[nodiscard]] Statement require_finished(const TableSql& t, const Sql& rows);

// Conditions and queries for FIFO groups in strict order, where a dead job can block its group.
// Condition: no job with the dead status precedes the row in its group. `alias` is the row's table
// alias, if it has one. Empty unless such jobs block their group.
[[nodiscard]] Sql follows_no_dead_job(
    const TableSql& t, std::string_view group = {}, std::string_view alias = {});

// The FROM and WHERE clauses for the subscription's groups whose head can run, now or later.
[[nodiscard]] Sql unblocked_groups(const TableSql& t);

// See InspectionPlan::dead_heads.
[[nodiscard]] std::optional<Statement> select_dead_heads(const TableSql& t);

} // namespace rowq::detail::sql

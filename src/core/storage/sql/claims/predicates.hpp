// The conditions that select a subscription's rows. A condition is empty if it does not apply to
// the table. A `group` argument is an SQL expression for a FIFO group; empty means
// Parameter::queue.
#pragma once

#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::sql {

// Which due_at values a query accepts. NULL means due immediately.
enum class DueTime : std::uint8_t { past_or_null, past, null, any };

// Condition: the row is in the FIFO group `group` or, by default, in the queue Parameter::queue.
// If the table's KeyAccess names a partition key, the row also has that key.
[[nodiscard]] Sql in_queue(const TableSql& t, std::string_view group = {});
// Whether statements that read one partition key must sort by the key before the claim order.
[[nodiscard]] bool sorts_by_key(const TableSql& t);
// Condition: the row has the partition key `value`. For tables with a KeyAccess.
[[nodiscard]] Sql has_key(const TableSql& t, const Sql& value);
// Condition: the row is in the subscription's queue. Empty unless ordered_by_key() is set.
[[nodiscard]] Sql in_subscription_queue(const TableSql& t);
// The row is in the subscription's one queue, or in any FIFO group except the dead letter.
[[nodiscard]] Sql in_subscription(const TableSql& t);
// Condition: `group` is not the dead-letter queue. Empty if the groups are partition keys.
[[nodiscard]] Sql is_not_dead_letter(const TableSql& t, const Sql& group);

// The filter and ORDER BY that read a queue in claim order. If the planner would walk the primary
// key past all finished rows, they match the queue or status as a range and sort by it, which only the claim
// index can serve.
struct OrderedScan {
    Sql filter;
    std::string order_by;
};
[[nodiscard]] OrderedScan ordered_scan(const TableSql& t, std::string_view group = {});

[[nodiscard]] Sql has_due_time(const TableSql& t, DueTime time = DueTime::past_or_null);
// The row meets the `where` of the table and of the subscription.
[[nodiscard]] Sql passes_filter(const TableSql& t);
// The row passes the filter and is neither done nor dead. It may be leased, unless the table marks
// leased jobs with a running status.
[[nodiscard]] Sql is_pending(const TableSql& t);
// The row has a place in its FIFO group. In strict order that includes delayed and skipped jobs and, if
// TableSpec::dead_head_blocks(), jobs with a failed_at. For a dead status see follows_no_dead_job().
[[nodiscard]] Sql may_be_head(const TableSql& t, DueTime time = DueTime::past_or_null);
// Like is_pending(), but for the state that a job has while it is leased.
[[nodiscard]] Sql may_be_leased(const TableSql& t);
// The row is an unfinished job whose lease has expired.
[[nodiscard]] Sql is_abandoned(const TableSql& t);
// The same, for the job Parameter::id.
[[nodiscard]] Sql is_abandoned_job(const TableSql& t);
// The row has a lease, which may have expired. The mark of a crash is none; see end_expired_lease().
[[nodiscard]] Sql has_lease(const TableSql& t);
[[nodiscard]] Sql has_no_active_lease(const TableSql& t);
// Leaves out undecodable jobs that the subscription skips. With due_at, such jobs are delayed
// in the table instead.
[[nodiscard]] Sql is_not_skipped(const TableSql& t);
// The row is due, unfinished, not leased and not excluded by id, and meets `extra`.
[[nodiscard]] Sql is_due(
    const TableSql& t, DueTime time = DueTime::past_or_null, const Sql& extra = {});
// Rechecks a row that met is_due(). Omits the excluded ids, because the id cannot have changed.
[[nodiscard]] Sql is_still_due(const TableSql& t, DueTime time = DueTime::past_or_null);
[[nodiscard]] Sql is_no_skipped_suspect(const TableSql& t); // see Parameter::suspects_above
// Like is_due(), and the claim excludes neither the row's partition key nor the row as a suspect.
[[nodiscard]] Sql is_claimable(
    const TableSql& t, DueTime time = DueTime::past_or_null, const Sql& extra = {});

// Keeps a one-step advisory claim from counting a job's last attempt. The server still executes the
// claims that a crashed process had sent, and these could use up all attempts of a job that never
// ran. Not applied with max_attempts 1, where every job would need the slower two-step claim.
[[nodiscard]] Sql is_not_last_attempt(const TableSql& t);

// The row's FIFO group, as that row spells it, is not in Parameter::held_fifo_groups.
[[nodiscard]] Sql is_not_held(const TableSql& t);

// The column's value is in `list`, which Dialect::list_of() has made. An index on the column serves this.
[[nodiscard]] Sql is_listed(const TableSql& t, Role role, const Sql& list);

// The job has exactly one of these kinds, where "" stands for none. No condition for an empty list.
[[nodiscard]] Sql has_kind(const TableSql& t, std::span<const std::string> kinds);
// The subscription claims the job's kind.
[[nodiscard]] Sql has_handler(const TableSql& t);

} // namespace rowq::detail::sql

// The conditions that select a subscription's rows. A condition is empty if it does not apply to
// the table. A `group` argument is an SQL expression for a FIFO group; empty means
// Parameter::queue.
#pragma once

#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

// Which retry_after values a query accepts. NULL means due immediately.
enum class DueTime : std::uint8_t { past_or_null, past, null, any };

// The row is in one queue or FIFO group.
[[nodiscard]] Sql in_queue(const TableSql& t, std::string_view group = {});
// If partition keys act as FIFO groups: the row is in the subscription's queue.
[[nodiscard]] Sql in_subscription_queue(const TableSql& t);
// The row is in the subscription's one queue, or in any FIFO group except the dead letter.
[[nodiscard]] Sql in_subscription(const TableSql& t);
// The group is not the dead letter. Partition keys never are, whatever their name.
[[nodiscard]] Sql is_not_dead_letter(const TableSql& t, const Sql& group);

// Replaces in_queue() and the claim order in a sorted search. If the planner would walk the primary
// key past all finished rows, it matches the queue as a range and sorts by it, which only the claim
// index can serve.
struct OrderedScan {
    Sql filter;
    std::string order_by;
};
[[nodiscard]] OrderedScan ordered_scan(const TableSql& t, std::string_view group = {});

[[nodiscard]] Sql is_unfinished(const TableSql& t);
[[nodiscard]] Sql has_no_active_lease(const TableSql& t);
// Leaves out undecodable jobs that the subscription skips. With retry_after, such jobs are delayed
// in the table instead.
[[nodiscard]] Sql is_not_skipped(const TableSql& t);
// The row is due, unfinished, not leased and not excluded by id, and meets `extra`.
[[nodiscard]] Sql is_due(
    const TableSql& t, DueTime time = DueTime::past_or_null, const Sql& extra = {});
// Like is_due(), and the row's partition key is not excluded.
[[nodiscard]] Sql is_claimable(
    const TableSql& t, DueTime time = DueTime::past_or_null, const Sql& extra = {});

} // namespace rowq::detail::sql

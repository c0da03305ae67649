// The queries with which Admin::explain() finds a job's place in its queue. None takes a lock.
#pragma once

#include "core/storage/sql/table_sql.hpp"

#include <optional>
#include <span>

namespace rowq::detail::sql {

// Selects what decides whether claims see the row Parameter::id, even if it fails the table's
// `where`. Columns: passes the `where` (0 or 1), queue, status, locked_until, lock key, partition
// key, priority. Each is NULL if the table has no such column.
[[nodiscard]] Statement select_claim_columns(const TableSql& t);

// Selects the id of a row that stores the text Parameter::lock as its id, as text or as a blob.
// Empty if the database does not allow ids of the wrong type.
[[nodiscard]] std::optional<Statement> select_mistyped_id(const TableSql& t);

// Selects the id, lock key and partition key of the rows with these ids; see id_among().
[[nodiscard]] Statement select_keys(const TableSql& t, std::span<const Id> ids);

// Selects the id, queue, due_at and created_at of the rows with these ids.
[[nodiscard]] Statement select_due_times(const TableSql& t, std::span<const Id> ids);

// Counts the table's rows up to Parameter::limit.
[[nodiscard]] Statement count_rows_up_to_limit(const TableSql& t);

// Selects the first Parameter::limit unfinished rows of Parameter::queue in claim order, due or not.
// Columns: id, is due (0 or 1), priority. With `after_priority`, starts after
// Parameter::cursor_priority.
[[nodiscard]] Statement select_front_of_queue(const TableSql& t, bool after_priority);

// Selects the id of a job with an active lease in the FIFO group Parameter::queue.
[[nodiscard]] Statement select_leased_in_group(const TableSql& t);

// Selects the id of the first job with the dead status in the FIFO group Parameter::queue, if that
// blocks the job Parameter::id. Empty if the table has no such status, or it blocks nothing.
[[nodiscard]] std::optional<Statement> select_blocking_dead_status(const TableSql& t);

} // namespace rowq::detail::sql

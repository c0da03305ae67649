// The statements that change many jobs in small batches, and those that delete jobs.
#pragma once

#include "core/storage/sql/states/job_view.hpp"

namespace rowq::detail::sql {

// Statements that change many rows in small batches to keep locks short. `lock` and `change` run in
// one transaction per batch, either on a list of ids or once per id.
struct BulkStatements {
    Statement find;       // selects the first `limit` matching ids in order, without locks
    Statement find_after; // like `find`, but starts after Parameter::cursor_id
    // Selects the listed rows that match: the id, and the queue to move the job to or NULL.
    Statement check;
    Statement lock; // like `check`, but locks the rows and skips those that other sessions hold
    std::vector<Statement> change;    // each must change as many rows as the one before
    std::vector<Statement> move = {}; // like `change`, for a move to Parameter::destination
    bool changes_queued_jobs = false; // these may be running; see transition::ClaimGuard
};

// MySQL may scan a table for a list of ids, and wait for every lock in it. So it gets one statement per id, unless a
// hint can force this index on it. Null on the other databases.
[[nodiscard]] const CatalogIndex* key_for_lists(const TableSql& t);

// Applies `changes`, which lack their WHERE clause, to the rows that meet `condition`. `destination` is the
// second column of `check`. With `key`, MySQL gets a list of ids, and is forced to use that index.
[[nodiscard]] BulkStatements bulk_change(
    const TableSql& t, const Sql& condition, const std::vector<Sql>& changes, RowChange effect,
    const Sql& destination = "NULL", const CatalogIndex* key = nullptr);
// The WHERE clause of these changes.
[[nodiscard]] Sql where_in_bulk_batch(
    const TableSql& t, const Sql& condition, const CatalogIndex* key = nullptr);

// Whether a column tells when the view's done or dead jobs ended.
[[nodiscard]] bool records_end_time(const JobView& view, JobState state);

// The job meets the filter, which has no ids, and is not running. With `ended_by`, it must have ended at or
// before that time, and the filter's state must be a finished one.
[[nodiscard]] Sql is_deletable(
    const JobView& view, const JobFilter& filter, std::optional<Timestamp> ended_by);
[[nodiscard]] BulkStatements delete_statements(
    const JobView& view, const JobFilter& filter, std::optional<Timestamp> ended_by = {});

// Selects the next `limit` rows in id order, optionally after Parameter::cursor_id: the id, and
// whether delete_statements() applies to the row.
[[nodiscard]] Statement deletion_page(
    const JobView& view, const JobFilter& filter, Timestamp ended_by, bool after_cursor);

} // namespace rowq::detail::sql

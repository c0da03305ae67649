// The statements of rowq::Admin's actions on many jobs. Each function selects the jobs that meet the
// filter, which has no ids, and that the action applies to.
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
    bool changes_queued_jobs = false; // these may be running; see control::ClaimGuard
};

// Makes the jobs due at Parameter::due_at.
[[nodiscard]] BulkStatements retry_statements(const JobView& view, const JobFilter& filter);

// Records Inputs::failure.
[[nodiscard]] BulkStatements cancel_statements(const JobView& view, const JobFilter& filter);

// Whether a column tells when the view's done or dead jobs ended.
[[nodiscard]] bool records_end_time(const JobView& view, JobState state);

// With `ended_by`, deletes only jobs that ended at or before that time. The filter's state must then
// be a finished one.
[[nodiscard]] BulkStatements delete_statements(
    const JobView& view, const JobFilter& filter, std::optional<Timestamp> ended_by = {});

// Deletes the jobs that the query selects, unless they are running. `find` includes the running ones.
// With `by_id_alone`, the DELETE does not repeat the query, so the ids must be unique.
[[nodiscard]] BulkStatements erase_statements(const JobView& view, const EraseQuery& query, bool by_id_alone);

// Selects the next `limit` rows in id order, optionally after Parameter::cursor_id: the id, and
// whether delete_statements() applies to the row.
[[nodiscard]] Statement deletion_page(
    const JobView& view, const JobFilter& filter, Timestamp ended_by, bool after_cursor);

[[nodiscard]] BulkStatements move_statements(
    const JobView& view, const JobFilter& filter, const std::string& to);

// Makes dead jobs due at Parameter::now, or waiting if they have a wait mark, at attempt 1.
// The jobs of a JobView::is_redrive_source leave it. From a dead-letter table, they return to the job
// table `home`. From a queue, which the filter must name, each returns to the queue in its failure
// history, and is skipped if there is none, unless the caller `has_destination` for all.
[[nodiscard]] BulkStatements redrive_statements(
    const JobView& view, const JobFilter& filter, const TableSql& home, bool has_destination);

} // namespace rowq::detail::sql

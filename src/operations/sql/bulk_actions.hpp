// The statements of rowq::Admin's actions on many jobs. Each function selects the jobs that meet the
// filter, which has no ids, and that the action applies to.
#pragma once

#include "core/storage/sql/states/bulk_changes.hpp"

namespace rowq::detail::sql {

// Makes the jobs due at Parameter::due_at.
[[nodiscard]] BulkStatements retry_statements(const JobView& view, const JobFilter& filter);

// Records Inputs::failure.
[[nodiscard]] BulkStatements cancel_statements(const JobView& view, const JobFilter& filter);

[[nodiscard]] BulkStatements move_statements(
    const JobView& view, const JobFilter& filter, const std::string& to);

// Deletes the jobs that the query selects, unless they are running. `find` includes the running ones.
// With `by_id_alone`, the DELETE does not repeat the query, so the ids must be unique.
[[nodiscard]] BulkStatements erase_statements(
    const JobView& view, const EraseQuery& query, bool by_id_alone);

// Makes dead jobs due at Parameter::now, or waiting if they have a wait mark, at attempt 1.
// The jobs of a JobView::is_redrive_source leave it. From a dead-letter table, they return to the job
// table `home`. From a queue, which the filter must name, each returns to the queue in its failure
// history, and is skipped if there is none, unless the caller `has_destination` for all.
[[nodiscard]] BulkStatements redrive_statements(
    const JobView& view, const JobFilter& filter, const TableSql& home, bool has_destination);

} // namespace rowq::detail::sql

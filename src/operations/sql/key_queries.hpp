// The queries by which rowq::Admin looks at jobs by their partition keys. They bind only Parameter::now.
#pragma once

#include "core/storage/sql/states/job_view.hpp"

namespace rowq::detail::sql {

// Selects the queue, the key and the number of unfinished jobs for the `limit` largest keys. In the order `key`,
// dead jobs count too. A fourth column is 0 if the key's head cannot be delayed or dead. Reads the ids up to `last_id`,
// unless that is NULL.
[[nodiscard]] Statement select_largest_keys(
    const TableSql& t, const std::optional<std::string>& queue, const Value& last_id,
    std::int64_t limit);

// For a table that is ordered by key. Reads `limit` jobs of the keys after `after`, which may be NULL. Selects each key
// in order, with its number of jobs, the number of those that are delayed, and their earliest due time.
[[nodiscard]] Statement select_key_summaries(
    const TableSql& t, const Value& after, std::int64_t limit);

// Selects the ids of up to `limit` jobs that meet the filter's queue and key.
[[nodiscard]] Statement select_jobs_of_key(
    const JobView& view, const JobFilter& filter, std::int64_t limit);

// Both select the id, due_at, created_at and kind of up to `limit` due jobs of a queue. `index` finds the jobs of
// a key, and may be null.
[[nodiscard]] Statement select_due_jobs_of_keys(
    const JobView& view, const CatalogIndex* index, const std::string& queue,
    std::span<const Id> keys, std::int64_t limit);
[[nodiscard]] Statement select_due_jobs_of_other_keys(
    const JobView& view, const std::string& queue, std::span<const Id> keys, std::int64_t limit);

} // namespace rowq::detail::sql

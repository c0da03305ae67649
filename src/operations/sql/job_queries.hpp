// The queries by which rowq::Admin lists and counts jobs. `rows` is a result of from_key_range() or
// from_id_range(). Every query applies the table's `where`, and binds only Parameter::now.
#pragma once

#include "operations/sql/job_scans.hpp"

namespace rowq::detail::sql {

// " FROM .. WHERE ..", for the ids above `after` and up to `last`. NULL leaves that end open.
[[nodiscard]] Sql from_id_range(const TableSql& t, const Value& after, const Value& last);

// Selects the id of the last of the first `count` rows above the id `after`, if there are so many.
[[nodiscard]] Statement select_nth_id(const TableSql& t, const Value& after, std::int64_t count);

// Selects the lowest and the highest id.
[[nodiscard]] Statement select_id_bounds(const TableSql& t);

// Returns a row if there are more than `count` rows. Reads only an index.
[[nodiscard]] Statement select_excess_row(const TableSql& t, const Sql& rows, std::int64_t count);

// Selects the value that the range's first row has in the key column after the prefix.
[[nodiscard]] Statement select_next_key(
    const TableSql& t, const JobScan& scan, const KeyRange& range);

// Selects the first `limit` rows, whether they match or not: 1 if the row belongs to the scan and
// meets `condition`, its state, 1 if its due_at is in the future, and the scan's key columns.
[[nodiscard]] Statement select_job_keys(
    const JobView& view, const JobScan& scan, const KeyRange& range, const Sql& condition,
    std::int64_t limit);
// The last of those rows, if there are `limit` of them and none meets the condition. It has no state, so
// the index alone finds it.
[[nodiscard]] Statement select_last_key_unless_any_matches(
    const JobView& view, const JobScan& scan, const KeyRange& range, const Sql& condition,
    std::int64_t limit);

// Takes the `limit` highest ids of these ranges that are below `before`, unless that is NULL. Selects,
// in descending order, each id, its state, and 1 if the job meets `condition`. `ranges` is not empty.
[[nodiscard]] Statement select_highest_ids(
    const JobView& view, std::span<const std::pair<JobScan, KeyRange>> ranges, const Value& before,
    const Sql& condition, std::int64_t limit);

// Selects id, queue, state, attempt, due_at, the first `payload_bytes` of the payload, the last
// error, errors, locked_by, kind, the time of death and the partition key, with NULL for what the table lacks.
// `all_columns` appends those of the catalog.
[[nodiscard]] Statement select_jobs(
    const JobView& view, const JobFilter& filter, std::size_t payload_bytes, bool all_columns);

// Groups the rows, or the first `limit`. Selects queue, state, count, the earliest due_at,
// the earliest created_at of rows without due_at, and the kind. The state of rows that do not meet `member`
// or the table's `where` is NULL.
[[nodiscard]] Statement select_job_counts(
    const JobView& view, const Sql& rows, const Sql& member, std::optional<std::int64_t> limit);

// These select id, last error, kind, queue, the time of the last entry in errors, and failed_at, of
// the last `limit` rows of a range or by id. The error of rows that do not meet `condition` is NULL.
[[nodiscard]] Statement select_failures(
    const TableSql& t, const JobScan& scan, const KeyRange& range, const Sql& condition,
    std::int64_t limit);
[[nodiscard]] Statement select_failures(
    const TableSql& t, std::span<const Id> ids, const Sql& condition);

} // namespace rowq::detail::sql

// The statements that push unique jobs and hand their keys on. unique_slots.hpp explains the ranks.
#pragma once

#include "core/storage/sql/states/unique_slots.hpp"
#include "features/control/sql/control_tables.hpp"

namespace rowq::detail::sql {

inline constexpr std::size_t max_unique_key_bytes = 255;

// The definitions of the standard table's two columns.
[[nodiscard]] std::vector<std::string> unique_key_columns(const Dialect& dialect);
// The DDL that adds the columns and the index, as far as the catalog lacks them.
[[nodiscard]] std::vector<std::string> unique_key_ddl(const TableSql& t);

struct KeyLookup {
    bool only_deferred = false;   // leaves out rank 0
    bool in_old_snapshot = false; // the transaction may have begun long ago
};
// Selects the jobs in ranks 0 to 2 of `keys` in Parameter::queue: the id, key and rank, whether the
// job is leased, whether it has ended or is being cancelled, marked_headers() and its kind.
[[nodiscard]] Statement select_existing_jobs(
    const TableSql& t, const ControlSql& control, std::span<const std::string_view> keys,
    KeyLookup lookup = {});
// Locks the job Parameter::id and selects its marked_headers(), if it is unleased and still has
// Parameter::key and `rank`. Without `rank`, it must still be deferred.
[[nodiscard]] Statement lock_waiting_job(
    const TableSql& t, std::optional<int> rank, bool skips_locked);
// Selects those of the jobs whose latest attempt may have crashed. If it was their last, they die at
// their next claim.
[[nodiscard]] Statement select_possibly_crashed(const TableSql& t, std::span<const Id> ids);
// Selects the job that holds the key for which the job Parameter::id waits, or NULL, and that key.
// No row if the job is not deferred.
[[nodiscard]] Statement select_awaited_job(const TableSql& t);
// Selects the id and marked_headers() of the jobs that pushes have deferred behind the job Parameter::id.
[[nodiscard]] Statement select_jobs_deferred_behind(const TableSql& t);

struct UniqueJobSql {
    explicit UniqueJobSql(const TableSql& t);

    Statement take_write_lock; // SQLite; changes nothing
    Statement any_deferred_in_table;
    // These read the subscription's deferred jobs. `promotable` selects the id, key and queue of up to
    // Parameter::limit that can take their key, and the ended job that still has rank 0, or NULL.
    // `replacing` selects the id and key of those with rank 2, and the failed job that each replaces.
    // `outranking` selects the id and key of those that keep their result, and the job that holds the key
    // although it may depend on them, and has no lease that lasts beyond Parameter::lease_cutoff.
    Statement any_deferred, promotable, replacing, outranking;
    // These are about the job Parameter::id.
    Statement remove;
    Statement try_lock;  // selects a row unless another session has locked it
    Statement set_aside; // frees rank 1 or 2, but leaves the job deferred
    Statement release;   // frees the rank of a job that has ended
    Statement promote;   // moves a deferred job to rank 0
    Statement demote;    // defers the job with rank 0
};

// A window outlasts its job, so it is a row of rowq_unique_windows. The comments give the parameters.
// Times are microseconds since 1970.
struct UniqueWindowSql {
    explicit UniqueWindowSql(const ControlSql& control);

    db::Query reserve;        // (queue, key); locks the row, after inserting one if there is none
    db::Query find;           // (queue, key); selects the job's id and the window's end
    db::Query open;           // (queue, key, job id, end)
    db::Query ended;          // (now, limit); selects queue and key
    db::Query erase;          // (queue, key, now)
    db::Query of_job, of_key; // (job id) and (key); these select queue and key
};

} // namespace rowq::detail::sql

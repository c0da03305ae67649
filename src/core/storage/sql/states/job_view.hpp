// Recognises the states of a table's jobs: from their rows, corrected for
// heartbeats. lifecycle/encoding.hpp explains the special values.
#pragma once

#include "core/model/lifecycle/encoding.hpp"
#include "core/storage/sql/table_sql.hpp"

#include <rowq/admin.hpp>

#include <span>

namespace rowq::detail::sql {

// The states in which operators see jobs, as SQL conditions.
// A row is in at most one state. It is in none if the description does not name its status.
enum class RowState : std::uint8_t { due, delayed, running, done, dead };

// True if the table has a column by which the state can be recognized.
[[nodiscard]] bool records_state(const TableSpec& table, RowState state);

// The condition that a row is in the state; empty if all are. Ignores the table's `where`.
[[nodiscard]] Sql in_state(const TableSql& t, RowState state);

// The condition that a row has a wait mark. "false" if the table cannot store one.
[[nodiscard]] Sql has_wait_mark(const TableSql& t);
// Whether the table has a due_at column whose type can store a wait mark.
[[nodiscard]] bool can_wait(const TableSql& t);
// A placeholder with this time, for the due_at column.
[[nodiscard]] Sql due_time_value(const TableSql& t, Timestamp time);

struct JobView {
    TableSql t;
    // The jobs that heartbeats report. They are running if their rows look due.
    std::vector<RunningJob> running = {};
    bool all_failed_as_dead = false; // for retention, which treats cancelled and expired jobs alike
    // Only for Admin::redrive_from(), which revives the queued jobs of a dead letter as if they were dead.
    bool is_redrive_source = false;
};

// No index tells deferred jobs from due ones, retrying from scheduled, or cancelled and expired from
// dead. The former are substates, and scans know only the latter, their base states.
[[nodiscard]] constexpr JobState base_state(JobState state) noexcept {
    if (state == JobState::deferred) return JobState::due;
    if (state == JobState::retrying) return JobState::scheduled;
    return state == JobState::cancelled || state == JobState::expired ? JobState::dead : state;
}
// Empty if the state has no substate, or the table lacks the columns to recognize it.
[[nodiscard]] std::vector<JobState> substates_of(const JobView& view, JobState base);
// Like has_job_state(), but includes the substates.
[[nodiscard]] Sql has_base_state(const JobView& view, JobState base);

// The condition that a job is in the state. Never empty. Ignores the table's `where`.
[[nodiscard]] Sql has_job_state(const JobView& view, JobState state);

// The condition that the event can happen to a job, and that no worker is known to hold it.
[[nodiscard]] Sql allows_event(const JobView& view, lifecycle::Event event);

// The condition that a job's headers may have a lifecycle::Marker. Never empty.
[[nodiscard]] Sql may_have_marker(const TableSql& t);
// An expression for the headers if they may, and otherwise NULL.
[[nodiscard]] Sql marked_headers(const TableSql& t);
// True of every job whose marker says that it keeps its result. Only for such jobs can others wait.
[[nodiscard]] Sql may_keep_result(const TableSql& t);
// True of every job whose marker says that it has parents.
[[nodiscard]] Sql may_have_parents(const TableSql& t);

// "SELECT .. FROM ..", for transition::read_stored_jobs().
// Unless `with_any_headers`, it selects marked_headers().
[[nodiscard]] Sql select_stored_jobs(const JobView& view, bool with_any_headers = false);
[[nodiscard]] Statement select_listed_jobs(const JobView& view, std::span<const Id> ids);
// Selects those of the jobs whose transitions may have effects: they have a marker or a wait mark.
[[nodiscard]] Statement select_marked_jobs(const JobView& view, std::span<const Id> ids);

// An expression for a job's JobState, as a number.
[[nodiscard]] Sql job_state(const JobView& view);

// The condition that a job meets the filter and the table's `where`. Empty if all jobs do.
// The caller must still compare the fingerprint; see admin::ids_with_fingerprint().
[[nodiscard]] Sql matches_filter(const JobView& view, const JobFilter& filter);

// The condition that the query selects a job. The table must have a column that it can compare.
[[nodiscard]] Sql matches_erasure(const TableSql& t, const EraseQuery& query);

// The condition that a job has one of these ids, which must be in the form of canonical_id().
[[nodiscard]] Sql id_among(const TableSql& t, std::span<const Id> ids);

// An expression for the first 16,000 characters of a job's last error, or '' if it has none.
[[nodiscard]] Sql last_error_of_job(const TableSql& t);
// The condition that a job has recorded a failure. Empty if the table records none.
[[nodiscard]] Sql has_failed(const TableSql& t);
// Compares the first 2,000 characters.
[[nodiscard]] Sql has_last_error(const TableSql& t, std::string_view error);

// An expression for the payload that SUBSTR() accepts. The table must have a payload column.
[[nodiscard]] Sql payload_as_string(const TableSql& t);

// An expression for a job's kind, or '' if it has none. The table must have a kind column.
[[nodiscard]] std::string kind_of_job(const TableSql& t);

// An expression for a job's partition key as text, or NULL if it has none.
[[nodiscard]] std::string key_of_job(const TableSql& t);
[[nodiscard]] Statement select_keys_of_jobs(const TableSql& t, std::span<const Id> ids);

// An expression for a job's queue, or '' if the table has no queue column.
[[nodiscard]] std::string queue_of_job(const TableSql& t);

// Whether several jobs can have the same lock key, so that its lock does not tell which one runs.
[[nodiscard]] bool shares_lock_keys(const TableSpec& table);

// Returns a row if the job Parameter::id may be running without a lease: it is unfinished and, if
// shares_lock_keys(), due by Parameter::now. On a server the value says whether the job's advisory
// lock is free. On SQLite it is the lock key, or NULL.
[[nodiscard]] Statement probe_claim(const TableSql& t);

} // namespace rowq::detail::sql

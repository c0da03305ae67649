// A table's jobs as rowq::Admin shows them: the states of their rows, corrected for dead letters
// and heartbeats.
#pragma once

#include "sql/table_sql.hpp"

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

// The condition that a row is parked; see parked_time. "false" if the table cannot park jobs.
[[nodiscard]] Sql is_parked(const TableSql& t);
// Whether the table has a due_at column whose type can store parked_time.
[[nodiscard]] bool can_park(const TableSql& t);
// A placeholder with this time, for the due_at column.
[[nodiscard]] Sql due_time_value(const TableSql& t, Timestamp time);

struct JobView {
    TableSql t;
    std::string dead_letter_queue = {}; // the queue whose queued jobs are dead; empty: none
    bool is_dead_letter_table = false;  // all queued jobs are dead
    // The jobs that heartbeats report. They are running if their rows look due.
    std::vector<RunningJob> running = {};
    bool cancelled_as_dead = false; // for retention, which treats both alike

    [[nodiscard]] bool has_dead_letters() const noexcept {
        return is_dead_letter_table || !dead_letter_queue.empty();
    }
};

// No index tells deferred jobs from due ones, retrying from scheduled, or cancelled from dead. The
// first of each pair is a substate, and scans know only the second, its base state.
[[nodiscard]] constexpr JobState base_state(JobState state) noexcept {
    if (state == JobState::deferred) return JobState::due;
    if (state == JobState::retrying) return JobState::scheduled;
    return state == JobState::cancelled ? JobState::dead : state;
}
// Empty if the state has no substate, or the table lacks the columns to recognize it.
[[nodiscard]] std::optional<JobState> substate_of(const JobView& view, JobState base);
// Like has_job_state(), but includes the substate.
[[nodiscard]] Sql has_base_state(const JobView& view, JobState base);

// The condition that a job is in the state. Never empty. Ignores the table's `where`.
[[nodiscard]] Sql has_job_state(const JobView& view, JobState state);

// An expression for a job's JobState, as a number.
[[nodiscard]] Sql job_state(const JobView& view);

// The condition that a row is in the dead-letter queue or table. Never empty.
[[nodiscard]] Sql is_dead_letter_row(const JobView& view);

// The condition that a job meets the filter and the table's `where`. Empty if all jobs do.
// The caller must still compare the fingerprint; see admin::ids_with_fingerprint().
[[nodiscard]] Sql matches_filter(const JobView& view, const JobFilter& filter);

// The condition that a job has one of these ids, which must be in the form of canonical_id().
[[nodiscard]] Sql id_among(const TableSql& t, std::span<const Id> ids);

// An expression for the first 16,000 characters of a job's last error, or '' if it has none.
[[nodiscard]] Sql last_error_of_job(const TableSql& t);
// Compares the first 2,000 characters.
[[nodiscard]] Sql has_last_error(const TableSql& t, std::string_view error);

// An expression for the payload that SUBSTR() accepts. The table must have a payload column.
[[nodiscard]] Sql payload_as_string(const TableSql& t);

// An expression for a job's kind, or '' if it has none. The table must have a kind column.
[[nodiscard]] std::string kind_of_job(const TableSql& t);

// An expression for a job's queue, or '' if the table has no queue column.
[[nodiscard]] std::string queue_of_job(const TableSql& t);

} // namespace rowq::detail::sql

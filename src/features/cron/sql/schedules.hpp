// The statements on rowq_schedules for one job table. Times are milliseconds since 1970 by the
// database's clock. A paused schedule has no next_ms.
//
// Every change except a recorded error increments the row's revision, and applies only if the
// revision is still the one that the caller has read.
#pragma once

#include "core/storage/sql/table_sql.hpp"
#include "features/control/sql/control_tables.hpp"

#include <chrono>

namespace rowq::detail::sql {

// The server ends a session that keeps a schedule locked for this long without sending anything.
inline constexpr std::chrono::seconds max_schedule_lock_idle{5};

// Each comment gives the parameters in parentheses, and the result columns after the arrow. A "row"
// is name, revision, next_ms, definition, payload, last_ms, last_job, skipped_ms, error, progress,
// declaration, is_retired.
struct ScheduleSql {
    explicit ScheduleSql(const ControlSql& control);

    db::Query select_now;      // -> the time
    db::Query select_upcoming; // (limit) -> name, revision, next_ms, the time; earliest first
    db::Query select_one;      // (name) -> row
    db::Query select_page;     // (the name to start after, limit) -> row
    db::Query select_by_job;   // (last_job) -> row
    db::Query select_distant;  // -> name, revision, next_ms, the time, definition; if over 1 s away
    db::Query select_stats;    // -> all, not paused, failing, how long the earliest has been due

    db::Query insert;       // (name, next_ms, definition, payload, declaration)
    db::Query redefine;     // (name, revision, next_ms, progress, definition, payload, declaration)
    db::Query set_next;     // (name, revision, next_ms, progress)
    db::Query retire;       // (name, revision), unless it has an error
    db::Query record_error; // (name, revision, error)
    db::Query remove;       // (name)
    db::Query end_override; // (name); changes only an operator's schedule

    // The transaction that enqueues.
    db::Query lock; // (name, revision) -> a row, unless it has changed or is locked
    // (name, revision, next_ms, progress, last_ms, last_job, skipped_ms)
    db::Query advance;

    std::string grants; // the privileges that a user needs, for messages
};

// Selects the JobState of the job Parameter::id in the queue Parameter::queue, its headers and its
// payload. Only one of the last two is not NULL.
[[nodiscard]] Statement select_scheduled_job(const TableSql& t);

} // namespace rowq::detail::sql

// The statements that convert the control tables of rowq 0.11; see engine/control/conversion.hpp. They
// apply to all job tables of the schema.
#pragma once

#include "storage/sql/control/migrations.hpp"

namespace rowq::detail::sql {

inline constexpr std::string_view unique_keys_of_0_11 = "rowq_unique_keys";

// The DDL that gives an existing table the columns and indexes of its definition. Empty if it has them.
[[nodiscard]] std::vector<std::string> reshape_table(
    const ControlSql& control, const TableDefinition& table, const Catalog& catalog);

// Selects the ids of the unfinished jobs of a job table that have steps. The states of a table other than
// a standard one are unknown here, so its jobs count as unfinished only if they wait, or their result is pending.
// Its parameter is the name of the job table. The catalogs are those of that table,
// rowq_promises and rowq_waits.
[[nodiscard]] std::string select_unfinished_with_steps(
    const ControlSql& control, const std::string& job_table, const Catalog& jobs,
    const Catalog& promises, const Catalog& waits);

// Each comment gives the parameters in parentheses, and the result columns after the arrow.
struct ConversionSql {
    explicit ConversionSql(const ControlSql& control);

    // These two are for the tables as they were.
    std::string select_last_migration;
    std::string select_tables_with_promises; // -> job table

    // What plain SQL can convert.
    std::vector<std::string> updates;
    std::string copy_unique_windows; // reads unique_keys_of_0_11

    std::string select_requests;     // -> job table, id, job_id, action, fingerprint, requested_ms
    db::Query insert_cancel_request; // (the same)
    db::Query insert_history_settings; // (job table, queue, settings)
    db::Query insert_pause;            // (job table, queue, time)
    db::Query insert_limit; // (job table, queue, per key, concurrency, jobs, period, burst)

    // -> job table, queue, per key, declaration, concurrency, jobs, period, burst
    std::string select_declared_limits;
    db::Query forget_declaration; // (job table, queue, per key, declaration)

    std::string select_schedules; // -> job table, name, definition; of those not yet converted
    std::string select_progress;  // (job table, key) -> progress
    db::Query update_schedule;    // (job table, name, definition, declaration, progress)

    std::string select_drops; // -> job table, queue, minute, jobs dropped
    db::Query update_drops;   // (the same)
    std::string delete_drops;

    std::string select_step_owners; // (the owner to start after) -> owner; one page, in order
    std::string
        select_steps; // (the same, the last owner) -> job table, owner, name; in the order of each job
    db::Query update_step; // (job table, owner, name, the new name, the name of the call)
    db::Query delete_step; // (job table, owner, name)
};

} // namespace rowq::detail::sql

// The names of rowq's control tables, and the statements that find them and register a job table. Values
// are literals, so that the statements can be printed for other migration tools.
#pragma once

#include "core/storage/sql/schema/schema_sql.hpp"

#include <rowq/control.hpp>

namespace rowq::detail::sql {

inline constexpr std::string_view pauses_table = "rowq_pauses";
inline constexpr std::string_view cancel_requests_table = "rowq_cancel_requests";
inline constexpr std::string_view maintenance_leases_table = "rowq_maintenance_leases";
inline constexpr std::string_view workers_table = "rowq_workers";
inline constexpr std::string_view counters_table = "rowq_counters";
inline constexpr std::string_view history_table = "rowq_history";
inline constexpr std::string_view history_settings_table = "rowq_history_settings";
inline constexpr std::string_view schedules_table = "rowq_schedules";
inline constexpr std::string_view unique_windows_table = "rowq_unique_windows";
inline constexpr std::string_view limit_usage_table = "rowq_limit_usage";
inline constexpr std::string_view limits_table = "rowq_limits";
inline constexpr std::string_view promises_table = "rowq_promises";
inline constexpr std::string_view waits_table = "rowq_waits";
inline constexpr std::string_view wakeups_table = "rowq_wakeups";
inline constexpr std::string_view sweeps_table = "rowq_sweeps";
inline constexpr std::string_view death_hooks_table = "rowq_death_hooks";
inline constexpr std::string_view rules_table = "rowq_rules";
// Only databases of format 0 have this table; see workflow/former_dead_letters.hpp.
inline constexpr std::string_view former_dead_letters_table = "rowq_dead_letters";

// In the order in which they are created.
inline constexpr std::array control_tables{
    migrations_table,     registrations_table,      pauses_table,   cancel_requests_table,
    workers_table,        maintenance_leases_table, counters_table, limits_table,
    limit_usage_table,    schedules_table,          history_table,  history_settings_table,
    unique_windows_table, promises_table,           waits_table,    wakeups_table,
    sweeps_table,         death_hooks_table,        rules_table};

// The maximum length of a queue's name in the control tables.
inline constexpr std::size_t max_shared_queue_bytes = 255;
// And of a partition key: 255 characters, as the standard table has on MySQL.
inline constexpr std::size_t max_shared_key_bytes = 1'020;

// Generates the statements for one job table and the control tables of its schema.
class ControlSql : public SchemaSql {
public:
    using SchemaSql::SchemaSql;

    // For scripts, which cannot use locate(): a statement that fails if unqualified DDL would create
    // tables in another schema than the job table's. Empty if that cannot happen.
    [[nodiscard]] std::optional<std::string> require_job_table_schema() const;
    // Selects an error message if a publication would include a missing control table, or with
    // `with_job_table` the missing job table. Empty on databases that have no publications.
    [[nodiscard]] std::string select_replication_problem(bool with_job_table) const;
    // Selects the name of each visible table that starts with "rowq", and whether it has its
    // primary key. Only PostgreSQL's restores add that later.
    [[nodiscard]] std::string select_control_tables() const;
    [[nodiscard]] std::string select_nothing_from(std::string_view control_table) const;

    // Keeps an existing registration unless `replace` is set.
    [[nodiscard]] std::string write_registration(const Registration& settings, bool replace) const;
    // The default lock key of a new registration: "rowq:SCHEMA.TABLE:{id}". MySQL's lock names
    // contain the schema anyway.
    [[nodiscard]] std::string own_lock_key() const;
    // Registers the advisory strategy with that key, unless the job table exists.
    [[nodiscard]] std::string insert_own_lock_key_if_new() const;
    [[nodiscard]] std::string delete_registration() const;
    [[nodiscard]] std::string delete_registration_if_dropped() const;
    // A new table of the same name numbers its jobs from the start, and must not inherit their results.
    [[nodiscard]] std::vector<std::string> delete_workflows_if_dropped() const;
    [[nodiscard]] std::string grant_shared_state() const; // for workers and operators

    // The parts from which the features build their statements.
    [[nodiscard]] std::string pick(
        const char* postgres, const char* mysql, const char* sqlite) const;
    [[nodiscard]] std::string epoch_milliseconds() const; // the database's time
    [[nodiscard]] std::string on_duplicate(const std::string& key, const std::string& update) const;
    // For on_duplicate(): sets the table's changed_ms to the time that was to be inserted, or as much
    // later as is needed to make the column grow.
    [[nodiscard]] std::string advance_changed_time(std::string_view table) const;
};

} // namespace rowq::detail::sql

// The definitions of the control tables, and the statements that create and remove them.
#pragma once

#include "features/control/sql/control_tables.hpp"

namespace rowq::detail::sql {

// The version of the last of migrations().
inline constexpr int schema_version = 2;

struct Migration {
    int version = 0;
    std::vector<std::string> statements; // the last one records the version
};

[[nodiscard]] std::vector<Migration> migrations(const ControlSql& control); // in ascending order

// Selects the version of the control tables, and the oldest version with which they are compatible.
[[nodiscard]] std::string select_schema_version(const ControlSql& control);

// These concern all job tables of the schema.
// Selects the name, the version of rowq and the job table of each live worker.
[[nodiscard]] std::string select_live_workers(const ControlSql& control);
[[nodiscard]] std::string select_registered_tables(const ControlSql& control); // their names
// Selects the name of each job table that has jobs which only the control tables can wake.
[[nodiscard]] std::string select_tables_with_waiting_jobs(const ControlSql& control);

// Selects a row unless the table is known to be empty. Under row-level security, it may have hidden rows.
[[nodiscard]] std::string select_any_row(const ControlSql& control, std::string_view table);
// Waits for the transactions that use the tables, and keeps out all others until the session's transaction ends.
// On MySQL, the lock lasts until the session ends. Not for SQLite.
[[nodiscard]] std::string lock_tables(
    const ControlSql& control, std::span<const std::string> tables);
[[nodiscard]] std::string drop_table(const ControlSql& control, std::string_view table);
// PostgreSQL only: drops the function of postgres_notify_trigger_ddl(), with its triggers.
[[nodiscard]] std::string drop_notify_function(const ControlSql& control);

} // namespace rowq::detail::sql

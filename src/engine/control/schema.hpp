// Runs statements in the schema of a job table, with a lock timeout.
#pragma once

#include "engine/preflight/topology.hpp"
#include "storage/db/database.hpp"
#include "storage/sql/control/control_tables.hpp"

namespace rowq::detail::control {

enum class TableAccess : std::uint8_t { missing, denied, readable };

// Each schema has its own control tables, so that all users and all spellings of a job table's name
// lead to the same ones. No state is kept in a session, which suits transaction poolers.
//
// Not thread safe.
class Schema {
public:
    // Does not connect. Throws `invalid_config` for an invalid name or timeout.
    Schema(
        db::Database& database, std::string_view job_table,
        std::chrono::milliseconds lock_timeout = default_lock_timeout);

    [[nodiscard]] const std::string& job_table() const noexcept { return job_table_; }
    [[nodiscard]] const sql::ControlSql& statements() const noexcept { return statements_; }

    // Looks for a control table, and points statements() at the schema where it belongs.
    [[nodiscard]] TableAccess locate(std::string_view control_table);
    // Throws `schema` unless `access` is readable. The message says how to make `feature` work.
    void require(TableAccess access, std::string_view feature, std::string_view grants) const;

    // The job table's columns and indexes. There are no columns if the table does not exist.
    [[nodiscard]] sql::Catalog job_table_catalog();
    [[nodiscard]] std::optional<preflight::CitusTable> citus_table();

    [[nodiscard]] db::Result read(const std::string& statement);
    // Commits one idempotent statement, and returns the number of rows that it changed.
    std::int64_t write(const std::string& statement);
    // Like write(), for DDL on a table that is in use. It waits for its lock in short turns, between
    // which the statements that have queued up behind it can run.
    void alter(const std::string& statement);

private:
    [[nodiscard]] Error explained(const Error& error) const;

    db::Database& database_;
    std::string job_table_;
    std::chrono::milliseconds lock_timeout_;
    sql::ControlSql statements_;
};

// Creates and upgrades the control tables. ControlSql::migrations() lists the steps.
// See rowq::migrate() and rowq::migration_sql().
MigrateResult migrate(Schema& schema);
[[nodiscard]] std::vector<std::string> migration_sql(const Schema& schema);

} // namespace rowq::detail::control

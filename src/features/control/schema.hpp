// Runs statements in the schema of a job table, with a lock timeout.
#pragma once

#include "core/engine/preflight/registration_check.hpp"
#include "features/control/sql/control_tables.hpp"

namespace rowq::detail::control {

using preflight::TableAccess;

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

    [[nodiscard]] db::Database& database() const noexcept { return database_; }

    // Both point statements() at the job table's schema. See the functions of the same names in preflight.
    [[nodiscard]] TableAccess locate(std::string_view control_table);
    [[nodiscard]] preflight::Lookup look_up_registration();
    // Throws `schema` unless `access` is readable. The message says how to make `feature` work.
    void require(TableAccess access, std::string_view feature, std::string_view grants) const;

    // The job table's columns and indexes. There are no columns if the table does not exist.
    [[nodiscard]] sql::Catalog job_table_catalog();
    // The same for any table of the schema that has been located.
    [[nodiscard]] sql::Catalog catalog_of(std::string_view table);

    [[nodiscard]] db::Result read(const std::string& statement, std::vector<Value> parameters = {});
    // Commits one idempotent statement, and returns the number of rows that it changed.
    std::int64_t write(const std::string& statement);
    std::int64_t write(std::span<const db::Call> calls); // the same, in one transaction
    // Like write(), for DDL on a table that is in use. It waits for its lock in short turns, between
    // which the statements that have queued up behind it can run.
    void alter(const std::string& statement);
    // Like alter(), for a column or an index that may exist already.
    void add_if_missing(const std::string& statement);

    using Run = std::function<db::Result(const std::string& statement)>;
    // Calls `work` while no other session can use the tables, and then commits.
    void with_locked_tables(
        std::span<const std::string> tables, const std::function<void(const Run&)>& work);

private:
    [[nodiscard]] Error explained(const Error& error) const;

    db::Database& database_;
    std::string job_table_;
    std::chrono::milliseconds lock_timeout_;
    sql::ControlSql statements_;
};

} // namespace rowq::detail::control

// Two workers that claim from one table in different ways would run a job twice at once. So a table can be
// *registered* with its claim settings in the control tables, and every worker compares its own with them.
#pragma once

#include "core/engine/preflight/findings.hpp"
#include "core/engine/preflight/registration.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/schema/schema_sql.hpp"

#include <functional>
#include <map>

namespace rowq::detail::preflight {

// How to run a statement, for a caller that may hold the database's only connection.
using ReadSchema = std::function<db::Result(const std::string& statement)>;

// Runs a statement on any connection. Throws the Error that located_in_schema() returns.
[[nodiscard]] db::Result read_schema(
    db::Database& database, const std::string& job_table, const std::string& statement,
    std::vector<Value> parameters = {},
    std::chrono::milliseconds lock_timeout = default_lock_timeout);
// Adds the table's name to an error, and a hint if the lock timeout has caused it.
[[nodiscard]] Error located_in_schema(
    const Error& error, const std::string& job_table, std::chrono::milliseconds lock_timeout);

enum class TableAccess : std::uint8_t { missing, denied, readable };

// Looks for a control table, and points `statements` at the schema where it belongs.
// Throws `invalid_config` if the control tables of that schema are of an unknown version.
[[nodiscard]] TableAccess locate(
    sql::SchemaSql& statements, const std::string& job_table, std::string_view control_table,
    const ReadSchema& read);

// Decodes a result of SchemaSql::select_registration(). Throws `schema` for unknown settings.
[[nodiscard]] std::optional<Registration> decode_registration(
    const db::Result& rows, const std::string& job_table);

struct Lookup {
    std::optional<Registration> registration = {};
    bool denied = false; // the control tables exist, but the user may not read them
};
// Calls locate(), and reads the registration. A missing privilege is no error: control tables are optional.
[[nodiscard]] Lookup look_up_registration(
    sql::SchemaSql& statements, const std::string& job_table, const ReadSchema& read);

// Looks the registration up if the table's lock key is "{id}"; see plain_lock_key. Throws `schema`
// if the user may not read it.
[[nodiscard]] TableSpec with_registered_key(db::Database& database, TableSpec table);

// Throws `invalid_config` if the connection leads to a data node of Citus, and the table is described or
// registered with an order. Workers need this check too, because their handlers and schedules push.
void check_order_on_citus(db::Database& database, const TableSpec& table);

// The startup check that compares subscriptions with the registrations of their tables.
// Reads each table's registration once, so use a new object for each attempt to start.
class RegistrationCheck {
public:
    explicit RegistrationCheck(db::Database& database) noexcept : database_(database) {}

    // Returns an error for a conflict. Each warning is returned once per table.
    [[nodiscard]] Findings check(const TableSpec& table);

private:
    struct Known {
        Lookup stored;
        bool warned_of_fifo = false;
    };

    db::Database& database_;
    std::map<std::string, Known> tables_;
};

} // namespace rowq::detail::preflight

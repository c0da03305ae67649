#include "admin/init.hpp"

#include "admin/checked_table.hpp"
#include "base/sanitize_text.hpp"
#include "control/migrations.hpp"
#include "control/registration.hpp"
#include "control/registry.hpp"
#include "sql/recommended_indexes.hpp"
#include "sql/unique_keys.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

// Another process may be adding the same indexes or columns.
void add_missing(control::Schema& schema, const std::vector<std::string>& statements) {
    for (const auto& statement : statements) {
        try {
            schema.write(statement);
        } catch (const Error& error) {
            const bool has_column = error.sqlstate() == "42701" || error.sqlstate() == "42S21" ||
                                    error.server_text().starts_with("duplicate column");
            if (error.cause() != ErrorCause::duplicate && !has_column) throw;
        }
    }
}

// Verifies the columns, because IF NOT EXISTS also accepts an existing table with another schema.
// Returns the options that match the table.
sql::InitOptions check_created(db::Database& database, sql::InitOptions options) {
    options.unique_keys = false; // init() adds them
    const Table table(sql::init_description(options));
    const auto catalog = read_columns(database, table);
    const auto has = [&](std::string_view name) { return catalog.find(name) != nullptr; };
    auto existing = sql::with_existing_columns(options, catalog);
    std::string difference;
    for (const auto& column : table.columns()) {
        if (!has(column.name) && std::ranges::count(existing.omitted_roles, column.role) == 0)
            difference = fmt::format("it has no column {}", column.name);
    }
    if (options.bucket && !existing.bucket) difference = "it is not a distributed table";
    if (options.strategy != ClaimStrategy::lease && has("locked_until"))
        difference = "it has a locked_until column, which selects the lease strategy";
    for (const auto& part : table.lock_key()) {
        if (part.is_column && !has(part.text))
            throw Error(
                ErrorCode::schema,
                fmt::format(
                    "{} has no column {} for the lock key; the table was created or already "
                    "existed, so try again with a key that uses its columns",
                    options.table, part.text));
    }
    if (!difference.empty())
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "{0} already exists with a different schema: {1}; choose another table name, or "
                "describe it with \"rowq adopt {2}\"",
                options.table, difference, shell_operand(options.table)));
    return existing;
}

} // namespace

bool init(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout) {
    const auto& dialect = sql::dialect_for(database.kind());
    control::Schema schema(database, options.table, lock_timeout);
    const auto catalog = schema.job_table_catalog();
    const auto adapted = sql::with_existing_columns(options, catalog);
    const Table table = sql::indexed_init_table(dialect, adapted);
    control::prepare_for_creation(schema, table);
    if (!catalog.columns.empty()) check_created(database, options); // before adding any index
    for (const auto& statement : dialect.init_ddl(adapted)) schema.write(statement);
    // On MySQL the indexes are part of CREATE TABLE, which does nothing if the table exists.
    if ((table.fifo() || table.keyed()) &&
        !sql::index_advice(dialect, table, schema.job_table_catalog()).empty())
        add_missing(schema, sql::required_indexes_ddl(dialect, table));
    if (options.unique_keys && !table.bucketed())
        add_missing(schema, sql::unique_key_ddl({dialect, table, schema.job_table_catalog()}));
    return catalog.columns.empty();
}

bool is_initialized(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout) {
    const auto& dialect = sql::dialect_for(database.kind());
    control::Schema schema(database, options.table, lock_timeout);
    const auto catalog = schema.job_table_catalog();
    if (catalog.columns.empty()) return false;
    const Table table =
        sql::indexed_init_table(dialect, sql::with_existing_columns(options, catalog));
    const auto registered = control::look_up_registration(schema).registration;
    return registered ==
               control::registration_of(control::with_registered_key(table, registered)) &&
           sql::index_advice(dialect, table, catalog).empty() &&
           (!options.unique_keys || sql::find_unique_index({dialect, table, catalog}) != nullptr);
}

// Control tables are optional, so a user who may create only the job table gets a warning. That is
// not enough for FIFO order, which the CLI learns from the registration.
InitResult finish_init(
    db::Database& database, const sql::InitOptions& options, bool is_new,
    std::chrono::milliseconds lock_timeout) {
    InitResult result{.existing = check_created(database, options)};
    try {
        control::Schema schema(database, options.table, lock_timeout);
        control::migrate(schema);
        Table table(sql::init_description(options));
        const bool chooses_key =
            options.strategy == ClaimStrategy::advisory && options.lock_key.empty();
        if (chooses_key) table.set_lock_key(control::default_lock_key(schema, is_new));
        try {
            control::register_table(schema, table);
        } catch (const Error& error) {
            // A concurrent call may have registered the other default key.
            if (!chooses_key || error.code() != ErrorCode::invalid_config) throw;
            control::register_table(schema, Table(sql::init_description(options)));
        }
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::permission_denied || options.fifo_order) throw;
        result.warning = fmt::format(
            "cannot register the table, so give all workers the same settings: {}", error.what());
    }
    return result;
}

std::vector<std::string> init_sql(db::Database& database, const sql::InitOptions& options) {
    const control::Schema schema(database, options.table);
    const auto settings = control::registration_of(Table(sql::init_description(options)));
    auto statements = control::migration_sql(schema);
    statements.push_back(schema.statements().delete_registration_if_dropped());
    if (options.strategy == ClaimStrategy::advisory && options.lock_key.empty())
        statements.push_back(schema.statements().insert_own_lock_key_if_new());
    for (auto& statement : sql::dialect_for(database.kind()).init_ddl(options))
        statements.push_back(std::move(statement));
    statements.push_back(schema.statements().insert_registration(settings, false));
    if (options.unique_keys) statements.push_back(schema.statements().register_unique_keys());
    return statements;
}

} // namespace rowq::detail::admin

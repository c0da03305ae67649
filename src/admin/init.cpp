#include "admin/init.hpp"

#include "control/migrations.hpp"
#include "control/registry.hpp"
#include "sql/recommended_indexes.hpp"

#include <rowq/error.hpp>

namespace rowq::detail::admin {

namespace {

// On MySQL the indexes are part of CREATE TABLE, which does nothing if the table exists.
void add_missing_indexes(control::Schema& schema, const sql::Dialect& dialect, const Table& table) {
    if (sql::index_advice(dialect, table, schema.job_table_catalog()).empty()) return;
    for (const auto& statement : sql::required_indexes_ddl(dialect, table)) {
        try {
            schema.write(statement);
        } catch (const Error& error) {
            if (error.cause() != ErrorCause::duplicate) throw;
        }
    }
}

} // namespace

void init(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout) {
    const auto& dialect = sql::dialect_for(database.kind());
    control::Schema schema(database, options.table, lock_timeout);
    const auto adapted = sql::with_existing_columns(options, schema.job_table_catalog());
    const Table table = sql::indexed_init_table(dialect, adapted);
    control::prepare_for_creation(schema, table);
    for (const auto& statement : dialect.init_ddl(adapted)) schema.write(statement);
    if (table.fifo() || table.keyed()) add_missing_indexes(schema, dialect, table);
}

std::vector<std::string> init_sql(db::Database& database, const sql::InitOptions& options) {
    const control::Schema schema(database, options.table);
    const auto settings = control::registration_of(Table(sql::init_description(options)));
    auto statements = control::migration_sql(schema);
    statements.push_back(schema.statements().delete_registration_if_dropped());
    for (auto& statement : sql::dialect_for(database.kind()).init_ddl(options))
        statements.push_back(std::move(statement));
    statements.push_back(schema.statements().insert_registration(settings, false));
    return statements;
}

} // namespace rowq::detail::admin

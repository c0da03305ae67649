#include "operations/admin/table_upgrade.hpp"

#include "core/engine/preflight/topology.hpp"
#include "core/storage/db/pool.hpp"
#include "operations/sql/create_table.hpp"
#include "operations/sql/sqlite/due_times.hpp"

#include <array>
#include <utility>

namespace rowq::detail::admin {

TableUpgrade::TableUpgrade(
    db::Database& database, sql::InitOptions options, std::chrono::milliseconds lock_timeout)
    : database_(database), options_(std::move(options)), lock_timeout_(lock_timeout) {}

TableSpec TableUpgrade::described(const sql::Catalog& catalog) const {
    return TableSpec(sql::init_description(sql::with_existing_columns(options_, catalog)));
}

void TableUpgrade::add_columns() {
    const auto catalog = schema_.job_table_catalog();
    const auto existing = sql::with_existing_columns(options_, catalog);
    for (const auto& ddl : sql::missing_columns_ddl(dialect_, existing, catalog))
        schema_.add_if_missing(ddl);
}

void TableUpgrade::add_indexes() {
    const auto catalog = schema_.job_table_catalog();
    const auto existing = sql::with_existing_columns(options_, catalog);
    for (const auto& ddl : sql::missing_indexes_ddl(dialect_, existing, catalog)) {
        const auto concurrent = sql::concurrent_index(dialect_, described(catalog), ddl);
        if (concurrent && schema_.read(concurrent->is_needed).rows() > 0)
            run_outside_transaction(concurrent->create);
        else
            schema_.add_if_missing(ddl);
        if (concurrent && !sql::has_index_of(dialect_, schema_.job_table_catalog(), ddl))
            run_outside_transaction(concurrent->repair);
    }
}

void TableUpgrade::add_triggers() {
    if (database_.kind() != db::Kind::sqlite) return;
    for (const auto& ddl :
         sql::due_time_triggers_ddl(dialect_, TableSpec(sql::init_description(options_))))
        schema_.alter(ddl);
}

void TableUpgrade::adapt_to_cluster() {
    const auto catalog = schema_.job_table_catalog();
    if (const auto ddl =
            preflight::cluster_index_ddl(database_, {dialect_, described(catalog), catalog}))
        schema_.add_if_missing(*ddl);
}

void TableUpgrade::run_outside_transaction(const std::string& statement) try {
    const db::Query query(statement);
    static_cast<void>(database_.pool()->acquire()->run(std::array{db::make_call(query)}));
} catch (const Error& error) {
    throw Error(
        error.code(),
        "cannot build an index without blocking writers (" + std::string(error.text()) +
            "): try again without a transaction pooler and with a longer timeout, or run: " +
            statement,
        error.details())
        .at(options_.table, "");
}

} // namespace rowq::detail::admin

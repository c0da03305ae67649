// DDL that waits for a lock makes all later statements on its table wait behind it, and some DDL keeps
// its lock while it reads every row. This adds what a standard table lacks while the table is in use.
#pragma once

#include "features/control/schema.hpp"
#include "operations/sql/create_table.hpp"

namespace rowq::detail::admin {

// Each step is idempotent, and only reads if nothing is missing. Other processes may take the same
// steps at the same time. Not thread safe.
class TableUpgrade {
public:
    // `lock_timeout` bounds the time for which each statement is retried.
    TableUpgrade(
        db::Database& database, sql::InitOptions options, std::chrono::milliseconds lock_timeout);

    void add_columns();
    void add_indexes();
    // On SQLite, these may reject what the application has been inserting, so call it only when asked to upgrade.
    void add_triggers();
    // Rebuilds the table if Galera needs another index of unique keys; see cluster_index_ddl().
    void adapt_to_cluster();

private:
    [[nodiscard]] TableSpec described(const sql::Catalog& catalog) const;
    void run_outside_transaction(const std::string& statement);

    db::Database& database_;
    const sql::Dialect& dialect_ = sql::dialect_for(database_.kind());
    sql::InitOptions options_;
    std::chrono::milliseconds lock_timeout_;
    control::Schema schema_{database_, options_.table, lock_timeout_};
};

} // namespace rowq::detail::admin

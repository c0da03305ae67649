// Runs the DDL of `rowq init`.
#pragma once

#include "db/database.hpp"
#include "sql/create_table.hpp"

#include <rowq/control.hpp>

namespace rowq::detail::admin {

// Creates the recommended table and its indexes. Idempotent and safe to run concurrently. Throws
// `invalid_config`, before changing anything, if the table is registered with other settings.
void init(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout = default_lock_timeout);

// The statements that create the control tables and the table, and register it. Does not connect.
[[nodiscard]] std::vector<std::string> init_sql(
    db::Database& database, const sql::InitOptions& options);

} // namespace rowq::detail::admin

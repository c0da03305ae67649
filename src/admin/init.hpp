// Runs the DDL of `rowq init`.
#pragma once

#include "db/database.hpp"
#include "sql/create_table.hpp"

namespace rowq::detail::admin {

// Creates the recommended table. Idempotent and safe to run concurrently.
void init(db::Database& database, const sql::InitOptions& options);

} // namespace rowq::detail::admin

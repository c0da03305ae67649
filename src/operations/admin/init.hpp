// The steps of `rowq init` and rowq::create_standard_table().
#pragma once

#include "core/storage/db/database.hpp"
#include "operations/sql/create_table.hpp"

#include <rowq/control.hpp>

namespace rowq::detail::admin {

// Creates the standard table and its indexes. Idempotent and safe to run concurrently. Before it
// changes anything, throws `invalid_config` if the table is registered with other settings, and
// `schema` if it exists with other columns. Returns false if the table existed.
bool init(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout = default_lock_timeout);

// True if the table exists, has its indexes and is registered with these settings. Only reads.
[[nodiscard]] bool is_initialized(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout);

struct InitResult {
    sql::InitOptions existing; // the options that describe the table as it is
    std::string warning = {};  // why the table is not registered; empty if it is
};

// Follows init(): verifies the table's columns, migrates the control tables and registers the table.
// Throws `schema` if the table existed with other columns. Only reads if nothing is missing.
// `is_new` is the result of init().
[[nodiscard]] InitResult finish_init(
    db::Database& database, const sql::InitOptions& options, bool is_new,
    std::chrono::milliseconds lock_timeout);

// Follows finish_init(), if the table's owner has asked for it: adds the columns and indexes that an
// older table lacks. Returns the options that describe the table then.
[[nodiscard]] sql::InitOptions upgrade_table(
    db::Database& database, const sql::InitOptions& options,
    std::chrono::milliseconds lock_timeout);

} // namespace rowq::detail::admin

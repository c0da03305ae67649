// A subscription's requested configuration, and the checks on it that need no connection.
#pragma once

#include "core/engine/preflight/findings.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/dialect.hpp"

#include <rowq/subscription.hpp>

#include <chrono>
#include <string>

namespace rowq::detail::preflight {

struct Request {
    TableSpec table;
    const std::string& queue;
    bool writes = false;       // the handler writes in the job's transaction
    bool batches = false;      // the handler takes batches
    bool routes_kinds = false; // it has a handler for each kind
    const SubscriptionOptions& options;
    std::chrono::milliseconds lease; // the subscription's setting, or the broker's default
};

// The dead-letter destination for generated SQL. Empty if there is none, or if a custom statement
// moves jobs to another table.
[[nodiscard]] std::string dead_letter_destination(const Request& request);

// The same, if it names a table instead of a queue.
[[nodiscard]] std::string dead_letter_table(const Request& request);

// The message, with its hint, for the use of kinds on a table without them.
[[nodiscard]] std::string missing_kind_column(const sql::Dialect& dialect, const TableSpec& table);

// Checks that the options are valid and fit the table description and the kind of database.
[[nodiscard]] Findings check_options(const Request& request, db::Kind kind);

// Checks the server's version and its support for advisory locks.
[[nodiscard]] Findings check_server(const Request& request, const db::Server& server);

// Checks that the described columns exist and that their types suit their roles.
[[nodiscard]] Findings check_columns(
    const Request& request, const sql::Dialect& dialect, const sql::Catalog& catalog);

} // namespace rowq::detail::preflight

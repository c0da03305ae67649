// Validates a subscription against the database before its first claim.
#pragma once

#include "claim/preflight/config_checks.hpp"
#include "claim/queue.hpp"
#include "sql/dialect.hpp"

#include <string>
#include <vector>

namespace rowq::detail::claim {

struct Opened {
    Queue queue;
    std::vector<std::string> warnings; // problems that do not prevent startup
};

// Prepares the queue and runs all checks in the order in which a user would fix the problems:
// configuration, server version, table, columns, types, statements, privileges and clock.
//
// Throws Error with `invalid_config`, `server_too_old`, `schema`, `database` or `connect`.
[[nodiscard]] Opened open_queue(
    db::Database& database, const Clock& clock, const sql::Dialect& dialect, Request request);

// Switches an open queue to statements that were generated from a newer catalog.
void replace_texts(const QueueStatements& statements, sql::Statements texts);

} // namespace rowq::detail::claim

// The checks that stand between a subscription and its first claim.
#pragma once

#include "claim/preflight/config_checks.hpp"
#include "claim/queue.hpp"
#include "sql/dialect.hpp"

#include <string>
#include <vector>

namespace rowq::detail::claim {

struct Opened {
    Queue queue;
    std::vector<std::string> warnings; // what works but should be mended
};

// All checks, in the order in which a user would mend what they find: declaration, version, table, columns, types, statements, clock; then
// warnings.
// Throws Error declaration, server_too_old, schema, database, connect.
[[nodiscard]] Opened open_queue(
    db::Database& database, const Clock& clock, const sql::Dialect& dialect, Request request);

// Switches an open queue to statements that were generated from a newer catalog.
void replace_texts(const QueueStatements& statements, sql::Statements texts);

} // namespace rowq::detail::claim

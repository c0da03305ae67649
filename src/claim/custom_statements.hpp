// Prepares and runs the CustomSql statements that replace rowq's built-in ones.
#pragma once

#include "claim/queue.hpp"
#include "claim/settle/settlement.hpp"
#include "preflight/config_checks.hpp"

#include <functional>
#include <optional>
#include <string>

namespace rowq::detail::claim {

using preflight::Request;

// Adds the custom SQL to `statements`. Throws `invalid_config` for an unknown placeholder.
void apply_custom_sql(
    QueueStatements& statements, const Request& request, const Table& table,
    const sql::Catalog& catalog, const sql::Dialect& dialect);

// Returns the custom statement for this settlement, or null if the built-in one applies.
[[nodiscard]] const Prepared* custom_settlement(
    const QueueStatements& statements, const Settlement& settlement) noexcept;

// Whether this is a custom settlement of a leased job. Custom SQL does not check the lease token,
// so rowq must verify it and clear the lease first.
[[nodiscard]] bool confirms_token(const Queue& queue, const Settlement& settlement) noexcept;

// Clears the lease if `token` matches, then runs the custom settlement. Returns false and changes
// nothing if it does not match. `ask` must run in a transaction that is rolled back if this throws.
using Ask = std::function<db::Result(const db::Call&)>;
[[nodiscard]] bool settle_with_custom_sql(
    const Queue& queue, const Content& content, const Settlement& settlement, Timestamp token,
    const Ask& ask);

} // namespace rowq::detail::claim

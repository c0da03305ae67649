// What a user has written in place of rowq's statements, and the rules that keep the contract.
#pragma once

#include "claim/preflight/config_checks.hpp"
#include "claim/queue.hpp"
#include "claim/settle/settlement.hpp"

#include <functional>
#include <optional>
#include <string>

namespace rowq::detail::claim {

// The dead letter as far as rowq's own statements are to know it.
[[nodiscard]] std::string moves_to(const Request& request);

// Throws `invalid_config` for a parameter that there is not.
void apply_custom_sql(
    QueueStatements& statements, const Request& request, const Table& table,
    const sql::Catalog& catalog, const sql::Dialect& dialect);

// The user's statement for this settlement; null: rowq's settles.
[[nodiscard]] const Prepared* custom_settlement(
    const QueueStatements& statements, const Settlement& settlement) noexcept;

// Whether a lease must be given up under its token before the user's statement runs, which knows nothing of it.
[[nodiscard]] bool confirms_token(const Queue& queue, const Settlement& settlement) noexcept;

// That, in a transaction which its caller undoes if this throws. False: the row is not in its place, and nothing was changed.
using Ask = std::function<db::Result(const db::Call&)>;
[[nodiscard]] bool settle_with_custom_sql(
    const Queue& queue, const Content& content, const Settlement& settlement, Timestamp token,
    const Ask& ask);

} // namespace rowq::detail::claim

// Prepares and runs the CustomSql statements that replace rowq's built-in ones.
#pragma once

#include "core/engine/claim/queue.hpp"
#include "core/engine/claim/settle/settlement.hpp"

#include <rowq/custom_sql.hpp>

namespace rowq::detail::claim {

// Throws `invalid_config` for an unknown placeholder.
[[nodiscard]] sql::CustomStatements custom_statements(
    const CustomSql& custom, const TableSpec& table, const sql::Catalog& catalog,
    const sql::Dialect& dialect);

// Loads job contents with CustomSql::fetch. A job that it does not return will fail to decode.
void run_custom_fetch(
    const Queue& queue, std::span<const std::unique_ptr<ClaimedJob>> jobs,
    const ErrorCallback& report);

// Returns the custom statement for this settlement, or null if the built-in one applies.
[[nodiscard]] const sql::Statement* custom_settlement(
    const Queue& queue, const Settlement& settlement) noexcept;

// Returns what must follow that statement in its transaction, if anything; see sql::restart_attempts().
[[nodiscard]] std::optional<db::Call> call_after_custom_settlement(
    const Queue& queue, const Content& content, const Settlement& settlement);

// Whether this is a custom settlement of a leased job. Custom SQL does not check the lease token,
// so rowq must verify it and clear the lease first.
[[nodiscard]] bool confirms_token(const Queue& queue, const Settlement& settlement) noexcept;

// Clears the lease if `token` matches, then runs the custom settlement. Returns false and changes
// nothing if it does not match. `run` must run in a transaction that is rolled back if this throws.
[[nodiscard]] bool settle_with_custom_sql(
    const Queue& queue, const Content& content, const Settlement& settlement, Timestamp token,
    const RunCall& run);

} // namespace rowq::detail::claim

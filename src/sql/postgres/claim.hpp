// PostgreSQL: statements that claim jobs, renew leases and ack in bulk.
#pragma once

#include "sql/dialect.hpp"
#include "sql/sql_builder.hpp"

namespace rowq::detail::sql {

// Appended to an id condition to address the claimed row by ctid. At SERIALIZABLE, an index lookup
// conflicts with changes to neighbouring rows; a ctid lookup does not.
inline constexpr std::string_view postgres_kept_row =
    " AND ctid = CAST(NULLIF(current_setting('rowq.row'), '') AS tid)";

// Saves the selected row's ctid in a transaction-local setting, for postgres_kept_row.
inline const ResultColumn postgres_keep_row{
    "set_config('rowq.row', CAST(ctid AS text), true)", Output::version};

void add_postgres_claims(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog);
[[nodiscard]] Statement postgres_ack_many(
    const Dialect& dialect, const Table& table, const Catalog& catalog);
[[nodiscard]] Statement postgres_due_groups(
    const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter);
[[nodiscard]] Statement postgres_renewable(
    const Dialect& dialect, const Table& table, const Catalog& catalog);
[[nodiscard]] Statement postgres_renew(
    const Dialect& dialect, const Table& table, const Catalog& catalog);

} // namespace rowq::detail::sql

// PostgreSQL: the statements that take rows and keep them.
#pragma once

#include "sql/dialect.hpp"
#include "sql/sql_builder.hpp"

namespace rowq::detail::sql {

// Behind a condition on the id. At SERIALIZABLE a look into an index meets conflicts with every change beside the row; one at its place does not.
inline constexpr std::string_view postgres_kept_row =
    " AND ctid = CAST(NULLIF(current_setting('rowq.row'), '') AS tid)";

// Marks the row that a statement reads as the one that is kept.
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

// Checks column roles against the columns and their contents, in the same way for every database.
#pragma once

#include "core/engine/preflight/findings.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/schema/catalog.hpp"
#include "core/storage/sql/table_sql.hpp"

namespace rowq::detail::preflight {

// Returns an error for each status value, time format or attempt limit that its column cannot store.
[[nodiscard]] Findings check_role_options(const TableSpec& table, const sql::Catalog& catalog);

// Returns warnings about a description that works, but probably not as intended.
[[nodiscard]] Findings role_warnings(const TableSpec& table, const sql::Catalog& catalog);

// Returns an error if the name stands for a view.
[[nodiscard]] std::optional<Finding> check_not_view(
    const std::string& name, const sql::Catalog& catalog);

// Returns an error if a statement for one job could change a second row that has the same id.
[[nodiscard]] std::optional<Finding> check_unique_id(const sql::TableSql& t);

// Returns a warning if a settlement could change a later job that has reused its job's id.
[[nodiscard]] std::optional<Finding> check_id_reuse(const sql::TableSql& t, db::Kind kind);

// Returns a warning if a subscription overrides the lease length of a locked_at column.
[[nodiscard]] std::optional<Finding> check_lease_length(const TableSpec& table);

// Returns an error if a claim could make its own job fail the `where` condition.
[[nodiscard]] std::optional<Finding> check_filter(
    const sql::Dialect& dialect, const TableSpec& table);

// Compares a description with the table's CHECK constraints and with a sample of its rows.
// Reads all that the catalog says about the table. The result has no columns if there is none.
[[nodiscard]] sql::Catalog read_catalog(db::Database& database, const TableSpec& table);

// Finds status values that a constraint forbids or that no row has, and epoch columns with the wrong unit. Sends no
// query for a table without such columns.
[[nodiscard]] Findings check_content(
    db::Database& database, const TableSpec& table, const sql::Catalog& catalog);

// Some distinct values of a column in the first and last `rows` rows, as text. Empty if the user
// may not read them.
[[nodiscard]] std::vector<std::string> sample_values(
    db::Database& database, const TableSpec& table, std::string_view column, int rows);

// SQL text that includes the CHECK constraints of the table. Empty if they cannot be read.
[[nodiscard]] std::string check_constraints(db::Database& database, const TableSpec& table);

// What a CHECK constraint allows in an attempt column.
struct AttemptBound {
    std::optional<int> highest; // if the limit is in a column, by that column's default
    std::string column;         // that holds each row's limit; empty for a constant
};
// `checks` is the result of check_constraints().
[[nodiscard]] std::optional<AttemptBound> attempt_bound(
    const std::string& checks, const sql::Catalog& catalog, std::string_view attempt_column);

} // namespace rowq::detail::preflight

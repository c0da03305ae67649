// PostgreSQL: claims from FIFO groups.
#pragma once

#include "sql/sql_builder.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// Tries to lock the FIFO group for the transaction, as every claim on the group does. The result is
// passed in a setting, because the claim must be a separate statement: it needs a new snapshot to
// see what the previous lock holder committed.
[[nodiscard]] Statement postgres_take_group(const Dialect& dialect, const SqlBuilder& builder);

// Clears the FIFO group's expired leases.
[[nodiscard]] Statement postgres_clear_ended(const Dialect& dialect, const SqlBuilder& builder);

// Writes a SELECT that returns the group's head if it is claimable and the group lock is held.
void postgres_due_head(
    Writer& text, const SqlBuilder& builder, std::string_view columns, std::string_view locking);

// Adds Statements::free_groups and its variants. They save the groups that they lock in the
// `rowq.groups` setting.
void add_postgres_groups(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter);

// Returns an array element type that holds every value of the column, even if the column is widened
// later. Returns "text" if `column` is null.
[[nodiscard]] std::string postgres_any_length(const CatalogColumn* column);

// Builds the claim for the FIFO groups that Statements::free_groups saved in `rowq.groups`.
class PostgresFoundGroups {
public:
    PostgresFoundGroups(const Table& table, const Catalog& catalog);
    [[nodiscard]] Statement clear_ended(const Dialect& dialect, const SqlBuilder& builder) const;
    void due_heads(
        Writer& text, const SqlBuilder& builder, std::string_view columns,
        std::string_view locking) const;

private:
    std::string list_; // SQL expression for the array of groups
};

} // namespace rowq::detail::sql

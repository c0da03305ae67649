// PostgreSQL: claims from groups in strict order.
#pragma once

#include "sql/sql_builder.hpp"

#include <string>
#include <string_view>

namespace rowq::detail::sql {

// Takes the group for the transaction, as all who claim from it do, in whatever form. Told through a setting, for the claim must be a statement of its own:
// only then does it see what the group's last holder has committed.
[[nodiscard]] Statement postgres_take_group(const Dialect& dialect, const SqlBuilder& builder);

// Lease: clears those of the group that have ended.
[[nodiscard]] Statement postgres_clear_ended(const Dialect& dialect, const SqlBuilder& builder);

// "SELECT .." of the head, if it may be claimed and the group was taken.
void postgres_due_head(
    Writer& text, const SqlBuilder& builder, std::string_view columns, std::string_view locking);

// Statements::free_groups and free_groups_behind, which leave what they have found in a setting.
void add_postgres_groups(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter);

// The type of a list's elements that loses none of a column's values, however long the column is made later. Null: text.
[[nodiscard]] std::string postgres_any_length(const CatalogColumn* column);

// For the claim behind them.
class PostgresFoundGroups {
public:
    PostgresFoundGroups(const Table& table, const Catalog& catalog);
    [[nodiscard]] Statement clear_ended(const Dialect& dialect, const SqlBuilder& builder) const;
    void due_heads(
        Writer& text, const SqlBuilder& builder, std::string_view columns,
        std::string_view locking) const;

private:
    std::string list_; // an expression
};

} // namespace rowq::detail::sql

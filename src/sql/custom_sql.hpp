// Statements that users have written, with rowq's parameters in them.
#pragma once

#include "sql/dialect.hpp"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::sql {

// Splits custom SQL into words, literals, quoted names, {parameters}, block comments and single
// characters. Omits what would affect SQL that follows the fragment: line comments, and any
// comments and semicolons at the end.
[[nodiscard]] std::vector<std::string_view> fragment_tokens(
    const Dialect& dialect, std::string_view text);

// True for white space and comments.
[[nodiscard]] bool is_blank_token(std::string_view token);

// Returns a custom `where` in a form that is safe to embed; empty if it holds only comments.
[[nodiscard]] std::string own_condition(const Dialect& dialect, std::string_view text);

// "UPDATE .. WHERE id = {id}". Braces within quotes and comments stay as they are. Throws `invalid_config` for a name that is none of `known`.
struct NamedParameter {
    std::string_view name;
    Parameter parameter;
};
[[nodiscard]] Statement custom_statement(
    const Dialect& dialect, std::string_view text, std::span<const NamedParameter> known);

// The user's expression with `lock` for {lock}; the server's where there is none.
[[nodiscard]] std::string custom_lock(
    const Dialect& dialect, std::string_view own, std::string_view lock, std::string_view servers);
[[nodiscard]] Statement custom_unlock(
    const Dialect& dialect, std::string_view own, std::string_view type = {});

// An expression that releases `rowq_lock` and is false. If a custom unlock does not return true,
// the statement fails with this SQLSTATE: a subquery with two rows is a portable way to raise it.
inline constexpr std::string_view failed_unlock_sqlstate = "21000";
[[nodiscard]] std::string unlock_in_claim(
    const Dialect& dialect, std::string_view own, std::string_view builtin);

// The id of each row of a list, `{ids}`, and what the table's description binds, by the names that they have there.
[[nodiscard]] Statement custom_fetch(
    const Dialect& dialect, const Table& table, const Catalog& catalog, std::string_view text);

} // namespace rowq::detail::sql

// Turns user-written SQL with {name} parameters into statements.
#pragma once

#include "core/storage/sql/dialect.hpp"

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

// True for white space and block comments, except MySQL's and MariaDB's executable comments.
[[nodiscard]] bool is_blank_token(std::string_view token);

// Returns a custom `where` in a form that is safe to embed; empty if it holds only comments.
[[nodiscard]] std::string custom_condition(const Dialect& dialect, std::string_view text);

// Maps a {name} in custom SQL to the parameter that supplies its value.
struct NamedParameter {
    std::string_view name;
    Parameter parameter;
    TimeEncoding time = {};
};
// Replaces each {name} with a placeholder, as in "UPDATE .. WHERE id = {id}". Braces in quotes and
// comments are left alone. Throws `invalid_config` for a name that is not in `known`.
[[nodiscard]] Statement custom_statement(
    const Dialect& dialect, std::string_view text, std::span<const NamedParameter> known);

// Returns the custom expression `custom` with `lock` substituted for {lock}. If `custom` is empty,
// returns the built-in expression `builtin`.
[[nodiscard]] std::string custom_lock(
    const Dialect& dialect, std::string_view custom, std::string_view lock,
    std::string_view builtin);
[[nodiscard]] Statement custom_unlock(
    const Dialect& dialect, std::string_view custom, std::string_view type = {});

// unlock_in_claim() returns SQL that releases `rowq_lock` and evaluates to false. If a custom
// unlock does not return true, that SQL deliberately fails with this SQLSTATE (cardinality
// violation).
inline constexpr std::string_view failed_unlock_sqlstate = "21000";
[[nodiscard]] std::string unlock_in_claim(
    const Dialect& dialect, std::string_view custom, std::string_view builtin);

// Wraps a custom `claim` query: expands {due_jobs}, and selects the id from the result by name.
// Throws `invalid_config` if the query lacks {limit}.
[[nodiscard]] Statement custom_claim(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog, std::string_view text);

// Wraps a custom `fetch` query: expands {ids} to the id list, and selects the id and the
// description's fetched columns from the result by name.
[[nodiscard]] Statement custom_fetch(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog, std::string_view text);

// In a registry of timed tasks, a custom ack keeps the row and moves its due time. This statement lets the
// job Parameter::id count from its first attempt again, if it is unfinished and due after Parameter::due_at.
[[nodiscard]] Statement restart_attempts(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog);

} // namespace rowq::detail::sql

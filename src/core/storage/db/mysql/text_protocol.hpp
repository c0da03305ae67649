// MySQL's text protocol: inlines parameters into statements and decodes results.
#pragma once

#include "core/storage/db/mysql/handle.hpp"
#include "core/storage/db/query.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

// Appends a statement with its values inlined as literals (see db/mysql_literal.hpp), so that
// several statements can share a round trip. The statement's own literals are scanned as under
// NO_BACKSLASH_ESCAPES, which rowq sets for its statements.
// ?1 is the first parameter; ?1... expands to a list that the dialect has already encoded.
// Throws `database` for infinity, NaN or a wrong number of parameters.
void append_statement(std::string& text, std::string_view statement, const Parameters& parameters);

// Replaces placeholders with plain question marks, so that the server can prepare the statement.
[[nodiscard]] std::string to_prepare(std::string_view statement);

// Whether the call's values must be sent as server-side parameters instead of literals. True for a
// user's values, and for a value whose literal might exceed max_allowed_packet, unless the
// statement has a list parameter, which cannot be bound.
[[nodiscard]] bool needs_binding(const Call& call);
// False if one of the calls needs binding, or together they might exceed max_allowed_packet.
[[nodiscard]] bool fit_one_message(std::span<const Call> calls);

// A statement whose placeholders are plain question marks, as MySQL requires.
struct PositionalStatement {
    std::string text;
    std::vector<std::size_t> order; // for each placeholder, the index of its value
};

// Rewrites ?1 and $1 to plain question marks. A statement without numbers is left for the server
// to scan. Throws `database` unless exactly the numbers 1 to `values` occur.
[[nodiscard]] PositionalStatement to_positional(
    std::string_view statement, std::size_t values, bool backslash_escapes);

// Removes the next token from `rest` and returns it: a word, a quoted string or name, or a single
// character. Skips white space and comments. Empty at the end.
[[nodiscard]] std::string_view take_token(std::string_view& rest);

// Compares a token with a lower-case keyword, ignoring case.
[[nodiscard]] bool is_keyword(std::string_view token, std::string_view keyword);

// Throws `database` for infinity and NaN, which neither server supports.
void check_finite(double value);

// Decodes the text form of a field that is not NULL.
[[nodiscard]] Value read_field(const MYSQL_FIELD& field, std::string_view content);

// The result of a statement that returns no rows. A generated id becomes its only value.
[[nodiscard]] Result changed_rows(std::uint64_t affected, std::uint64_t generated_id);

// Reads the current result: its rows, or the affected row count and the first generated id. Empty
// if reading fails.
[[nodiscard]] std::optional<Result> read_result(MYSQL* connection, bool with_names = false);

} // namespace rowq::detail::db

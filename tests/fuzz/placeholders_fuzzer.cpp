// Placeholder scanning: `?1` on MySQL and `{name}` in custom SQL. Scanners accept any text or throw
// a typed error, and never substitute inside a literal, a quoted name or a comment.
#include "core/storage/db/mysql/text_protocol.hpp"
#include "core/storage/sql/claims/custom_sql.hpp"
#include "fuzz.hpp"

#include <rowq/error.hpp>

#include <array>
#include <string>
#include <vector>

namespace rowq::test {

namespace {

using namespace detail::db;
using namespace detail::sql;

constexpr std::array known{NamedParameter{"id", Parameter::id}};
constexpr std::array kinds{Kind::postgres, Kind::sqlite, Kind::mysql};

// Wraps the text in quotes, doubling each character in `special`.
std::string enclosed(std::string_view text, char quote, std::string_view special) {
    std::string result(1, quote);
    for (const char c : text) result.append(special.find(c) == std::string_view::npos ? 1 : 2, c);
    return result + quote;
}

std::string without(std::string_view text, char unwanted) {
    std::string result(text);
    std::erase(result, unwanted);
    return result;
}

void check_positional(const std::string& opaque, bool backslash_escapes) {
    const auto statement = to_positional("?2 " + opaque + " $1", 2, backslash_escapes);
    require(
        statement.text == "? " + opaque + " ?" && statement.order == std::vector<std::size_t>{1, 0},
        "only real placeholders are renumbered");
}

void check_mysql(const std::string& opaque) {
    std::string sql;
    append_statement(sql, "?2 " + opaque + " ?1", {std::int64_t{7}, std::int64_t{8}});
    require(sql == "8 " + opaque + " 7", "only real placeholders get values");
    check_positional(opaque, false);
}

void check_named(Kind kind, const std::string& opaque) {
    const Dialect& dialect = dialect_for(kind);
    const std::string id = dialect.placeholder(1);
    const std::string kept = opaque.starts_with("--") ? "\n" : opaque;
    require(
        custom_statement(dialect, "x " + opaque + " {id}", known).text() == "x " + kept + " " + id,
        "only real named parameters are replaced");
}

template <class Scan>
void allow_error(ErrorCode code, Scan scan) try {
    scan();
} catch (const Error& error) {
    require(error.code() == code, "a bad statement has the documented error code");
}

void scan_arbitrary(std::string_view input) {
    std::string sql = to_prepare(input);
    allow_error(ErrorCode::database, [&] { append_statement(sql, input, {std::string("v")}); });
    for (const bool escapes : {false, true}) {
        allow_error(ErrorCode::database, [&] {
            for (const auto index : to_positional(input, 2, escapes).order)
                require(index < 2, "every placeholder has a value");
        });
    }
    for (const Kind kind : kinds)
        allow_error(ErrorCode::invalid_config, [&] {
            return custom_statement(dialect_for(kind), input, known);
        });
    while (!take_token(input).empty()) continue;
    require(input.empty(), "the tokenizer consumes the whole statement");
}

} // namespace

void fuzz(std::string_view input) {
    scan_arbitrary(input);
    const std::string line = without(input, '\n') + "\n";
    for (const std::string& opaque :
         {enclosed(input, '\'', "'"), enclosed(input, '"', "\""), "-- " + line, "--\t" + line,
          "/* " + without(input, '/') + " */"}) {
        check_mysql(opaque);
        for (const Kind kind : kinds) check_named(kind, opaque);
    }
    check_mysql(enclosed(input, '`', "`"));
    check_mysql("#" + line);
    check_positional(enclosed(input, '\'', "'\\"), true);
    check_named(Kind::postgres, "$tag$" + without(input, '$') + "$tag$");
}

} // namespace rowq::test

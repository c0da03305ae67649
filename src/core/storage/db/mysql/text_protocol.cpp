// Scans MySQL statements, substitutes their parameters and decodes text results.
#include "core/storage/db/mysql/text_protocol.hpp"

#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/errors.hpp"
#include "core/storage/db/mysql_literal.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <iterator>
#include <numeric>
#include <set>
#include <utility>
#include <variant>

namespace rowq::detail::db {

namespace {

// Placeholder suffixes that mark a list parameter, as in "?1...". "..." is a list of values and
// "(...)" a list of pairs; "u" means that quoted digits are unsigned numbers, and "x" that quoted
// UUIDs are bytes.
constexpr std::array<std::string_view, 6> list_marks{"...",    "(...)", "u...",
                                                     "u(...)", "x...",  "x(...)"};

bool is_space_or_control(char c) { return static_cast<unsigned char>(c) <= ' ' || c == '\x7f'; }

bool is_word_character(char c) {
    return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '_' ||
           c == '$' || static_cast<unsigned char>(c) >= 0x80;
}

// The quoted string or name at the start of `rest`, with its quotes.
std::string_view quoted_token(std::string_view rest, bool backslash_escapes) {
    for (std::size_t i = 1; i < rest.size(); ++i) {
        if (backslash_escapes && rest[i] == '\\')
            ++i;
        else if (rest[i] == rest[0] && (++i == rest.size() || rest[i] != rest[0]))
            return rest.substr(0, i);
    }
    return rest;
}

// Returns the quoted name, string literal or comment at the start of `rest`, or an empty view. A
// question mark inside these is not a placeholder.
std::string_view quoted_or_comment(std::string_view rest, bool backslash_escapes = false) {
    const auto until = [&](std::string_view end, std::size_t from) {
        const auto place = rest.find(end, from);
        return rest.substr(0, place == std::string_view::npos ? place : place + end.size());
    };
    switch (rest.front()) {
    case '\'':
    case '"': return quoted_token(rest, backslash_escapes);
    case '`': return quoted_token(rest, false);
    case '#': return until("\n", 1);
    case '-':
        return rest.starts_with("--") && (rest.size() == 2 || is_space_or_control(rest[2]))
                   ? until("\n", 2)
                   : "";
    case '/': return rest.starts_with("/*") ? until("*/", 2) : "";
    default: return "";
    }
}

// Splits a statement, calling `on_text(sql)` and `on_parameter(zero-based index, list suffix)`. A
// question mark without a number refers to the parameter after the previous one.
template <class OnText, class OnParameter>
void scan_placeholders(
    std::string_view statement, OnText on_text, OnParameter on_parameter,
    bool backslash_escapes = false) {
    std::size_t begin = 0;
    std::size_t last = 0;
    for (std::size_t i = 0; i < statement.size(); ++i) {
        if (const auto skipped = quoted_or_comment(statement.substr(i), backslash_escapes);
            !skipped.empty()) {
            i += skipped.size() - 1;
            continue;
        }
        if (statement[i] != '?' && statement[i] != '$') continue;
        std::uint32_t written = 0;
        const char* const end = statement.data() + statement.size();
        const auto digits = std::from_chars(statement.data() + i + 1, end, written);
        // $1 is a placeholder only as a whole word, unlike in a$1, $1a, t.$1 and @$1.
        const char before = i == 0 ? ' ' : statement[i - 1];
        const bool in_name = is_word_character(before) || before == '.' || before == '@' ||
                             (digits.ptr != end && is_word_character(*digits.ptr));
        if (statement[i] == '$' && (written == 0 || in_name)) continue;
        const std::size_t number = written == 0 ? last + 1 : written;
        last = number;
        on_text(statement.substr(begin, i - begin));
        begin = static_cast<std::size_t>(digits.ptr - statement.data());
        std::string_view mark;
        for (const auto each : list_marks) {
            if (statement.substr(begin).starts_with(each)) mark = each;
        }
        begin += mark.size();
        on_parameter(number - 1, mark);
        i = begin - 1;
    }
    on_text(statement.substr(begin));
}

void append_list_string(std::string& text, std::string_view quoted, char conversion) {
    const auto content = quoted.substr(1, quoted.size() - 2);
    if (conversion == 'u')
        text +=
            content.find_first_not_of("0123456789") == std::string_view::npos ? content : quoted;
    else if (const auto bytes = parse_uuid(content))
        append_mysql_bytes(text, as_chars(*bytes));
    else
        text += quoted;
}

void append_list(std::string& text, std::string_view list, std::string_view mark) {
    while ((mark.starts_with('u') || mark.starts_with('x')) && !list.empty()) {
        const auto token = list.substr(0, std::max<std::size_t>(quoted_or_comment(list).size(), 1));
        list.remove_prefix(token.size());
        if (token.size() > 2 && token.front() == '\'' && !text.ends_with('X'))
            append_list_string(text, token, mark.front());
        else
            text += token;
    }
    text += list;
}

struct Append {
    std::string& text;

    void operator()(Null) const { text += "NULL"; }
    void operator()(bool value) const { text += value ? "TRUE" : "FALSE"; }
    void operator()(std::int64_t value) const {
        fmt::format_to(std::back_inserter(text), "{}", value);
    }
    void operator()(double value) const {
        check_finite(value);
        fmt::format_to(std::back_inserter(text), "{:.17e}", value);
    }
    void operator()(const std::string& value) const { append_mysql_text(text, value); }
    void operator()(const Bytes& value) const { append_mysql_bytes(text, as_chars(value)); }
    void operator()(Timestamp value) const {
        const auto written = timestamp_text(value);
        append_mysql_text(text, {written.data(), written.size()});
    }
};

constexpr unsigned binary_charset = 63; // the character set id of binary columns

template <class Number>
Value read_number(std::string_view content) {
    if (const auto number = parse_number<Number>(content)) return *number;
    return std::string(content); // out of range
}

Value read_bits(std::string_view content) {
    std::uint64_t bits = 0;
    for (const char c : content) bits = (bits << 8U) | static_cast<unsigned char>(c);
    return static_cast<std::int64_t>(bits);
}

} // namespace

void check_finite(double value) {
    if (!std::isfinite(value))
        throw Error(ErrorCode::database, "MySQL and MariaDB do not support infinite or NaN values");
}

Value read_field(const MYSQL_FIELD& field, std::string_view content) {
    switch (field.type) {
    case MYSQL_TYPE_TINY:
    case MYSQL_TYPE_SHORT:
    case MYSQL_TYPE_INT24:
    case MYSQL_TYPE_LONG:
    case MYSQL_TYPE_LONGLONG:
    case MYSQL_TYPE_YEAR: return read_number<std::int64_t>(content);
    case MYSQL_TYPE_FLOAT:
    case MYSQL_TYPE_DOUBLE: return read_number<double>(content);
    case MYSQL_TYPE_BIT: return read_bits(content);
    case MYSQL_TYPE_TIMESTAMP:
    case MYSQL_TYPE_DATETIME:
        if (const auto instant = parse_timestamp(content)) return *instant;
        return std::string(content);
    case MYSQL_TYPE_TINY_BLOB:
    case MYSQL_TYPE_MEDIUM_BLOB:
    case MYSQL_TYPE_LONG_BLOB:
    case MYSQL_TYPE_BLOB:
    case MYSQL_TYPE_VAR_STRING:
    case MYSQL_TYPE_STRING:
        if (field.charsetnr == binary_charset) return copy_bytes(content);
        return std::string(content);
    default: return std::string(content); // DECIMAL (kept exact), JSON, DATE, TIME
    }
}

void append_statement(std::string& text, std::string_view statement, const Parameters& parameters) {
    std::size_t expected = 0;
    scan_placeholders(
        statement, [&](std::string_view part) { text += part; },
        [&](std::size_t number, std::string_view mark) {
            expected = std::max(expected, number + 1);
            if (number >= parameters.size()) check_parameter_count(expected, parameters.size());
            const Value& value = parameters.at(number);
            if (!text.empty() && is_word_character(text.back())) text += ' ';
            if (!mark.empty() && !std::holds_alternative<Null>(value))
                append_list(text, std::get<std::string>(value), mark);
            else
                std::visit(Append{text}, value);
        });
    check_parameter_count(expected, parameters.size());
}

std::string to_prepare(std::string_view statement) {
    std::string text;
    scan_placeholders(
        statement, [&](std::string_view part) { text += part; },
        [&](std::size_t, std::string_view mark) { text += mark.ends_with(')') ? "(?, ?)" : "?"; });
    return text;
}

bool needs_binding(const Call& call) {
    constexpr std::size_t max_inline_bytes = 400'000;
    if (call.from_user) return !call.parameters.empty();
    if (std::ranges::all_of(
            call.parameters, [](const Value& value) { return size_of(value) <= max_inline_bytes; }))
        return false;
    bool has_list = false;
    scan_placeholders(
        call.query->text(), [](std::string_view) {},
        [&](std::size_t, std::string_view mark) { has_list |= !mark.empty(); });
    return !has_list;
}

bool fit_one_message(std::span<const Call> calls) {
    constexpr std::size_t max_bytes = 1'500'000; // escaping can double it
    std::size_t bytes = 0;
    for (const Call& call : calls) {
        if (needs_binding(call)) return false;
        for (const auto& value : call.parameters) bytes += size_of(value);
    }
    return calls.size() == 1 || bytes <= max_bytes;
}

PositionalStatement to_positional(
    std::string_view statement, std::size_t values, bool backslash_escapes) {
    PositionalStatement positional;
    scan_placeholders(
        statement, [&](std::string_view part) { positional.text += part; },
        [&](std::size_t number, std::string_view mark) {
            positional.text.append("?").append(mark);
            positional.order.push_back(number);
        },
        backslash_escapes);
    if (positional.text == statement) {
        positional.order.resize(values);
        std::iota(positional.order.begin(), positional.order.end(), std::size_t{0});
    } else {
        check_parameter_count(std::ranges::max(positional.order) + 1, values);
        const std::set<std::size_t> used(positional.order.begin(), positional.order.end());
        check_parameter_count(used.size(), values);
    }
    return positional;
}

std::string_view take_token(std::string_view& rest) {
    while (!rest.empty()) {
        const char first = rest.front();
        std::size_t length = quoted_or_comment(rest).size();
        // The server executes the content of /*! */ and /*M! */, so these count as tokens.
        const bool comment = length > 0 && (first == '#' || first == '-' || first == '/') &&
                             !rest.starts_with("/*!") && !rest.starts_with("/*M!");
        if (length == 0)
            length = static_cast<std::size_t>(
                std::ranges::find_if_not(rest, is_word_character) - rest.begin());
        const auto token = rest.substr(0, std::max<std::size_t>(length, 1));
        rest.remove_prefix(token.size());
        if (!comment && !is_space_or_control(first)) return token;
    }
    return {};
}

bool is_keyword(std::string_view token, std::string_view keyword) {
    return std::ranges::equal(token, keyword, [](char c, char lower) {
        return (c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c) == lower;
    });
}

Result changed_rows(std::uint64_t affected, std::uint64_t generated_id) {
    Result result;
    result.affected = static_cast<std::int64_t>(affected);
    if (generated_id != 0) {
        result.columns = 1;
        if (std::in_range<std::int64_t>(generated_id))
            result.values.emplace_back(static_cast<std::int64_t>(generated_id));
        else
            result.values.emplace_back(std::to_string(generated_id)); // as read_field() does
    }
    return result;
}

std::optional<Result> read_result(MYSQL* connection, bool with_names) {
    Result result;
    const MysqlRows rows(mysql_store_result(connection));
    if (!rows) {
        if (mysql_errno(connection) != 0) return std::nullopt;
        return changed_rows(mysql_affected_rows(connection), mysql_insert_id(connection));
    }
    result.columns = mysql_num_fields(rows.get());
    result.affected = static_cast<std::int64_t>(mysql_num_rows(rows.get()));
    result.values.reserve(result.columns * static_cast<std::size_t>(result.affected));
    const MYSQL_FIELD* const fields = mysql_fetch_fields(rows.get());
    for (std::size_t i = 0; with_names && i < result.columns; ++i)
        result.column_names.emplace_back(fields[i].name);
    while (const MYSQL_ROW row = mysql_fetch_row(rows.get())) {
        const unsigned long* const lengths = mysql_fetch_lengths(rows.get());
        for (std::size_t i = 0; i < result.columns; ++i) {
            if (row[i] == nullptr)
                result.values.emplace_back();
            else
                result.values.push_back(read_field(fields[i], {row[i], lengths[i]}));
        }
    }
    return result;
}

} // namespace rowq::detail::db

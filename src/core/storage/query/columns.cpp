// Converts column values to the C++ types that handlers take; see <rowq/detail/columns.hpp>.
#include "core/foundation/base/value_conversions.hpp"

#include <rowq/detail/columns.hpp>
#include <rowq/detail/tx_state.hpp>
#include <rowq/error.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace rowq::detail {

namespace {

template <class T>
T required(std::optional<T> read, const Value& value, const char* what) {
    if (read) return std::move(*read);
    if (std::holds_alternative<Null>(value))
        throw Undecodable(
            std::string("the column is NULL, but the C++ type needs ") + what +
            ": read it as a std::optional");
    throw Undecodable(std::string("the column's content cannot be read as ") + what);
}

} // namespace

std::string_view payload_bytes(const Value& payload) {
    if (const auto* text = std::get_if<std::string>(&payload)) return *text;
    if (const auto* bytes = std::get_if<Bytes>(&payload))
        return {reinterpret_cast<const char*>(bytes->data()), bytes->size()};
    if (std::holds_alternative<Null>(payload))
        throw Undecodable("the payload is NULL: take it as a std::optional");
    throw Undecodable("the payload is neither text nor bytes");
}

std::int64_t read_integer(const Value& value) {
    return required(as_integer(value), value, "an integer");
}
std::uint64_t read_unsigned(const Value& value) {
    if (const auto number = as_integer(value); number && *number >= 0)
        return static_cast<std::uint64_t>(*number);
    std::uint64_t number = 0;
    const auto* text = std::get_if<std::string>(&value); // values from 2^63 arrive as text
    const char* const end = text == nullptr ? nullptr : text->data() + text->size();
    const bool whole =
        text != nullptr && !text->empty() &&
        std::from_chars(text->data(), end, number) == std::from_chars_result{end, std::errc{}};
    return required(whole ? std::optional(number) : std::nullopt, value, "a non-negative integer");
}
double read_double(const Value& value) { return required(as_double(value), value, "a number"); }
bool read_bool(const Value& value) { return required(as_bool(value), value, "a bool"); }
std::string read_text(Value& value) {
    if (auto* text = std::get_if<std::string>(&value)) return std::move(*text);
    return required(as_text(value), value, "text");
}
Timestamp read_timestamp(const Value& value) {
    return required(as_timestamp(value), value, "a timestamp");
}

Bytes read_bytes(Value& value) {
    if (auto* bytes = std::get_if<Bytes>(&value)) return std::move(*bytes);
    const std::string text = read_text(value);
    const auto* first = reinterpret_cast<const std::byte*>(text.data());
    return {first, first + text.size()};
}

std::size_t StatementResult::column_index(std::string_view name) const {
    const bool exact = std::ranges::find(column_names, name) != column_names.end();
    const auto fold = [&](char c) { return !exact && c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
    const auto matches = [&](std::string_view column) {
        return std::ranges::equal(column, name, {}, fold, fold);
    };
    const auto count = std::ranges::count_if(column_names, matches);
    const auto first = std::ranges::find_if(column_names, matches);
    if (count == 1) return static_cast<std::size_t>(first - column_names.begin());
    throw Error(
        ErrorCode::schema,
        fmt::format(
            "{} column \"{}\": the result has the columns \"{}\"; name the column with AS or read "
            "it by index",
            count == 0 ? "unknown" : "ambiguous", name, fmt::join(column_names, "\", \"")));
}

} // namespace rowq::detail

// Driver-independent conversions of column values.
#pragma once

#include <rowq/internal/text.hpp>
#include <rowq/value.hpp>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::detail {

// A UTC timestamp such as "2026-11-30 15:04:05.123456". The fixed width makes text order match time
// order.
using TimestampText = std::array<char, 26>;
[[nodiscard]] TimestampText timestamp_text(Timestamp instant);

// Returns empty unless the whole text is a number that the type can hold.
template <class Number>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text) {
    Number number{};
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number);
    if (error != std::errc{} || stop != end) return std::nullopt;
    return number;
}

[[nodiscard]] inline std::string_view as_chars(const Bytes& bytes) noexcept {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}
[[nodiscard]] inline Bytes copy_bytes(std::string_view content) {
    const auto* const first = reinterpret_cast<const std::byte*>(content.data());
    return {first, first + content.size()};
}

// The approximate memory use of a value, in bytes.
[[nodiscard]] inline std::size_t size_of(const Value& value) noexcept {
    if (const auto* text = std::get_if<std::string>(&value)) return sizeof value + text->size();
    if (const auto* bytes = std::get_if<Bytes>(&value)) return sizeof value + bytes->size();
    return sizeof value;
}

// The as_*() functions return empty if the value is NULL or cannot be converted without loss.
[[nodiscard]] std::optional<Timestamp> as_timestamp(const Value& value);
[[nodiscard]] std::optional<std::int64_t> as_integer(const Value& value);
[[nodiscard]] std::optional<bool> as_bool(const Value& value); // booleans, and the integers 0 and 1
[[nodiscard]] std::optional<double> as_double(const Value& value);

// The end of the year 9999. No calculation with times or durations up to this overflows.
inline constexpr std::int64_t max_stored_milliseconds = 253'402'300'799'000;

// Reads a time that a control table stores as a count of `Unit` since 1970. Any value can be stored
// there, so this clamps to the years 1970 to 9999, and takes what is not an integer as 1970.
template <class Unit>
[[nodiscard]] Timestamp clamped_time(const Value& value) {
    constexpr Unit max = std::chrono::milliseconds(max_stored_milliseconds);
    return Timestamp(std::clamp(Unit(as_integer(value).value_or(0)), Unit(0), max));
}

// A valid job id is an integer or UTF-8 text without NUL bytes. Environment variables and some JSON
// parsers would truncate an id at a NUL.
[[nodiscard]] std::optional<Id> as_id(const Value& value);
[[nodiscard]] bool is_text_id(std::string_view text);

// The number of bytes to insert, delete, replace or swap with a neighbour (optimal string alignment).
[[nodiscard]] std::size_t edit_distance(std::string_view from, std::string_view to);

} // namespace rowq::detail

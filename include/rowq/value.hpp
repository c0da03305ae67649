// Types for column values and job ids.
#pragma once

#include <rowq/detail/api.hpp>

#include <chrono>
#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <iosfwd>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

namespace rowq {

/// A UTC time in microseconds, the highest precision that all supported databases store.
using Timestamp = std::chrono::sys_time<std::chrono::microseconds>;

/// Uninterpreted bytes, as in a `bytea` or `blob` column.
using Bytes = std::vector<std::byte>;

/// The SQL NULL.
using Null = std::monostate;

/// A column value. Text, JSON, UUID and `numeric` columns are read as std::string.
using Value = std::variant<Null, bool, std::int64_t, double, std::string, Bytes, Timestamp>;

class Id;
class Outcome;

namespace detail {
template <class T>
concept Printable = std::is_same_v<T, Id> || std::is_same_v<T, Outcome> ||
    (std::is_enum_v<T>&& requires(T value) {
        { to_string(value) } -> std::same_as<std::string_view>;
    });
} // namespace detail

/// A job's id: an integer for integer columns, and text for text and UUID columns.
///
/// Ids can be compared, hashed, written to a std::ostream and formatted with {fmt} 10 or later. An
/// integer never equals a text, and sorts before it.
class Id {
public:
    /// Creates the integer id 0.
    Id() noexcept = default;
    /// Creates an integer id. One of 2^63 or more becomes decimal text, as it does when rowq reads it.
    template <std::integral Integer>
    requires(sizeof(Integer) > 1) Id(Integer integer) { // NOLINT(google-explicit-constructor)
        if (std::in_range<std::int64_t>(integer))
            value_ = static_cast<std::int64_t>(integer);
        else
            value_ = std::to_string(integer);
    }
    /// Creates a text id.
    template <std::convertible_to<std::string_view> Text>
    requires(!std::is_null_pointer_v<Text>) Id(Text text) // NOLINT(google-explicit-constructor)
        : value_(std::string(std::move(text))) {}

    /// Whether the id is an integer.
    [[nodiscard]] bool is_integer() const noexcept { return value_.index() == 0; }
    /// Returns the integer. @throws Error `invalid_config` if the id is text.
    [[nodiscard]] std::int64_t integer() const {
        if (!is_integer()) reject_as_integer();
        return std::get<std::int64_t>(value_);
    }
    /// Returns the id as the value of a column: a std::int64_t or a std::string.
    [[nodiscard]] ROWQ_API Value to_value() const;

    /// Compares two ids.
    friend bool operator==(const Id&, const Id&) = default;
    // NOLINTBEGIN(modernize-use-nullptr): clang-tidy 14 misreads the implicit comparison with 0
    /// Orders two ids.
    friend std::strong_ordering operator<=>(const Id&, const Id&) = default;
    // NOLINTEND(modernize-use-nullptr)

private:
    friend struct std::hash<Id>;
    [[noreturn]] ROWQ_API void reject_as_integer() const;

    std::variant<std::int64_t, std::string> value_;
};

/// Formats an integer id in decimal. Returns a text id unchanged.
[[nodiscard]] ROWQ_API std::string to_string(const Id& id);

/// Writes what to_string() returns. Id, Outcome and most enumerations of rowq have that function.
template <class Traits, detail::Printable T>
std::basic_ostream<char, Traits>& operator<<(
    std::basic_ostream<char, Traits>& out, const T& value) {
    return out << to_string(value);
}
/// Lets {fmt} 10 and later, and so spdlog, format the same types.
template <detail::Printable T>
[[nodiscard]] auto format_as(const T& value) {
    return to_string(value);
}

} // namespace rowq

/// @cond
template <>
struct std::hash<rowq::Id> {
    [[nodiscard]] std::size_t operator()(const rowq::Id& id) const noexcept {
        return std::hash<decltype(id.value_)>()(id.value_);
    }
};
/// @endcond

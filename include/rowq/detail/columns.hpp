// Converts between column values and the members of a row struct.
#pragma once

#include <rowq/column_codec.hpp>
#include <rowq/delivery.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/value.hpp>

#include <cmath>
#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace rowq::detail {

// The payload's bytes, whatever the column's type; throws Undecodable for NULL and for numbers.
[[nodiscard]] ROWQ_API std::string_view payload_bytes(const Value& payload);

// These readers throw Undecodable for NULL or a lossy conversion. Text and bytes are moved out of
// `value` when possible.
[[nodiscard]] ROWQ_API std::int64_t read_integer(const Value& value);
[[nodiscard]] ROWQ_API std::uint64_t read_unsigned(const Value& value); // also 2^63 and above
[[nodiscard]] ROWQ_API double read_double(const Value& value);
[[nodiscard]] ROWQ_API bool read_bool(const Value& value);
[[nodiscard]] ROWQ_API std::string read_text(Value& value);
[[nodiscard]] ROWQ_API Bytes read_bytes(Value& value);
[[nodiscard]] ROWQ_API Timestamp read_timestamp(const Value& value);

template <class T>
struct IsOptional : std::false_type {};
template <class T>
struct IsOptional<std::optional<T>> : std::true_type {};

template <class T>
inline constexpr bool is_value_type = std::is_same_v<T, std::string> || std::is_same_v<T, Bytes> ||
                                      std::is_same_v<T, Timestamp> || std::is_same_v<T, Value>;

// Whether `number` fits in T. Unlike std::in_range, this also accepts character types.
template <std::integral T, std::integral Wide>
[[nodiscard]] constexpr bool fits_in(Wide number) noexcept {
    using Limits = std::numeric_limits<T>;
    if (number < 0)
        return std::is_signed_v<T> &&
               static_cast<std::int64_t>(number) >= static_cast<std::int64_t>(Limits::min());
    return static_cast<std::uint64_t>(number) <= static_cast<std::uint64_t>(Limits::max());
}

template <class T>
concept HasColumnCodec = requires(const T& member) {
    ColumnCodec<T>::encode(member);
};

// The type that ColumnCodec<T>::encode() returns, with std::string_view replaced by std::string.
template <class T>
using StoredAs = std::conditional_t<
    std::is_same_v<
        std::remove_cvref_t<decltype(ColumnCodec<T>::encode(std::declval<const T&>()))>,
        std::string_view>,
    std::string, std::remove_cvref_t<decltype(ColumnCodec<T>::encode(std::declval<const T&>()))>>;

template <class T>
[[nodiscard]] T read_column(Value& value) {
    static_assert(
        !std::is_same_v<T, std::string_view>,
        "a std::string_view of a column would dangle: use std::string");
    if constexpr (IsOptional<T>::value) {
        if (std::holds_alternative<Null>(value)) return std::nullopt;
        return read_column<typename T::value_type>(value);
    } else if constexpr (std::is_same_v<T, Value>) {
        return std::move(value);
    } else if constexpr (std::is_same_v<T, bool>) {
        return read_bool(value);
    } else if constexpr (std::is_same_v<T, std::uint64_t>) {
        return read_unsigned(value);
    } else if constexpr (std::integral<T>) {
        const std::int64_t wide = read_integer(value);
        if (!fits_in<T>(wide))
            throw Undecodable("a column's number does not fit the C++ type it is read as");
        return static_cast<T>(wide);
    } else if constexpr (std::floating_point<T>) {
        const double wide = read_double(value);
        if (std::isfinite(wide) &&
            std::abs(wide) > static_cast<double>(std::numeric_limits<T>::max()))
            throw Undecodable("a column's number does not fit the C++ type it is read as");
        return static_cast<T>(wide);
    } else if constexpr (std::is_same_v<T, Bytes>) {
        return read_bytes(value);
    } else if constexpr (std::is_same_v<T, Timestamp>) {
        return read_timestamp(value);
    } else if constexpr (std::is_same_v<T, std::string>) {
        return read_text(value);
    } else if constexpr (HasColumnCodec<T>) {
        auto stored = read_column<StoredAs<T>>(value);
        return decoded([&]() -> T { return ColumnCodec<T>::decode(std::move(stored)); });
    } else {
        static_assert(
            sizeof(T) == 0,
            "a row member must be bool, an integer, a floating point number, std::string, rowq::Bytes, rowq::Timestamp, a type with a rowq::ColumnCodec, or std::optional of these; for a struct, <rowq/json.hpp> needs a JSON conversion such as NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE");
    }
}

template <class T>
[[nodiscard]] Value write_column(const T& member) {
    if constexpr (IsOptional<T>::value) {
        return member ? write_column(*member) : Value{Null{}};
    } else if constexpr (std::is_same_v<T, bool>) {
        return member;
    } else if constexpr (std::integral<T>) {
        if (!fits_in<std::int64_t>(member))
            throw std::out_of_range("rowq cannot write an integer outside the signed 64-bit range");
        return static_cast<std::int64_t>(member);
    } else if constexpr (std::floating_point<T>) {
        return static_cast<double>(member);
    } else if constexpr (is_value_type<T>) {
        return Value{member};
    } else {
        static_assert(HasColumnCodec<T>, "a column cannot hold this type: see rowq::ColumnCodec");
        if constexpr (HasColumnCodec<T>)
            return write_column(StoredAs<T>(ColumnCodec<T>::encode(member)));
    }
}

// Converts a C++ value to a statement parameter.
template <class T>
[[nodiscard]] Value parameter(const T& value) {
    if constexpr (std::is_null_pointer_v<T> || std::is_same_v<T, std::nullopt_t>)
        return Null{};
    else if constexpr (IsOptional<T>::value)
        return value ? parameter(*value) : Value{};
    else if constexpr (std::is_same_v<T, const char*> || std::is_same_v<T, char*>)
        return value != nullptr ? Value{std::string(value)} : Value{};
    else if constexpr (std::is_convertible_v<const T&, std::string_view>)
        return std::string(std::string_view(value));
    else if constexpr (std::is_same_v<T, Id>)
        return value.to_value();
    else
        return write_column(value);
}
template <class... T>
[[nodiscard]] std::vector<Value> parameters(const T&... values) {
    std::vector<Value> all;
    all.reserve(sizeof...(T));
    (all.push_back(parameter(values)), ...);
    return all;
}

// Moves `value` into a one-element vector. An initializer list would copy it.
[[nodiscard]] inline std::vector<Value> single_value(Value value) {
    std::vector<Value> values;
    values.push_back(std::move(value));
    return values;
}

template <class Row, class... Members>
[[nodiscard]] Row read_row(const std::tuple<Members...>& members, std::vector<Value>& values) {
    if (values.size() < sizeof...(Members))
        throw Undecodable("the custom fetch query returned no row for this job");
    Row row{};
    [&]<std::size_t... I>(std::index_sequence<I...>) {
        ((row.*std::get<I>(members) =
              read_column<std::remove_cvref_t<decltype(row.*std::get<I>(members))>>(values.at(I))),
         ...);
    }
    (std::index_sequence_for<Members...>{});
    return row;
}

template <class Row, class... Members>
[[nodiscard]] std::vector<Value> write_row(const std::tuple<Members...>& members, const Row& row) {
    std::vector<Value> values;
    values.reserve(sizeof...(Members));
    std::apply(
        [&](auto... member) { (values.push_back(write_column(row.*member)), ...); }, members);
    return values;
}

} // namespace rowq::detail

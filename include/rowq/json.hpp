// Codecs for every type that nlohmann-json can convert. Other public headers reach that library
// only through this one.
#pragma once

#include <rowq/codec.hpp>
#include <rowq/column_codec.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/detail/columns.hpp>
#include <rowq/detail/json_losses.hpp>

#include <nlohmann/json.hpp>

#include <cmath>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>

/// @cond
/// Converts a job's id to and from a JSON number or string, so that a step can return ids.
template <>
struct nlohmann::adl_serializer<rowq::Id> {
    /// Writes a number or a string.
    template <class Json>
    static void to_json(Json& value, const rowq::Id& id) {
        value = id.is_integer() ? Json(id.integer()) : Json(to_string(id));
    }
    /// Throws nlohmann::json::exception for any other type.
    template <class Json>
    static void from_json(const Json& value, rowq::Id& id) {
        id = value.is_string() ? rowq::Id(value.template get<std::string>())
                               : rowq::Id(value.template get<std::int64_t>());
    }
};
/// @endcond

namespace rowq {

namespace detail {
template <class T>
inline constexpr bool has_json_header<T, void> = true;
template <>
inline constexpr bool is_untyped_payload<nlohmann::json> = true;

// Throws std::range_error if arrays and objects are nested more than 512 deep. nlohmann-json
// copies, compares and prints values by recursion, so a deeper value could overflow the stack.
ROWQ_API void check_json_depth(std::string_view text);

template <class T>
concept HasJsonConversion = requires(const nlohmann::json& json, const T& value) {
    nlohmann::json(value);
    json.get<T>();
};

// nlohmann-json declares a conversion to a span of bytes, but cannot compile it.
template <class T>
concept JsonConvertible = std::is_same_v<T, nlohmann::json> ||
    (HasJsonConversion<T> && !std::is_same_v<T, std::span<std::byte>>);

// Returns whether `json` is a whole number that fits in T. A value such as 5.0 counts as whole.
template <class T>
[[nodiscard]] bool is_integer_in_range(const nlohmann::json& json) {
    if (json.is_number_unsigned()) return fits_in<T>(json.get<std::uint64_t>());
    if (json.is_number_integer()) return fits_in<T>(json.get<std::int64_t>());
    if (!json.is_number_float()) return false;
    const auto number = json.get<double>();
    constexpr double limit = 9223372036854775808.0; // 2^63, just above the std::int64_t range
    return number >= -limit && number < limit && std::trunc(number) == number &&
           fits_in<T>(static_cast<std::int64_t>(number));
}
} // namespace detail

/// Encodes payloads as JSON text.
///
/// decode() throws nlohmann::json::exception for invalid JSON or a type mismatch. It throws
/// std::range_error, and names the member, if a number is fractional or out of range for its integer,
/// or if an unknown member differs from a missing one only in case or underscores. It finds both by
/// converting the value back to JSON. It also throws std::range_error if arrays and objects are nested
/// more than 512 deep.
template <detail::JsonConvertible T>
struct DefaultCodec<T> {
    /// Parses a payload as JSON, and converts it to T.
    [[nodiscard]] T decode(std::string_view text) const {
        detail::check_json_depth(text);
        const auto json = nlohmann::json::parse(text);
        if constexpr (std::integral<T> && !std::is_same_v<T, bool>) {
            // nlohmann-json would silently truncate fractions and out-of-range values.
            if (!detail::is_integer_in_range<T>(json))
                throw std::range_error(
                    "the payload is not an integer that fits the handler's type");
        }
        auto value = json.template get<T>();
        if constexpr (!std::is_same_v<T, nlohmann::json>) detail::json_losses::check(json, value);
        return value;
    }
    /// Returns compact JSON. Throws nlohmann::json::exception for a string that is not UTF-8.
    [[nodiscard]] std::string encode(const T& value) const { return nlohmann::json(value).dump(); }
};

/// In row mode, stores a struct, container or nlohmann::json member as JSON text.
template <detail::JsonConvertible T>
requires(!std::is_enum_v<T>) struct ColumnCodec<T> {
    /// Returns compact JSON, as DefaultCodec does.
    [[nodiscard]] static std::string encode(const T& value) {
        return DefaultCodec<T>{}.encode(value);
    }
    /// Parses JSON, as DefaultCodec does.
    [[nodiscard]] static T decode(const std::string& text) {
        return DefaultCodec<T>{}.decode(text);
    }
};

} // namespace rowq

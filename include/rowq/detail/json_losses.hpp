// nlohmann-json truncates a number that does not fit its integer, and ignores a misspelt member. A
// handler would then work on another value than was pushed. So the decoded value is converted back to
// JSON, and compared with the payload. Only those two differences count, because a type may have
// defaults, ignore members and normalise values on purpose.
//
// It is all inline, because the program may have another version of nlohmann-json than the library.
#pragma once

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <limits>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>

namespace rowq::detail::json_losses {

using Json = nlohmann::json;

// A signed or unsigned integer of 64 bits. nlohmann-json may take -1 and 2^64 - 1 for equal.
struct Integer {
    std::uint64_t bits = 0;
    bool is_negative = false;

    friend bool operator==(const Integer&, const Integer&) = default;
};

// Returns a number without its fraction, or nothing if that needs more than 64 bits.
[[nodiscard]] inline std::optional<Integer> truncated(const Json& number) {
    const auto of = [](std::int64_t value) {
        return Integer{static_cast<std::uint64_t>(value), value < 0};
    };
    if (number.is_number_unsigned()) return Integer{number.get<std::uint64_t>()};
    if (number.is_number_integer()) return of(number.get<std::int64_t>());
    const auto real = number.get<double>();
    if (real >= 0 && real < 0x1p64) return Integer{static_cast<std::uint64_t>(real)};
    if (real < 0 && real >= -0x1p63) return of(static_cast<std::int64_t>(real));
    return std::nullopt;
}

// Whether a cast to some signed or unsigned integer type turns `given` into `kept`.
[[nodiscard]] inline bool is_cast_of(Integer given, Integer kept) {
    return std::ranges::any_of(std::initializer_list<unsigned>{8, 16, 32, 64}, [&](unsigned width) {
        const auto mask = std::numeric_limits<std::uint64_t>::max() >> (64U - width);
        const auto low = given.bits & mask;
        return kept == Integer{low} || (low > mask / 2 && kept == Integer{low | ~mask, true});
    });
}

// Processors turn a floating-point number that is too large into a limit of a type, or into zero.
[[nodiscard]] inline bool is_overflow_of(double given, Integer kept) {
    constexpr std::uint64_t bit_31 = 1ULL << 31U;
    constexpr std::uint64_t bit_63 = 1ULL << 63U;
    const auto limits = {std::uint64_t{0}, bit_31 - 1, 2 * bit_31 - 1,   ~(bit_31 - 1),
                         bit_63 - 1,       bit_63,     ~std::uint64_t{0}};
    return std::abs(given) >= 0x1p31 && std::ranges::count(limits, kept.bits) > 0;
}

[[nodiscard]] inline bool is_same_number(const Json& given, const Json& kept) {
    return kept.is_number() && given == kept && truncated(given) == truncated(kept);
}

[[nodiscard]] inline bool is_cut_number(const Json& given, const Json& kept) {
    if (!given.is_number() || !kept.is_number_integer() || is_same_number(given, kept))
        return false;
    const auto whole = truncated(given);
    const auto integer = truncated(kept).value_or(Integer());
    return (whole && is_cast_of(*whole, integer)) ||
           (given.is_number_float() && is_overflow_of(given.get<double>(), integer));
}

[[nodiscard]] inline std::string without_case_and_underscores(std::string_view name) {
    std::string plain;
    for (const char c : name) {
        if (c != '_') plain += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    }
    return plain;
}

struct Loss {
    std::string path = {};        // a JSON pointer
    const Json* number = nullptr; // in the payload; null for a misspelt member
    std::string spelling = {};    // the right one, for a misspelt member

    [[nodiscard]] Loss within(const std::string& parent) && {
        path.insert(0, (Json::json_pointer() / parent).to_string());
        return std::move(*this);
    }
};

[[nodiscard]] inline std::optional<Loss> find_loss(const Json& given, const Json& kept);

// A type may accept a second spelling on purpose. The value has then arrived under the first.
[[nodiscard]] inline std::optional<Loss> find_misspelling(
    const std::string& unknown, const Json& given, const Json& kept) {
    const auto plain = without_case_and_underscores(unknown);
    for (auto member = kept.begin(); member != kept.end(); ++member) {
        if (without_case_and_underscores(member.key()) == plain && !given.contains(member.key()) &&
            *member != given.at(unknown))
            return Loss{.spelling = member.key()};
    }
    return std::nullopt;
}

[[nodiscard]] inline std::optional<Loss> find_in_object(const Json& given, const Json& kept) {
    for (auto member = given.begin(); member != given.end(); ++member) {
        const auto counterpart = kept.find(member.key());
        auto loss = counterpart != kept.end() ? find_loss(*member, *counterpart)
                                              : find_misspelling(member.key(), given, kept);
        if (loss) return std::move(*loss).within(member.key());
    }
    return std::nullopt;
}

// A set or a map changes the order of its elements, so that 1 may take the place of 257.
[[nodiscard]] inline bool has_only_moved(const Loss& loss, const Json& elements) {
    if (loss.number == nullptr) return false;
    const Json::json_pointer path(loss.path);
    return std::any_of(elements.begin(), elements.end(), [&](const Json& element) {
        return element.contains(path) && is_same_number(*loss.number, element.at(path));
    });
}

[[nodiscard]] inline std::optional<Loss> find_in_array(const Json& given, const Json& kept) {
    for (std::size_t i = 0; i < std::min(given.size(), kept.size()); ++i) {
        auto loss = find_loss(given[i], kept[i]);
        if (loss && !has_only_moved(*loss, kept)) return std::move(*loss).within(std::to_string(i));
    }
    return std::nullopt;
}

inline std::optional<Loss> find_loss(const Json& given, const Json& kept) {
    if (given.is_object() && kept.is_object()) return find_in_object(given, kept);
    if (given.is_array() && kept.is_array()) return find_in_array(given, kept);
    if (is_cut_number(given, kept)) return Loss{.number = &given};
    return std::nullopt;
}

// Throws std::range_error for the first loss.
inline void refuse(const Json& given, const Json& kept) {
    const auto loss = find_loss(given, kept);
    if (!loss) return;
    const auto place = loss->path.empty() ? "the payload" : '"' + loss->path.substr(1) + '"';
    if (loss->number == nullptr)
        throw std::range_error(
            "the member " + place + " is unknown to the handler's type: spell it \"" +
            loss->spelling + '"');
    throw std::range_error(place + " is not an integer that fits the handler's type");
}

// Throws std::range_error if `decoded` has lost a part of the JSON from which it was converted.
template <class T>
void check(const Json& given, const T& decoded) {
    Json kept;
    try {
        kept = Json(decoded);
    } catch (const std::exception&) {
        return; // a type that is only ever decoded may refuse to be encoded
    }
    refuse(given, kept);
}

} // namespace rowq::detail::json_losses

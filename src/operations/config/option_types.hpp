// The types of options. Each tells front ends what to offer, and turns an OptionValue into the value of
// a member of Config.
#pragma once

#include <rowq/config.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::detail::config::types {

// A value, and the name by which the user knows its option. The methods throw `invalid_config`.
struct Given {
    std::string_view label;
    const OptionValue& value;

    [[noreturn]] void reject(std::string_view expected) const {
        throw Error(ErrorCode::invalid_config, fmt::format("{} must be {}", label, expected));
    }
    [[nodiscard]] bool is(const std::string& word) const { return value == OptionValue(word); }

    template <class T>
    [[nodiscard]] T as(std::string_view expected) const {
        if (const auto* found = std::get_if<T>(&value)) return *found;
        reject(expected);
    }
    [[nodiscard]] int up_to(int max, std::string_view expected = "a whole number") const {
        const auto number = as<std::int64_t>(expected);
        if (number < 1 || number > max) reject(fmt::format("from 1 to {}", max));
        return static_cast<int>(number);
    }
    template <class T>
    [[nodiscard]] T parsed(T (*parse)(std::string_view)) const {
        const auto text = as<std::string>("a string");
        try {
            return parse(text);
        } catch (const Error& error) {
            throw Error(error.code(), fmt::format("{}: {}", label, error.text()));
        }
    }
};

template <class T>
struct Type {
    Option::Type type;
    std::function<T(const Given&)> read;
    std::vector<std::string> words = {};
};

using Duration = std::chrono::milliseconds;
using Weights = std::map<std::string, int>;

inline Type<bool> flag() {
    return {Option::Type::flag, [](const Given& given) { return given.as<bool>("true or false"); }};
}

inline Type<std::string> text() {
    return {
        Option::Type::text, [](const Given& given) { return given.as<std::string>("a string"); }};
}

inline Type<std::vector<std::string>> texts() {
    const auto read = [](const Given& given) {
        return given.as<std::vector<std::string>>("an array of strings");
    };
    return {Option::Type::texts, read};
}

inline Type<std::size_t> count(int max) {
    const auto read = [max](const Given& given) {
        return static_cast<std::size_t>(given.up_to(max));
    };
    return {Option::Type::count, read};
}

inline Type<int> attempts() {
    const auto read = [](const Given& given) {
        if (given.is("unlimited")) return unlimited_attempts;
        return given.up_to(unlimited_attempts, "a whole number or \"unlimited\"");
    };
    return {Option::Type::count, read, {"unlimited"}};
}

inline Type<Duration> duration() {
    return {
        Option::Type::duration, [](const Given& given) { return given.parsed(parse_duration); }};
}

// `harm` completes "0 would ..".
inline Type<Duration> positive_duration(const char* harm) {
    const auto read = [harm](const Given& given) {
        const auto length = given.parsed(parse_duration);
        if (length.count() == 0)
            given.reject(fmt::format("positive or left out, because 0 would {}", harm));
        return length;
    };
    return {Option::Type::duration, read};
}

inline Type<std::optional<Duration>> duration_or_off() {
    const auto read = [](const Given& given) {
        return given.is("off") ? std::nullopt : std::optional(given.parsed(parse_duration));
    };
    return {Option::Type::duration, read, {"off"}};
}

inline Type<BackoffRange> duration_range() {
    const auto read = [](const Given& given) { return given.parsed(parse_backoff); };
    return {Option::Type::duration_range, read};
}

// `names` are in the order of the enumerators.
template <class Enum>
Type<Enum> choice(const std::vector<std::string>& names) {
    const auto read = [names](const Given& given) {
        const auto found = std::ranges::find(names, given.as<std::string>("a string"));
        if (found != names.end()) return static_cast<Enum>(found - names.begin());
        given.reject(
            fmt::format("{} or {}", fmt::join(names.begin(), names.end() - 1, ", "), names.back()));
    };
    return {Option::Type::choice, read, names};
}

inline Type<Ordering> ordering() {
    std::vector<std::string> names;
    for (int i = 0; i <= static_cast<int>(Ordering::queue_relaxed); ++i)
        names.emplace_back(rowq::to_string(static_cast<Ordering>(i)));
    return choice<Ordering>(names);
}

// False yields no value, and true an empty map.
inline Type<std::optional<Weights>> weights() {
    const auto read = [](const Given& given) -> std::optional<Weights> {
        if (given.value == OptionValue(false)) return std::nullopt;
        Weights all;
        if (given.value == OptionValue(true)) return all;
        for (const auto& [key, weight] : given.as<std::map<std::string, std::int64_t>>(
                 "true, false or a table of whole numbers"))
            all[key] = Given{fmt::format("{}: the weight of {}", given.label, key), weight}.up_to(
                max_key_weight);
        return all;
    };
    return {Option::Type::weights, read};
}

} // namespace rowq::detail::config::types

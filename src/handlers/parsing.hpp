// Reads numbers and JSON from the command line and from other untrusted sources.
#pragma once

#include <nlohmann/json.hpp>

#include <charconv>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::handlers {

// Returns empty unless the whole text is a number that the type can hold.
template <class Number>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text) {
    Number number{};
    const char* const end = text.data() + text.size();
    const auto [stop, error] = std::from_chars(text.data(), end, number);
    if (error != std::errc{} || stop != end) return std::nullopt;
    return number;
}

// nlohmann-json would skip a byte order mark and stop at a NUL byte.
[[nodiscard]] inline bool is_valid_json(std::string_view text) {
    return !text.starts_with('\xef') && text.find('\0') == std::string_view::npos &&
           nlohmann::json::accept(text);
}

// Returns a JSON string. Invalid UTF-8 becomes U+FFFD.
[[nodiscard]] inline std::string quote_json(std::string_view text) {
    return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

} // namespace rowq::handlers

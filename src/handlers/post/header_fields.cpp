#include "handlers/post/header_fields.hpp"

#include "handlers/usage_error.hpp"

#include <rowq/version.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::handlers::post {

namespace {

std::string field_name(std::string_view line) {
    std::string name(line.substr(0, line.find(':')));
    for (char& c : name) {
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    }
    return name;
}

bool is_control_byte(char c) { return (c >= '\0' && c < ' ' && c != '\t') || c == '\x7f'; }

void check_given_header(std::string_view line, std::size_t number) {
    constexpr std::string_view token = "abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~";
    constexpr std::array<std::string_view, 8> reserved{
        "idempotency-key", "webhook-id", "webhook-timestamp", "webhook-signature",
        "traceparent",     "tracestate", "content-length",    "transfer-encoding"};
    const auto name = field_name(line);
    if (name.empty() || name.find_first_not_of(token) != std::string::npos ||
        field_value(line, name).value_or("").empty() || std::ranges::any_of(line, is_control_byte))
        throw UsageError(fmt::format(
            "header {} is malformed: write it as \"Name: value\", on one line", number));
    if (name.starts_with("rowq-") || std::ranges::count(reserved, name) > 0)
        throw UsageError(fmt::format("rowq sets the header {} itself: leave it out", name));
}

} // namespace

std::string encode_field_value(std::string_view text) {
    std::string encoded;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const auto byte = static_cast<unsigned char>(text[i]);
        const bool is_inner_space = byte == ' ' && i > 0 && i + 1 < text.size();
        if (is_inner_space || (byte > ' ' && byte <= '~' && byte != '%'))
            encoded += text[i];
        else
            encoded += fmt::format("%{:02X}", byte);
    }
    return encoded;
}

std::optional<std::string_view> field_value(
    std::string_view line, std::string_view lower_case_name) {
    constexpr std::string_view blanks = " \t\r\n";
    if (line.find(':') != lower_case_name.size() || field_name(line) != lower_case_name)
        return std::nullopt;
    line.remove_prefix(lower_case_name.size() + 1);
    line.remove_prefix(std::min(line.find_first_not_of(blanks), line.size()));
    return line.substr(0, line.find_last_not_of(blanks) + 1);
}

std::vector<std::string> common_headers(std::span<const std::string> given) {
    for (std::size_t i = 0; i < given.size(); ++i) check_given_header(given[i], i + 1);
    std::vector<std::string> headers(given.begin(), given.end());
    const auto add_default = [&](std::string line) {
        if (std::ranges::count(given, field_name(line), field_name) == 0)
            headers.push_back(std::move(line));
    };
    add_default("Content-Type: application/json");
    add_default(fmt::format("User-Agent: rowq/{}", version()));
    add_default("Expect:"); // keeps libcurl from waiting for "100 Continue" before a large body
    return headers;
}

} // namespace rowq::handlers::post

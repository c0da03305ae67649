#include "option_values.hpp"

#include "global_options.hpp"
#include "handlers/parsing.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>

namespace rowq::cli {

namespace {

constexpr std::array data_operands{"PAYLOAD", "VALUE", "MESSAGE", "COMMAND"};
constexpr std::array free_texts{"--search", "--error", "--db", "--post"}; // URLs have own checks

[[noreturn]] void reject_option_value(const std::string& problem) {
    throw Error(ErrorCode::invalid_config, problem);
}

// A word, such as "unlimited", is left to the option itself.
std::string as_decimal_integer(const std::string& given, bool is_unsigned) {
    if (given.front() >= 'a' && given.front() <= 'z' && given != "true") return given;
    const auto number = handlers::parse_number<std::int64_t>(
        std::string_view(given).substr(given.starts_with('+') ? 1 : 0));
    if (!number)
        reject_option_value(
            fmt::format("\"{}\" is not a whole decimal number that fits in 64 bits", given));
    if (is_unsigned && *number < 0) reject_option_value("the number must not be negative");
    return std::to_string(*number);
}

// A value that a script has read from a Windows file looks right in every message, and would name something else.
void check_invisible_ends(const std::string& given) {
    if (given.ends_with('\r'))
        reject_option_value(
            "the value ends with a carriage return, as lines from Windows do: remove it");
    if (given.starts_with("\xEF\xBB\xBF"))
        reject_option_value("the value begins with a byte order mark: remove it");
}

// Returns the value in a form that CLI11 reads as it was meant.
std::string checked_option_value(const std::string& type, const std::string& given) {
    if (given.empty()) reject_option_value("the value is empty");
    const bool has_unit = given.find_first_not_of("+-0123456789") != std::string::npos;
    if (type == bytes_type && has_unit) return std::to_string(parse_size(given));
    if (type == bytes_type || type == "UINT") return as_decimal_integer(given, true);
    if (type == "INT") return as_decimal_integer(given, false);
    if (type == "FLOAT" && !std::isfinite(handlers::parse_number<double>(given).value_or(NAN)))
        reject_option_value(fmt::format("\"{}\" is not a decimal number", given));
    return given;
}

} // namespace

void check_option_values(CLI::App& command, const Refuse& refuse) {
    for (auto* option : command.get_options()) {
        const auto name = option->get_name();
        const bool is_flag = option->get_expected_max() == 0;
        if (is_flag || std::ranges::count(data_operands, name) > 0) continue;
        const auto described = option->get_type_name(); // such as "INT:POSITIVE"
        const auto type = described.substr(0, described.find(':'));
        option->transform([name, type, refuse](std::string given) {
            try {
                if (std::ranges::count(free_texts, name) == 0) check_invisible_ends(given);
                given = checked_option_value(type, given);
            } catch (const Error& error) {
                refuse(fmt::format("{}: {}", name, error.text()));
            }
            return given;
        });
    }
}

} // namespace rowq::cli

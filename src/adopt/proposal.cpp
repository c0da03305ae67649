#include "adopt/proposal.hpp"

#include <rowq/config.hpp>
#include <rowq/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <sstream>

namespace rowq::detail::adopt {

namespace {

using SettingValue = nlohmann::ordered_json;

// A JSON string, number or boolean is also valid in TOML and C++.
std::string scalar(const SettingValue& value) {
    return value.dump(-1, ' ', false, SettingValue::error_handler_t::replace);
}

// Wraps `text` into lines that start with `prefix`.
std::string comment_lines(std::string_view prefix, const std::string& text) {
    constexpr std::size_t line_width = 100;
    std::istringstream words(on_one_line(text));
    std::string lines;
    std::size_t length = line_width;
    for (std::string word; words >> word; length += word.size() + 1) {
        if (length + word.size() >= line_width) {
            lines.append("\n").append(prefix);
            length = prefix.size();
        }
        lines.append(" ").append(word);
    }
    return lines;
}

std::string introduction(const Proposal& proposal, std::string_view prefix) {
    const auto kind = proposal.framework.empty() ? "" : ", a " + proposal.framework + " table";
    return comment_lines(
               prefix, fmt::format(
                           "A description of {}{}. Check every GUESS before you start a worker.",
                           proposal.table, kind))
        .substr(1);
}

std::string explanation(const Setting& setting, std::string_view prefix) {
    return comment_lines(prefix, setting.comment) +
           (setting.guess.empty() ? "" : comment_lines(prefix, "GUESS: " + setting.guess));
}

std::string advice(const Proposal& proposal, std::string_view prefix) {
    std::string text;
    for (const auto& note : proposal.notes) text.append("\n").append(comment_lines(prefix, note));
    text.append("\n").append(comment_lines(
        prefix, proposal.indexes.empty() ? "The existing indexes are sufficient."
                                         : "To keep claims fast as the table grows, run:"));
    for (const auto& index : proposal.indexes)
        text += fmt::format("\n{} {};", prefix, on_one_line(index));
    return text;
}

std::string toml_value(const SettingValue& value) {
    if (value.is_primitive()) return scalar(value);
    std::vector<std::string> parts;
    for (const auto& item : value.items())
        parts.push_back((value.is_object() ? item.key() + " = " : "") + scalar(item.value()));
    return value.is_object() ? fmt::format("{{ {} }}", fmt::join(parts, ", "))
                             : fmt::format("[{}]", fmt::join(parts, ", "));
}

std::string cpp_arguments(const Setting& setting) {
    const auto options =
        setting.value.is_object() ? setting.value : SettingValue{{"column", setting.value}};
    std::string column = scalar(options.at("column"));
    if (options.contains("format")) {
        const std::string format = options.at("format");
        if (setting.key == "id") return fmt::format("{}, rowq::{}", column, format);
        column = fmt::format("rowq::{}({})", format, column);
    }
    if (options.contains("from")) return column + ", rowq::from_zero";
    if (options.contains("lease"))
        return fmt::format(
            "{}, std::chrono::seconds({})", column,
            parse_duration(options.at("lease").get<std::string>()) / std::chrono::seconds(1));
    if (setting.key != "status") return setting.generated ? column + ", rowq::generated" : column;
    std::vector<std::string> values;
    for (const auto& item : options.items()) {
        if (item.key() != "column")
            values.push_back(fmt::format(".{} = {}", item.key(), scalar(item.value())));
    }
    return fmt::format("{}, {{{}}}", column, fmt::join(values, ", "));
}

} // namespace

std::string format_toml(const Proposal& proposal) {
    std::string text =
        introduction(proposal, "#") + "\n[[table]]\nname = " + scalar(proposal.table);
    for (const auto& setting : proposal.settings)
        text += fmt::format(
            "{}\n{} = {}", explanation(setting, "#"), setting.key, toml_value(setting.value));
    return text + advice(proposal, "#");
}

std::string format_cpp(const Proposal& proposal) {
    std::string text = introduction(proposal, "//") + "\nconstexpr auto jobs = rowq::table(" +
                       scalar(proposal.table) + ")";
    for (const auto& setting : proposal.settings) {
        text += explanation(setting, "    //");
        if (setting.key == "order") {
            std::string order = setting.value;
            std::ranges::replace(order, '-', '_');
            text += fmt::format("\n    .order(rowq::Ordering::{})", order);
        } else if (setting.key == "header_columns") {
            for (const auto& column : setting.value)
                text += fmt::format("\n    .header_column({})", scalar(column));
        } else {
            text += fmt::format("\n    .{}({})", setting.key, cpp_arguments(setting));
        }
    }
    return text + ";" + advice(proposal, "//");
}

} // namespace rowq::detail::adopt

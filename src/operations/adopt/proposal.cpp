#include "operations/adopt/proposal.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <sstream>

namespace rowq::detail::adopt {

namespace {

// A JSON string, number or boolean is also valid in TOML and C++.
std::string scalar(const SettingValue& value) {
    return value.is_null() ? "?"
                           : value.dump(-1, ' ', false, SettingValue::error_handler_t::replace);
}

std::string toml_value(const SettingValue& value) {
    if (value.is_primitive()) return scalar(value);
    std::vector<std::string> parts;
    for (const auto& item : value.items())
        parts.push_back((value.is_object() ? item.key() + " = " : "") + toml_value(item.value()));
    return value.is_object() ? fmt::format("{{ {} }}", fmt::join(parts, ", "))
                             : fmt::format("[{}]", fmt::join(parts, ", "));
}

std::string toml_question(const Question& question) {
    const bool bare = std::ranges::all_of(question.subject, [](unsigned char c) {
        return c < 128 && (std::isalnum(c) != 0 || c == '_');
    });
    return fmt::format(
        "question.{} = {}", bare ? question.subject : scalar(question.subject),
        scalar(question.text));
}

std::string cpp_status_values(const SettingValue& options) {
    std::vector<std::string> values;
    for (const auto& item : options.items()) {
        std::string value = toml_value(item.value());
        if (item.value().is_array()) value = "{" + value.substr(1, value.size() - 2) + "}";
        if (item.key() != "column") values.push_back(fmt::format(".{} = {}", item.key(), value));
    }
    return fmt::format("{{{}}}", fmt::join(values, ", "));
}

std::string cpp_arguments(const Setting& setting) {
    const auto& options = setting.value;
    std::string text = scalar(options.is_null() ? options : SettingValue(setting.column()));
    if (options.contains("format")) {
        const std::string format =
            options.at("format").is_null() ? "?" : options.at("format").get<std::string>();
        if (setting.key == "id") return fmt::format("{}, rowq::{}", text, format);
        text = fmt::format("rowq::{}({})", format, text);
    }
    if (setting.key == "status") text += ", " + cpp_status_values(options);
    if (options.contains("from")) text += ", rowq::from_zero";
    if (options.contains("lease")) text += ", std::chrono::seconds(?)";
    if (options.contains("keep_after_ack")) text += ", rowq::keep_after_ack";
    if (options.contains("largest_first")) text += ", rowq::largest_first";
    if (options.contains("max_length")) text += ", " + scalar(options.at("max_length"));
    return setting.generated ? text + ", rowq::generated" : text;
}

std::string cpp_line(const Setting& setting) {
    if (setting.key == "order") {
        std::string order = setting.value;
        std::ranges::replace(order, '-', '_');
        return fmt::format("    .order(rowq::Ordering::{})", order);
    }
    if (setting.key != "header_columns")
        return fmt::format("    .{}({})", setting.key, cpp_arguments(setting));
    std::string calls = "    ";
    for (const auto& column : setting.value)
        calls += fmt::format(".header_column({})", scalar(column));
    return calls;
}

std::string cpp_question(const Question& question) { return "#error " + scalar(question.text); }

struct OutputForm {
    std::string_view comment_mark;
    std::string (*setting)(const Setting&);
    std::string (*question)(const Question&);

    // Comments quote the table's contents, which must not end the comment or, by a final backslash
    // or its trigraph, extend it to the next line.
    [[nodiscard]] std::string comment(const std::string& text) const {
        std::string line = on_one_line(printable(text));
        for (const std::string_view separator : {"\u2028", "\u2029"}) {
            for (auto at = line.find(separator); at != std::string::npos;
                 at = line.find(separator, at))
                line.replace(at, separator.size(), " ");
        }
        line.erase(line.find_last_not_of(' ') + 1);
        return fmt::format(
            "\n{} {}{}", comment_mark, line,
            line.ends_with('\\') || line.ends_with('/') ? "." : "");
    }

    [[nodiscard]] std::string paragraph(const std::string& text) const {
        constexpr std::size_t line_width = 96;
        std::istringstream words(text);
        std::string lines, line;
        for (std::string word; words >> word; line += word + " ") {
            if (!line.empty() && line.size() + word.size() > line_width)
                lines += comment(std::exchange(line, ""));
        }
        return lines + comment(line);
    }

    [[nodiscard]] std::string body(const Proposal& proposal) const {
        std::string text;
        for (const auto& each : proposal.settings) text += "\n" + setting(each);
        if (proposal.questions.empty()) return text;
        text +=
            "\n" +
            paragraph(
                "This description cannot be used until the questions below are answered. For each, uncomment the answer that applies, if any, replace any ? in it with a value, such as \"60s\" for a lease or \"archived = false\" for a where, and delete the question's line. The answers are possibilities, not recommendations. Any column may take any free role, even if no answer offers it; docs/reference/tables.md lists the roles. rowq ignores a column that gets no answer. If a column must keep some rows from running, add a where with an SQL condition.");
        for (const auto& open : proposal.questions) {
            text += "\n\n" + question(open);
            std::istringstream evidence(open.evidence);
            for (std::string line; std::getline(evidence, line);) text += paragraph(line);
            for (const auto& answer : open.answers) text += comment(setting(answer));
        }
        return text;
    }

    [[nodiscard]] std::string advice(const Proposal& proposal) const {
        std::string text;
        if (!proposal.questions.empty())
            text +=
                "\n" +
                paragraph(
                    "To see the effect of your answers and the indexes that they need, use rowq work --config FILE --table NAME --dry-run.");
        for (const auto& note : proposal.notes) text += "\n" + paragraph(note);
        if (!proposal.preview) return text;
        text += "\n";
        std::istringstream lines(rowq::to_string(*proposal.preview));
        for (std::string line; std::getline(lines, line);) text += comment(line);
        text +=
            "\n" + comment(
                       proposal.indexes.empty() ? "The existing indexes are sufficient."
                                                : "To keep claims fast as the table grows, run:");
        for (const auto& index : proposal.indexes) text += comment(index + ";");
        return text;
    }
};

} // namespace

Setting Setting::with(const char* option, const SettingValue& given) const {
    Setting next = *this;
    if (!value.is_object()) next.value = {{"column", value}};
    next.value[option] = given;
    return next;
}

std::string Setting::column() const { return value.is_object() ? value.at("column") : value; }

const Setting* find_role(const std::vector<Setting>& settings, std::string_view key) {
    const auto role = [](std::string_view name) {
        return name == "locked_at" ? "locked_until" : name == "finished_at" ? "processed_at" : name;
    };
    const auto found =
        std::ranges::find(settings, role(key), [&](const Setting& each) { return role(each.key); });
    return found == settings.end() ? nullptr : &*found;
}

std::string toml_line(const Setting& setting) {
    return setting.key + " = " + toml_value(setting.value);
}

std::string format_toml(const Proposal& proposal) {
    const OutputForm form{"#", toml_line, toml_question};
    const auto defaults =
        proposal.max_attempts
            ? fmt::format("[defaults]\nmax_attempts = {}\n\n", *proposal.max_attempts)
            : "";
    return defaults + "[[table]]\nname = " + scalar(proposal.table) + form.body(proposal) +
           form.advice(proposal);
}

std::string format_cpp(const Proposal& proposal) {
    const OutputForm form{"//", cpp_line, cpp_question};
    return "constexpr auto jobs = rowq::table(" + scalar(proposal.table) + ")" +
           form.body(proposal) + (proposal.questions.empty() ? ";" : "\n    ;") +
           form.advice(proposal);
}

} // namespace rowq::detail::adopt

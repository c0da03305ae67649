#include "adopt/guess_status.hpp"

#include "base/value_conversions.hpp"
#include "sql/column_types.hpp"
#include "sql/text.hpp"

#include <rowq/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

namespace rowq::detail::adopt {

namespace {

// The usual values for a status, most common first.
std::vector<std::string> words_for(Status status) {
    switch (status) {
    case Status::pending:
        return {"pending", "new",     "queued", "waiting",  "ready",      "available",
                "todo",    "created", "open",   "enqueued", "unprocessed"};
    case Status::running:
        return {"processing", "running", "in_progress", "working", "started", "executing",
                "claimed",    "active",  "busy",        "locked",  "sending"};
    case Status::done:
        return {"done",      "completed", "complete",  "finished",  "succeeded", "success",
                "processed", "sent",      "published", "delivered", "ok"};
    case Status::dead: break;
    }
    return {"dead", "failed", "discarded", "error", "errored", "failure"};
}

std::optional<std::string> find_word(Status status, const std::vector<std::string>& values) {
    for (const auto& word : words_for(status)) {
        const auto found = std::ranges::find(values, word, sql::lower);
        if (found != values.end()) return *found;
    }
    return std::nullopt;
}

// The conventional value for a status, in upper case if `example` is.
std::string invent_word(Status status, const std::string& example) {
    std::string word = status == Status::dead ? "failed" : words_for(status).front();
    if (!example.empty() && std::isupper(static_cast<unsigned char>(example.back())) != 0)
        std::ranges::transform(
            word, word.begin(), [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
    return word;
}

// Removes the quotes and casts from a default such as 'new'::text.
std::string plain_default(const sql::CatalogColumn& column) {
    std::string text = column.default_value.value_or("");
    std::erase(text, '\\');
    const auto open = text.find('\'');
    return open == std::string::npos ? text : text.substr(open + 1, text.rfind('\'') - open - 1);
}

void guess_numbers(
    Setting& setting, const std::string& initial, const std::vector<std::string>& seen) {
    std::int64_t next = parse_number<int>(initial).value_or(0);
    for (const auto status : all_statuses) setting.value[std::string(to_string(status))] = next++;
    setting.guess = "the catalog does not say what the numbers mean; compare them with your code.";
    if (!seen.empty())
        setting.guess += fmt::format(" The table contains {}.", fmt::join(seen, ", "));
}

// `is_complete`: the column accepts no values other than `values`.
void guess_words(
    Setting& setting, const std::string& initial, std::vector<std::string> values,
    bool is_complete) {
    const std::string example = values.empty() ? initial : values.front();
    if (!initial.empty()) values.push_back(initial);
    std::vector<std::string> invented;
    for (const auto status : all_statuses) {
        auto word = find_word(status, values);
        const bool required = status == Status::pending || status == Status::done;
        if (!word && is_complete && !required) continue;
        if (!word) word = invented.emplace_back(invent_word(status, example));
        setting.value[std::string(to_string(status))] = *word;
        std::erase(values, *word);
    }
    setting.guess = "the meaning of each value, from its name.";
    if (!invented.empty())
        setting.guess += fmt::format(" Not found in the table: {}.", fmt::join(invented, ", "));
    if (!values.empty())
        setting.guess += fmt::format(
            " Rows with these values will be ignored: {}.",
            shortened(sql::joined(values, ", "), 300));
}

} // namespace

Setting guess_status(const admin::TableSurvey& survey, const sql::CatalogColumn& column) {
    Setting setting{
        "status", {{"column", column.name}}, "Only pending jobs run. Finished rows are kept."};
    const auto allowed = survey.allowed_values(column);
    const auto values = allowed.empty() ? survey.sample(column) : allowed;
    if (is_integer(column))
        guess_numbers(setting, plain_default(column), values);
    else
        guess_words(setting, plain_default(column), values, !allowed.empty());
    return setting;
}

} // namespace rowq::detail::adopt

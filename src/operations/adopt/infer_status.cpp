#include "operations/adopt/infer_status.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/text.hpp"

#include <algorithm>
#include <map>

namespace rowq::detail::adopt {

namespace {

enum class Meaning : std::uint8_t { waiting, delayed, running, done, dead, withdrawn, unknown };

// What a status value means in plain English.
Meaning meaning_of(const std::string& value) {
    const auto is = [word = sql::lower(value)](Words words) {
        return std::ranges::count(words, word) > 0;
    };
    if (is({"pending", "new", "queued", "waiting", "ready", "available", "todo", "created",
            "enqueued", "unprocessed"}))
        return Meaning::waiting;
    if (is({"scheduled", "delayed", "retry", "retryable", "retrying"})) return Meaning::delayed;
    if (is({"processing", "running", "in_progress", "working", "started", "executing", "claimed",
            "active", "doing", "sending"}))
        return Meaning::running;
    if (is({"done", "completed", "complete", "finished", "succeeded", "success", "successful",
            "processed", "sent", "published", "delivered"}))
        return Meaning::done;
    if (is({"dead", "failed", "discarded", "error", "errored", "failure"})) return Meaning::dead;
    return is({"cancelled", "canceled"}) ? Meaning::withdrawn : Meaning::unknown;
}

std::set<std::string> shown_values(const ColumnEvidence& column) {
    auto values = column.values;
    values.insert(column.allowed.begin(), column.allowed.end());
    values.insert(column.compared.begin(), column.compared.end());
    if (column.initial) values.insert(*column.initial);
    return values;
}

// Fills in `status` and returns the doubts.
std::vector<std::string> map_labels(
    const ColumnEvidence& column, const std::set<std::string>& values, SettingValue& status) {
    std::map<Meaning, std::vector<std::string>> found;
    for (const auto& value : values) found[meaning_of(value)].push_back(value);
    auto unclear = found[Meaning::unknown];
    // Of several words for waiting, all but the default may stand for jobs that are held back.
    auto pending = found[Meaning::waiting];
    if (pending.size() > 1) {
        unclear.insert(unclear.end(), pending.begin(), pending.end());
        std::erase_if(pending, [&](const auto& value) { return value != column.initial; });
    }
    const auto& delayed = found[Meaning::delayed];
    status["pending"] = nullptr;
    if (pending.size() == 1) status["pending"] = pending.front();
    for (const auto& [key, meaning] :
         {std::pair{"running", Meaning::running},
          {"done", Meaning::done},
          {"dead", Meaning::dead}}) {
        const auto& words = found[meaning];
        if (words.size() == 1)
            status[key] = words.front();
        else if (!words.empty() || meaning == Meaning::done)
            status[key] = nullptr;
        if (words.size() > 1) unclear.insert(unclear.end(), words.begin(), words.end());
    }

    std::vector<std::string> doubts;
    if (!unclear.empty())
        doubts.push_back(
            "Check the meaning of " + shortened(sql::joined(unclear, ", "), 200) + ".");
    // The schedulers of River and Oban lock such rows when they are due, and would wait for a running job.
    if (!delayed.empty())
        doubts.push_back(
            "Does another program make the due jobs in " + sql::joined(delayed, ", ") +
            " pending? If none does, add those values to pending, as a list. If one does, leave "
            "them out, or it may wait for rowq's locks, or revive jobs that rowq has finished.");
    if (found[Meaning::waiting].empty()) doubts.emplace_back("No value for pending was found.");
    if (found[Meaning::done].empty()) doubts.emplace_back("No value for done was found.");
    if (column.initial && meaning_of(*column.initial) != Meaning::waiting)
        doubts.emplace_back("The default is not a pending value.");
    return doubts;
}

} // namespace

bool looks_like_status(const ColumnEvidence& column) {
    if (column.shape == Shape::flag)
        return meaning_of(column.name.substr(column.name.starts_with("is_") ? 3 : 0)) ==
               Meaning::done;
    if (column.shape != Shape::label && column.shape != Shape::integer) return false;
    const auto values = shown_values(column);
    const auto known = std::ranges::count_if(
        values, [](const auto& value) { return meaning_of(value) != Meaning::unknown; });
    return column.hints({"status"}) || sql::lower(column.name).ends_with("state") ||
           (known > 1 && 2 * known > std::ssize(values) && !column.is_named({"payload", "queue"}));
}

StatusInference infer_status(const ColumnEvidence& column, const std::vector<std::string>& seen) {
    Setting setting{"status", {{"column", column.name}}};
    std::vector<std::string> doubts;
    if (column.shape == Shape::flag) {
        setting.value["pending"] = false;
        setting.value["done"] = true;
        if (const auto initial = sql::lower(column.initial.value_or(""));
            initial != "0" && initial != "false")
            doubts.emplace_back("The default is not false.");
    } else if (column.shape == Shape::integer) {
        const auto initial = parse_number<std::int64_t>(column.initial.value_or(""));
        setting.value["pending"] = initial ? SettingValue(*initial) : SettingValue();
        setting.value["done"] = nullptr;
        doubts.emplace_back("Only your code says what the numbers mean.");
    } else {
        auto values = shown_values(column);
        values.insert(seen.begin(), seen.end());
        doubts = map_labels(column, values, setting.value);
        if (!column.is_named({"status", "state", "jobstatus", "jobstate"}))
            doubts.emplace_back("It may be the state of something other than the job.");
    }
    if (column.nulls > 0) doubts.emplace_back("Rows with NULL would never run.");
    return {std::move(setting), sql::joined(doubts, " ")};
}

} // namespace rowq::detail::adopt

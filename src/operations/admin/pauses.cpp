#include "operations/admin/pauses.hpp"

#include "operations/admin/job_tables.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

using control::Rule;

namespace {

[[noreturn]] void reject_pause(const TableSpec& table, std::string_view text) {
    throw Error(ErrorCode::invalid_config, text).at(table.name(), "");
}

std::vector<Pause> pauses_among(const std::function<std::vector<Rule>()>& read) try {
    std::vector<Pause> pauses;
    for (const auto& rule : read()) {
        if (rule.is_pause()) pauses.push_back(rule.as_pause());
    }
    return pauses;
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return {};
}

void check_paused_key(const TableSpec& table, const std::optional<std::string>& key) {
    if (!key) return;
    if (!table.keyed()) reject_pause(table, "the table has no partition key: name none");
    if (!control::is_shared_key(*key)) reject_pause(table, control::shared_key_requirement());
}

void require_obedient_workers(
    control::SharedState& shared, const TableSpec& table, const std::optional<std::string>& queue,
    bool is_of_key) {
    for (const auto& worker : shared.workers()) {
        for (const auto& one : worker.subscriptions) {
            if (worker.stopping || (queue && !one.serves(*queue))) continue;
            if (worker.schema_version < 2)
                reject_pause(
                    table,
                    fmt::format(
                        "process {} runs rowq {}, which would ignore a pause {}: upgrade or stop it "
                        "first; one that was killed counts for another 15 s",
                        printable(worker.name), printable(worker.version),
                        is_of_key ? "of a key" : "with an end"));
            if (is_of_key && !one.has_keys)
                reject_pause(
                    table, fmt::format(
                               "process {} would ignore the pause, because its description of the "
                               "table has no partition key: add one, or stop the process",
                               printable(worker.name)));
        }
    }
}

void end_pauses(const control::SharedState& shared, std::span<const Pause> pauses) {
    if (pauses.empty()) return;
    shared.rules().write([&](Timestamp now) {
        std::vector<Rule> rules;
        // An end this far back keeps a handler's next pause from continuing this one.
        const auto end = now - std::chrono::minutes(2);
        for (const auto& one : pauses)
            rules.push_back(
                {one.by_handler ? Rule::Subject::handler_pause : Rule::Subject::pause,
                 one.queue.value_or(""), one.partition_key.value_or(""), now, end});
        return rules;
    });
}

} // namespace

bool pause(
    db::Database& database, const TableSpec& table, const std::optional<std::string>& queue,
    const PauseOptions& options) {
    const auto& [key, duration] = options;
    check_queue_name(table, queue);
    check_paused_key(table, key);
    if (duration && (duration->count() < 1 || *duration > std::chrono::years(10)))
        reject_pause(table, "a pause must last between 1 ms and 10 years");
    auto shared = require_shared_state(database, table, "pausing a queue");
    auto earlier = pauses_of_key(shared, key.value_or(""));
    std::erase_if(earlier, [&](const Pause& one) { return one.by_handler || one.queue != queue; });
    const bool has_row =
        !key && std::ranges::count(shared.directives().pauses, queue, &Pause::queue) > 0;

    // The new pause is stored before the earlier one ends, so that no job starts in between.
    if (!key && !duration) {
        if (!has_row) shared.pause(queue.value_or(""));
        end_pauses(shared, earlier);
        return !has_row;
    }
    require_rules(shared, key ? "pausing a key" : "a pause with an end");
    require_obedient_workers(shared, table, queue, key.has_value());
    if (!duration && !earlier.empty() && !earlier.front().until) return false;
    shared.rules().write([&](Timestamp now) {
        return std::vector<Rule>{
            {Rule::Subject::pause, queue.value_or(""), options.partition_key.value_or(""), now,
             options.duration ? now + *options.duration : Rule::forever}};
    });
    if (has_row) shared.end_pause(queue.value_or(""));
    return true;
}

// Both kinds of writes also release the workers that keep to a pause whose row is gone.
bool resume(
    db::Database& database, const TableSpec& table, const std::optional<std::string>& queue,
    const std::optional<std::string>& partition_key) {
    check_queue_name(table, queue);
    check_paused_key(table, partition_key);
    auto shared = require_shared_state(database, table, "resuming a queue");
    auto rules = pauses_of_key(shared, partition_key.value_or(""));
    auto rows = partition_key ? std::vector<Pause>() : shared.directives().pauses;
    const auto covers_all = [&](const Pause& one) { return !one.queue && table.has(Role::queue); };
    if (queue && (std::ranges::any_of(rules, covers_all) || std::ranges::any_of(rows, covers_all)))
        reject_pause(
            table,
            fmt::format(
                "{}: resume it without naming a queue, and then pause the queues that "
                "should stay paused",
                partition_key ? "the key is paused in all queues" : "the whole table is paused"));
    const auto is_of_other_queue = [&](const Pause& one) { return queue && one.queue != queue; };
    std::erase_if(rules, is_of_other_queue);
    std::erase_if(rows, is_of_other_queue);
    const bool was_paused = !rules.empty() || !rows.empty();
    if (partition_key) {
        require_rules(shared, "resuming a key");
        rules.push_back({.queue = queue, .partition_key = partition_key});
    } else {
        shared.resume(queue.value_or(""));
    }
    end_pauses(shared, rules);
    return was_paused;
}

std::vector<Pause> read_pauses(db::Database& database, const TableSpec& table) try {
    auto shared = require_shared_state(database, table, "");
    auto pauses = shared.directives().pauses;
    for (auto& one : pauses_among([&] { return shared.rules().pauses(); }))
        pauses.push_back(std::move(one));
    std::ranges::stable_sort(
        pauses, {}, [](const Pause& one) { return std::tie(one.partition_key, one.queue); });
    return pauses;
} catch (const Error& error) {
    if (control::is_unavailable(error)) return {};
    throw;
}

std::vector<Pause> pauses_of_key(const control::SharedState& shared, const std::string& key) {
    return pauses_among([&] { return shared.rules().of_key(key); });
}

std::vector<Pause> read_key_pauses(db::Database& database, const TableSpec& table) {
    auto pauses = read_pauses(database, table);
    std::erase_if(pauses, [](const Pause& one) { return !one.partition_key; });
    return pauses;
}

const Pause* longest_pause(std::span<const Pause> pauses, std::string_view queue) {
    const Pause* longest = nullptr;
    // A pause of all queues comes first, because one queue cannot be resumed during it.
    const auto rank = [](const Pause& one) {
        return std::pair(one.until.value_or(Timestamp::max()), !one.queue);
    };
    for (const auto& one : pauses) {
        if (one.queue && *one.queue != queue) continue;
        if (longest == nullptr || rank(one) > rank(*longest)) longest = &one;
    }
    return longest;
}

void require_rules(control::SharedState& shared, std::string_view feature) {
    auto& schema = shared.schema();
    schema.require(schema.locate(sql::rules_table), feature, shared.grants());
}

void check_queue_name(const TableSpec& table, const std::optional<std::string>& queue) {
    if (!queue) return;
    if (!table.has(Role::queue))
        reject_pause(table, "the table has no queue column: leave the queue out");
    if (queue->empty() || queue->size() > sql::max_shared_queue_bytes || !is_text_id(*queue))
        reject_pause(
            table, fmt::format(
                       "the queue's name must be UTF-8 text of 1 to {} bytes",
                       sql::max_shared_queue_bytes));
}

} // namespace rowq::detail::admin

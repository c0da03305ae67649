#include "admin/pause_and_activity.hpp"

#include "admin/live_state.hpp"
#include "base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

[[noreturn]] void reject_argument(const Table& table, std::string_view text) {
    throw Error(ErrorCode::invalid_config, text).at(table.name(), "");
}

void check_pausable(const Table& table, const std::optional<std::string>& queue) {
    if (!queue) return;
    if (!table.has(Role::queue))
        reject_argument(table, "the table has no queue column: leave the queue out");
    if (queue->empty() || queue->size() > sql::max_shared_queue_bytes || !is_text_id(*queue))
        reject_argument(
            table, fmt::format(
                       "the queue's name must be UTF-8 text of 1 to {} bytes",
                       sql::max_shared_queue_bytes));
}

bool has_pause(control::SharedState& shared, const std::optional<std::string>& queue) {
    return std::ranges::count(shared.directives().pauses, queue, &Pause::queue) > 0;
}

} // namespace

bool pause(db::Database& database, const Table& table, const std::optional<std::string>& queue) {
    check_pausable(table, queue);
    auto shared = require_shared_state(database, table, "pausing a queue");
    const bool was_paused = has_pause(shared, queue);
    shared.pause(queue.value_or("")); // restores its row or its record, if one is missing
    return !was_paused;
}

bool resume(db::Database& database, const Table& table, const std::optional<std::string>& queue) {
    check_pausable(table, queue);
    auto shared = require_shared_state(database, table, "resuming a queue");
    if (queue && has_pause(shared, std::nullopt))
        reject_argument(
            table, "the whole table is paused: resume it without naming a queue, and then pause "
                   "the queues that should stay paused");
    const bool was_paused = queue ? has_pause(shared, queue) : !shared.directives().pauses.empty();
    return shared.resume(queue.value_or("")) || was_paused;
}

std::vector<Activity> activity(
    const Target& target, const std::optional<std::string>& queue, std::chrono::minutes period) {
    using std::chrono::milliseconds, std::chrono::minutes;
    if (period < minutes(1) || period > sql::counter_retention)
        reject_argument(target.table, "the period of activity must be between 1 min and 24 h");
    const Timestamp last = std::chrono::floor<minutes>(target.now);
    const Timestamp first = last - period + minutes(1);
    auto counted = require_shared_state(target.database, target.table, "reading activity")
                       .counters(queue, first);
    std::vector<Activity> all;
    for (Timestamp minute = first; minute <= last; minute += minutes(1)) {
        const auto& c = counted[minute];
        all.push_back({minute, c.started, c.succeeded, c.retried, c.dead});
        if (c.waits == 0) continue;
        all.back().mean_wait = milliseconds(c.total_wait_ms / c.waits);
        all.back().max_wait = milliseconds(c.max_wait_ms);
    }
    return all;
}

} // namespace rowq::detail::admin

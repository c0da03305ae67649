#include "operations/admin/limits.hpp"

#include "engine/admission/limit_ledger.hpp"
#include "engine/admission/limit_usage.hpp"
#include "engine/control/limit_store.hpp"
#include "engine/control/shared_state.hpp"
#include "foundation/base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::admin {

namespace {

std::string limit_queue_problem(const TableSpec& table, const std::string& queue) {
    if (!table.has(Role::queue))
        return queue.empty() ? "" : "the table has no queue column: leave the queue out";
    if (!queue.empty() && queue.size() <= sql::max_shared_queue_bytes && is_text_id(queue))
        return "";
    return fmt::format(
        "a limit needs the name of its queue, as UTF-8 text of 1 to {} bytes",
        sql::max_shared_queue_bytes);
}

std::string limit_problem(const TableSpec& table, const Limit& limit) {
    const auto in_range = [](std::int64_t number) { return number >= 1 && number <= max_limit; };
    const Rate rate = limit.rate.value_or(Rate{});
    if (!limit.concurrency && !limit.rate) return "a limit needs a concurrency, a rate or both";
    if (!in_range(limit.concurrency.value_or(1)) || !in_range(rate.jobs) ||
        !in_range(rate.burst.value_or(1)))
        return fmt::format(
            "a limit's concurrency, rate and burst must be from 1 to {}; to start no jobs, pause "
            "the queue",
            max_limit);
    if (rate.period.count() < 1 || rate.period > max_rate_period)
        return "the period of a rate must be between 1 ms and 31 days";
    if (limit.per_partition_key && !table.has(Role::partition_key))
        return "a limit per key needs a partition key: add one to the table's description";
    return limit_queue_problem(table, limit.queue);
}

control::LimitStore open_limit_store(db::Database& database, const TableSpec& table) {
    return {database, table.name(), database.lock_limits(default_lock_timeout)};
}

// Throws `invalid_config` if there is a `problem`, and `schema` without the control tables.
control::LimitStore require_limit_store(
    db::Database& database, const TableSpec& table, const std::string& problem) {
    if (!problem.empty()) throw Error(ErrorCode::invalid_config, problem).at(table.name(), "");
    auto store = open_limit_store(database, table);
    store.require();
    return store;
}

// Includes the limits whose rows are gone although nobody removed them, as workers do.
std::vector<Limit> limits_in_effect(
    db::Database& database, const TableSpec& table, control::LimitStore& store) try {
    control::SharedState shared(database, table.name(), database.lock_limits(default_lock_timeout));
    if (shared.locate() != control::TableAccess::readable) return store.list();
    return shared.directives(store.statements().get()).limits;
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return store.list();
}

// Calls `visit` with each limit and a ledger. There are none without the control tables.
template <class Visit>
void for_each_limit(db::Database& database, const TableSpec& table, const Visit& visit) {
    auto store = open_limit_store(database, table);
    const auto access = store.locate();
    if (access == control::TableAccess::missing) return;
    if (access == control::TableAccess::denied) store.require();
    admission::LimitLedger ledger(
        database, store.statements(), database.lock_limits(default_lock_timeout));
    for (const auto& limit : limits_in_effect(database, table, store)) visit(limit, ledger);
}

std::optional<ReachedLimit> if_reached(const Limit& limit, const admission::LimitLedger::Row& row) {
    ReachedLimit reached{limit};
    if (limit.concurrency && row.usage.slots() >= *limit.concurrency)
        reached.slots_in_use = row.usage.slots();
    if (limit.rate) {
        const admission::TokenBucket bucket(*limit.rate, row.usage.refilled_at, row.now);
        if (bucket.tokens() == 0) reached.next_token = bucket.time_of(1);
    }
    if (!reached.slots_in_use && !reached.next_token) return std::nullopt;
    return reached;
}

} // namespace

void set_limit(db::Database& database, const TableSpec& table, const Limit& limit) {
    require_limit_store(database, table, limit_problem(table, limit)).set(limit);
}

bool declare_limit(db::Database& database, const TableSpec& table, const Limit& limit) {
    return require_limit_store(database, table, limit_problem(table, limit)).declare(limit);
}

bool delete_limit(
    db::Database& database, const TableSpec& table, const std::string& queue,
    bool per_partition_key) {
    auto store = require_limit_store(database, table, limit_queue_problem(table, queue));
    const bool was_set =
        std::ranges::any_of(limits_in_effect(database, table, store), [&](const Limit& limit) {
            return limit.queue == queue && limit.per_partition_key == per_partition_key;
        });
    return store.remove(queue, per_partition_key) || was_set;
}

std::vector<LimitStatus> list_limits(db::Database& database, const TableSpec& table) {
    std::vector<LimitStatus> all;
    for_each_limit(database, table, [&](const Limit& limit, admission::LimitLedger& ledger) {
        LimitStatus status{limit};
        const auto rows = limit.per_partition_key
                              ? ledger.read_keys(limit.queue)
                              : std::vector{ledger.read(admission::AccountId{limit.queue})};
        for (const auto& row : rows) {
            if (limit.concurrency) status.slots_in_use += row.usage.slots();
            if (if_reached(limit, row)) ++status.reached;
        }
        all.push_back(std::move(status));
    });
    return all;
}

std::vector<ReachedLimit> reached_limits(
    db::Database& database, const TableSpec& table, const std::string& queue,
    const std::optional<std::string>& partition_key) {
    std::vector<ReachedLimit> all;
    for_each_limit(database, table, [&](const Limit& limit, admission::LimitLedger& ledger) {
        if (limit.queue != queue || (limit.per_partition_key && !partition_key)) return;
        const auto usage_row =
            limit.per_partition_key
                ? admission::key_usage_row(database.kind(), partition_key.value())
                : admission::queue_usage_row;
        if (auto reached = if_reached(limit, ledger.read(admission::AccountId{queue, usage_row})))
            all.push_back(std::move(*reached));
    });
    return all;
}

} // namespace rowq::detail::admin

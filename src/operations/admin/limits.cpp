#include "operations/admin/limits.hpp"

#include "features/control/shared_state.hpp"
#include "features/limits/limit_ledger.hpp"
#include "features/limits/limit_store.hpp"
#include "features/limits/limit_usage.hpp"
#include "operations/admin/job_tables.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::admin {

namespace {

// Calls `visit` with each limit and a ledger. There are none without the control tables.
template <class Visit>
void for_each_limit(db::Database& database, const TableSpec& table, const Visit& visit) {
    const auto timeouts = database.lock_limits(default_lock_timeout);
    control::SharedState shared(database, table.name(), timeouts);
    const auto access = shared.locate();
    if (access == control::TableAccess::missing) return;
    shared.schema().require(access, "a limit", shared.grants());
    const limits::LimitStore store(shared);
    limits::LimitLedger ledger(database, store.statements(), timeouts);
    for (const auto& limit : store.read()) visit(limit, ledger);
}

std::optional<ReachedLimit> if_reached(const Limit& limit, const limits::LimitLedger::Row& row) {
    ReachedLimit reached{limit};
    if (limit.concurrency && row.usage.slots_in_use() >= *limit.concurrency)
        reached.slots_in_use = row.usage.slots_in_use();
    if (limit.rate) {
        const limits::TokenBucket bucket(*limit.rate, row.usage.refilled_at, row.now);
        // Workers wait for a batch of tokens, so the bucket of a high rate is hardly ever empty.
        if (bucket.tokens() < bucket.batch()) reached.next_token = bucket.time_of(bucket.batch());
    }
    if (!reached.slots_in_use && !reached.next_token) return std::nullopt;
    return reached;
}

} // namespace

void set_limit(db::Database& database, const TableSpec& table, const Limit& limit) {
    limits::check_limit(table, limit);
    limits::LimitStore(require_shared_state(database, table, "a limit")).set(limit);
}

bool delete_limit(
    db::Database& database, const TableSpec& table, const std::string& queue,
    bool per_partition_key) {
    limits::check_limit_queue(table, queue);
    auto shared = require_shared_state(database, table, "a limit");
    const limits::LimitStore store(shared);
    const auto subject = limits::limit_subject({queue, per_partition_key});
    const auto live = shared.workers();
    if (const auto* declarer = control::newest_declarer(live, subject)) {
        if (store.end_override(queue, per_partition_key)) return true;
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "the limit cannot be deleted while process {} declares it: remove it from that program, or override it with a higher limit",
                printable(declarer->name)),
            {.table = table.name()});
    }
    const bool was_set = std::ranges::count(store.read(), subject, limits::limit_subject) > 0;
    store.remove(queue, per_partition_key);
    return was_set;
}

std::vector<LimitStatus> list_limits(db::Database& database, const TableSpec& table) {
    std::vector<LimitStatus> all;
    for_each_limit(database, table, [&](const Limit& limit, limits::LimitLedger& ledger) {
        LimitStatus status{limit};
        const auto rows = limit.per_partition_key
                              ? ledger.read_keys(limit.queue)
                              : std::vector{ledger.read(limits::AccountId{limit.queue})};
        for (const auto& row : rows) {
            if (limit.concurrency) status.slots_in_use += row.usage.slots_in_use();
            if (if_reached(limit, row)) ++status.reached;
        }
        all.push_back(std::move(status));
    });
    if (all.empty()) return all;
    const auto declared = require_shared_state(database, table, "a limit").declarations();
    for (auto& status : all)
        status.declared = declared.contains(limits::limit_subject(status.limit));
    return all;
}

std::vector<ReachedLimit> reached_limits(
    db::Database& database, const TableSpec& table, const std::string& queue,
    const std::optional<std::string>& partition_key) {
    std::vector<ReachedLimit> all;
    for_each_limit(database, table, [&](const Limit& limit, limits::LimitLedger& ledger) {
        if (limit.queue != queue || (limit.per_partition_key && !partition_key)) return;
        const auto usage_row = limit.per_partition_key
                                   ? limits::key_usage_row(database.kind(), partition_key.value())
                                   : limits::queue_usage_row;
        if (auto reached = if_reached(limit, ledger.read(limits::AccountId{queue, usage_row})))
            all.push_back(std::move(*reached));
    });
    return all;
}

} // namespace rowq::detail::admin

#include "admin/explain/queue_position.hpp"

#include "admin/explain/fetch.hpp"
#include "base/value_conversions.hpp"
#include "sql/explain.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace rowq::detail::admin {

namespace {

constexpr std::int64_t max_jobs_ahead = 10'000;
constexpr int max_position_scans = 4; // each reads up to max_jobs_ahead rows
constexpr std::int64_t max_rows_to_sort = 100'000;

bool has_fair_worker(const LiveState& live, std::string_view queue) {
    return std::ranges::any_of(live.workers, [&](const auto& worker) {
        return std::ranges::any_of(
            worker.subscriptions, [&](const auto& one) { return one.fair && one.serves(queue); });
    });
}

Table with_order_of_workers(Table table, const JobFacts& facts, std::string_view queue) {
    if (table.fifo()) return table;
    const auto& live = facts.live;
    if (table.keyed() && has_fair_worker(live, queue)) {
        const bool is_null = std::holds_alternative<Null>(facts.columns.partition_key);
        return table.with_key_scope(is_null ? KeyScope::null_key : KeyScope::one_key);
    }
    for (const auto& worker : live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            const auto order = parse_fifo_order(subscription.fifo_order);
            if (!order || !subscription.serves(queue)) continue;
            if (subscription.ordered_by_key && table.keyed())
                table.order_by_key(*order);
            else if (!subscription.ordered_by_key && table.has(Role::queue))
                table.order_by_queue(*order);
            return table;
        }
    }
    return table;
}

} // namespace

QueuePosition::QueuePosition(const Target& target, const JobFacts& facts)
    : target_(target),
      facts_(facts),
      job_(facts.job.value()),
      table_(with_order_of_workers(target.table, facts, job_.queue)) {}

bool QueuePosition::can_scan() const {
    const auto t = table_sql();
    const auto [index, skips_finished] = t.claim_index();
    if (index != nullptr && (skips_finished || table_.finish_markers().empty())) return true;
    const auto rows = fetch_unless_locked(
        target_.database, sql::count_rows_up_to_limit(t), {.limit = max_rows_to_sort});
    return as_integer(rows.at(0, 0)) < max_rows_to_sort;
}

// Reads due and delayed rows alike, because a query for due rows alone might have to pass millions
// of delayed ones. Once a priority has only delayed rows left, the scan jumps to the next.
QueuePosition::Scan QueuePosition::scan() const {
    const auto t = table_sql();
    const bool jumps = t.scans_by_priority() && !t.nullable(Role::retry_after);
    Scan found{{0, Count::Accuracy::at_least}, {}};
    query::Position cursor;
    auto values = inputs();
    values.limit = max_jobs_ahead;
    values.cursor = &cursor;
    for (int round = 0; round < max_position_scans; ++round) {
        const auto statement = sql::select_front_of_queue(t, round > 0);
        const auto rows = fetch_unless_locked(target_.database, statement, values);
        bool due = true;
        for (std::size_t row = 0; row < rows.rows(); ++row) {
            const auto id = query::decode_id(statement, rows.at(row, 0));
            if (id == facts_.id) {
                found.ahead.accuracy = Count::Accuracy::exact;
                break;
            }
            due = as_integer(rows.at(row, 1)) == 1;
            cursor.priority = rows.at(row, 2);
            if (!id || !(due || table_.strict_order())) continue;
            if (table_.fifo() && found.heads.empty()) found.heads.push_back(*id);
            if (table_.fifo() || !facts_.live.running.contains(*id)) ++found.ahead.value;
        }
        if (found.ahead.accuracy == Count::Accuracy::exact || due || !jumps) break;
    }
    if (!table_.fifo()) return found;
    const auto dead = sql::select_blocking_dead_status(t);
    for (const auto& id : {dead ? select_id(*dead) : std::nullopt, job_in_flight()}) {
        if (!id || *id == facts_.id) continue;
        const bool counted = table_.strict_order() || std::ranges::count(found.heads, *id) > 0;
        if (!counted) ++found.ahead.value;
        found.heads.insert(found.heads.begin(), *id);
    }
    return found;
}

std::string QueuePosition::group() const {
    return table_.ordered_by_key() ? as_text(facts_.columns.partition_key).value_or("")
                                   : job_.queue;
}

QueuePosition::Peers QueuePosition::running_peers() const {
    const auto partition_key = as_text(facts_.columns.partition_key);
    if (!partition_key && !facts_.columns.lock_key) return {};
    std::vector<Id> ids;
    for (const auto& entry : facts_.live.running) {
        auto id = canonical_id(target_, entry.first);
        if (id && *id != facts_.id) ids.push_back(std::move(*id));
    }
    if (ids.empty()) return {};
    const auto statement = sql::select_keys(target_.table_sql(), ids);
    const auto rows = fetch_unless_locked(target_.database, statement, {});
    Peers peers;
    for (std::size_t row = 0; row < rows.rows(); ++row) {
        const auto id = query::decode_id(statement, rows.at(row, 0));
        const auto running = id ? facts_.live.running.find(*id) : facts_.live.running.end();
        if (running == facts_.live.running.end()) continue;
        if (facts_.columns.lock_key && as_text(rows.at(row, 1)) == facts_.columns.lock_key)
            peers.with_lock_key = id;
        if (partition_key && as_text(rows.at(row, 2)) == partition_key &&
            running->second.job.queue == job_.queue)
            peers.with_partition_key = id;
    }
    return peers;
}

sql::TableSql QueuePosition::table_sql() const {
    return {target_.dialect, table_, target_.catalog};
}

query::Inputs QueuePosition::inputs() const {
    return {
        .queue = table_.ordered_by_key() ? facts_.columns.partition_key : Value(job_.queue),
        .subscription_queue = job_.queue,
        .now = target_.now,
        .id = facts_.id,
        .key = facts_.columns.partition_key};
}

std::optional<Id> QueuePosition::select_id(const sql::Statement& statement) const {
    const auto rows = fetch_unless_locked(target_.database, statement, inputs());
    return rows.rows() == 0 ? std::nullopt : query::decode_id(statement, rows.at(0, 0));
}

// The group waits for its job in flight even if a newer job sorts before that one.
std::optional<Id> QueuePosition::job_in_flight() const {
    if (table_.strategy() == ClaimStrategy::lease)
        return select_id(sql::select_leased_in_group(table_sql()));
    if (table_.ordered_by_key()) return facts_.running_with_partition_key;
    for (const auto& [id, running] : facts_.live.running) {
        if (id != facts_.id && running.job.queue == job_.queue) return id;
    }
    return std::nullopt;
}

} // namespace rowq::detail::admin

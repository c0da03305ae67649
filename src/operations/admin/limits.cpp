#include "operations/admin/limits.hpp"

#include "features/control/shared_state.hpp"
#include "features/control/table_agent.hpp"
#include "features/limits/limit_ledger.hpp"
#include "features/limits/limit_store.hpp"
#include "features/limits/limit_usage.hpp"
#include "operations/admin/job_tables.hpp"
#include "operations/admin/pauses.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::admin {

namespace {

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

using Subject = control::Rule::Subject;

// The override goes first, so that the declared limit applies again.
bool delete_own_limit(db::Database& database, const TableSpec& table, const Limit& like) {
    auto shared = require_shared_state(database, table, "a limit");
    require_rules(shared, "the limit of one key");
    limits::OwnLimits own;
    own.update(shared.rules().of_key(like.partition_key.value()));
    const auto found = own.entries().find({like.queue, *like.partition_key});
    const bool exists = found != own.entries().end();
    const auto subject = exists && !found->second.set ? Subject::declared_limit : Subject::limit;
    shared.rules().write(
        [&](Timestamp now) { return std::vector{limits::rule_for(like, subject, now)}; });
    return exists;
}

} // namespace

void set_limit(db::Database& database, const TableSpec& table, const Limit& limit) {
    limits::check_limit(table, limit);
    auto shared = require_shared_state(database, table, "a limit");
    if (!limit.partition_key) return limits::LimitStore(shared).set(limit);
    require_rules(shared, "the limit of one key");
    shared.rules().write(
        [&](Timestamp now) { return std::vector{limits::rule_for(limit, Subject::limit, now)}; });
}

bool delete_limit(db::Database& database, const TableSpec& table, const Limit& like) {
    const auto& queue = like.queue;
    const bool per_partition_key = like.per_partition_key;
    limits::check_limit_queue(table, queue);
    if (like.partition_key) {
        limits::check_limit(table, limits::with_own_values(like, {.concurrency = 1}));
        return delete_own_limit(database, table, like);
    }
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
    auto all = LimitReader(database, table).list();
    if (all.empty()) return all;
    const auto declared = require_shared_state(database, table, "a limit").declarations();
    for (auto& status : all) {
        if (!status.limit.partition_key)
            status.declared = declared.contains(limits::limit_subject(status.limit));
    }
    return all;
}

LimitReader::LimitReader(db::Database& database, const TableSpec& table) {
    const auto timeouts = database.lock_limits(default_lock_timeout);
    control::SharedState shared(database, table.name(), timeouts);
    const auto access = shared.locate();
    if (access == control::TableAccess::missing) return;
    shared.schema().require(access, "a limit", shared.grants());
    const limits::LimitStore store(shared);
    ledger_.emplace(database, store.statements(), timeouts);
    limits_ = store.read();
    try {
        own_.update(shared.rules().limits());
    } catch (const Error& error) {
        if (!control::is_unavailable(error)) throw; // as before migration 2
    }
    if (!own_.entries().empty() || std::ranges::any_of(limits_, &Limit::per_partition_key))
        key_collation_ =
            control::read_collation(database, table, control::key_role(table), timeouts);
}

std::vector<LimitStatus> LimitReader::list() {
    std::vector<LimitStatus> all;
    for (const auto& limit : limits_) {
        LimitStatus status{limit};
        const auto rows = limit.per_partition_key
                              ? ledger_.value().read_keys(limit.queue)
                              : std::vector{ledger_.value().read(limits::AccountId{limit.queue})};
        for (const auto& row : rows) {
            if (limit.concurrency) status.slots_in_use += row.usage.slots_in_use();
            if (if_reached(limit, row)) ++status.reached;
        }
        all.push_back(std::move(status));
    }
    if (!own_.entries().empty()) add_own_limits(all);
    return all;
}

// The limit for all keys has judged these keys by values that they do not have.
void LimitReader::add_own_limits(std::vector<LimitStatus>& all) {
    std::vector<limits::AccountId> ids;
    for (const auto& [names, entry] : own_.entries())
        ids.push_back(account_of(names.first, names.second));
    const auto rows = ledger_.value().read(ids);
    for (const auto& [names, entry] : own_.entries()) {
        const auto& row = rows.at(account_of(names.first, names.second));
        const Limit common = limit_for_all_keys(names.first);
        const Limit own = limits::with_own_values(common, entry.in_effect());
        const std::int64_t reached = if_reached(own, row) ? 1 : 0;
        for (auto& status : std::span(all).first(limits_.size())) {
            if (status.limit != common) continue;
            const std::int64_t counted = if_reached(common, row) ? 1 : 0;
            status.reached = std::max<std::int64_t>(status.reached - counted + reached, 0);
        }
        all.push_back(
            {entry.in_effect(), own.concurrency ? row.usage.slots_in_use() : 0, reached,
             !entry.set});
    }
}

std::vector<ReachedLimit> LimitReader::reached(
    const std::string& queue, const std::optional<std::string>& partition_key) {
    std::vector<ReachedLimit> all;
    for (const auto& limit : limits_) {
        if (limit.queue != queue || limit.per_partition_key) continue;
        if (auto found = if_reached(limit, ledger_.value().read(limits::AccountId{queue})))
            all.push_back(std::move(*found));
    }
    if (!partition_key) return all;
    for (auto& [key, found] : reached_by_keys(queue, {&*partition_key, 1}))
        all.push_back(std::move(found));
    return all;
}

std::map<std::string, ReachedLimit> LimitReader::reached_by_keys(
    const std::string& queue, std::span<const std::string> keys) {
    const Limit common = limit_for_all_keys(queue);
    std::vector<limits::AccountId> ids;
    for (const auto& key : keys) {
        if (common.concurrency || common.rate || own_.entries().contains({queue, key}))
            ids.push_back(account_of(queue, key));
    }
    std::map<std::string, ReachedLimit> all;
    if (ids.empty()) return all;
    const auto rows = ledger_.value().read(ids);
    for (const auto& key : keys) {
        const auto row = rows.find(account_of(queue, key));
        const auto entry = own_.entries().find({queue, key});
        const Limit own = entry != own_.entries().end() ? entry->second.in_effect() : Limit{};
        auto found = row != rows.end()
                         ? if_reached(limits::with_own_values(common, own), row->second)
                         : std::nullopt;
        if (!found) continue;
        if (found->slots_in_use ? own.concurrency.has_value() : own.rate.has_value())
            found->limit.partition_key = key;
        all.emplace(key, std::move(*found));
    }
    return all;
}

Limit LimitReader::limit_for_all_keys(const std::string& queue) const {
    const auto found = std::ranges::find_if(
        limits_, [&](const Limit& one) { return one.queue == queue && one.per_partition_key; });
    return found != limits_.end() ? *found : Limit{queue, true};
}

limits::AccountId LimitReader::account_of(const std::string& queue, const std::string& key) const {
    return {queue, limits::key_usage_row(key_collation_, key)};
}

} // namespace rowq::detail::admin

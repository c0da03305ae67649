#include "features/limits/limit_store.hpp"

#include "core/foundation/base/stable_hash.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::limits {

namespace {

Limit decode_limit(const db::Result& rows, std::size_t row) {
    Limit limit = control::decode_limit_values(rows.row(row).subspan(2, 4));
    limit.queue = as_text(rows.at(row, 0)).value_or("");
    limit.per_partition_key = as_integer(rows.at(row, 1)).value_or(0) != 0;
    return limit;
}

// Makes `limit` at least as strict as `other`.
void tighten(Limit& limit, const Limit& other) {
    if (other.concurrency)
        limit.concurrency = std::min(*other.concurrency, limit.concurrency.value_or(max_limit));
    if (!other.rate) return;
    const Rate rate = limit.rate.value_or(*other.rate);
    limit.rate = Rate{
        std::min(rate.jobs, other.rate->jobs), std::max(rate.period, other.rate->period),
        std::min(rate.effective_burst(), other.rate->effective_burst())};
}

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
    if (limit.partition_key && limit.per_partition_key)
        return "a limit is for each key or for one: set per_partition_key or partition_key, not both";
    if (limit.partition_key && !control::is_shared_key(*limit.partition_key))
        return control::shared_key_requirement();
    if ((limit.per_partition_key || limit.partition_key) && !table.has(Role::partition_key))
        return "a limit per key needs a partition key: add one to the table's description";
    return limit_queue_problem(table, limit.queue);
}

void reject_limit(const TableSpec& table, const std::string& problem) {
    if (!problem.empty()) throw Error(ErrorCode::invalid_config, problem).at(table.name(), "");
}

db::Call limit_call(const db::Query& query, const Limit& limit, Value declaration) {
    auto call = db::make_call(query, {limit.queue, std::int64_t{limit.per_partition_key}});
    for (auto& value : control::encode_limit_values(limit.concurrency, limit.rate))
        call.parameters.push_back(std::move(value));
    call.parameters.push_back(std::move(declaration));
    return call;
}

} // namespace

KnownLimits::Rows decode_limits(const db::Result& rows) {
    KnownLimits::Rows limits;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        auto limit = decode_limit(rows, i);
        auto& row = limits[{limit.queue, limit.per_partition_key}];
        // Two rows describe the same limit only if one has an invalid `per_partition_key`.
        if (row.restriction) tighten(limit, *row.restriction);
        if (limit.concurrency || limit.rate) row.restriction = std::move(limit);
        row.changed_ms = control::decode_changed_time(rows.at(i, 7));
    }
    return limits;
}

void check_limit_queue(const TableSpec& table, const std::string& queue) {
    reject_limit(table, limit_queue_problem(table, queue));
}

void check_limit(const TableSpec& table, const Limit& limit) {
    reject_limit(table, limit_problem(table, limit));
}

std::string digest_of(const Limit& limit) {
    const auto rate = limit.rate.value_or(Rate{0, {}});
    const auto values = fmt::format(
        "{} {} {} {}", limit.concurrency.value_or(0), rate.jobs, rate.period.count(),
        rate.burst.value_or(0));
    return fmt::format("{:x}", stable_hash({values}));
}

std::vector<Limit> LimitStore::read() const {
    KnownLimits known;
    known.update(decode_limits(tables_.read(db::make_call(sql_->select_limits))));
    return known.in_effect();
}

void LimitStore::set(const Limit& limit) const {
    tables_.write({limit_call(sql_->upsert_limit, limit, Null())});
}

void LimitStore::declare(const Limit& limit) const {
    const auto digest = digest_of(limit);
    tables_.write(
        {limit_call(sql_->insert_limit, limit, digest),
         limit_call(sql_->update_declared_limit, limit, digest)});
}

bool LimitStore::end_override(const std::string& queue, bool per_partition_key) const {
    return tables_.write(
               {db::make_call(sql_->end_override, {queue, std::int64_t{per_partition_key}})}) > 0;
}

void LimitStore::remove(const std::string& queue, bool per_partition_key) const {
    tables_.write({limit_call(sql_->upsert_limit, {queue, per_partition_key}, std::string())});
}

// On SQLite, a durable write would sync the heartbeat that shares its commit, even if it deletes nothing.
void LimitStore::prune_usage() const {
    tables_.write_transient({db::make_call(sql_->prune_usage)});
}

} // namespace rowq::detail::limits

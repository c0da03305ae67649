#include "features/limits/limit_ledger.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/conflict_retry.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace rowq::detail::limits {

namespace {

// Bounds how late a crash is noticed, and how often each other holder's lock is checked.
constexpr std::chrono::milliseconds holder_check_interval{250};

std::int64_t random_holder() {
    return 1 + static_cast<std::int64_t>(runtime::random_number() % (INT64_MAX / 2));
}

std::int64_t stored_time(Timestamp time) { return time.time_since_epoch().count(); }

Timestamp loaded_time(const Value& value) { return clamped_time<Timestamp::duration>(value); }

// The JSON arrays that the statements take, by queue. Each still lacks its closing bracket.
using UsageLists = std::map<std::string, std::string>;

void add_to_list(UsageLists& lists, const AccountId& id, std::string_view fields = "") {
    auto& list = lists[id.queue];
    list += fmt::format("{}[{}{}]", list.empty() ? '[' : ',', id.usage_row, fields);
}

// Adds a row of LimitSql::select_usage, without the shares that have expired.
void add_usage_row(
    LimitLedger::Rows& rows, const std::string& queue, const db::Result& result,
    std::size_t index) {
    auto& row = rows[{queue, as_integer(result.at(index, 4)).value_or(queue_usage_row)}];
    row = {
        loaded_time(result.at(index, 0)), as_integer(result.at(index, 1)),
        decode_usage(as_text(result.at(index, 3)).value_or(""))};
    row.usage.refilled_at = loaded_time(result.at(index, 2));
    row.usage.remove_expired(row.now);
}

} // namespace

LimitLedger::LimitLedger(
    db::Database& database, std::shared_ptr<const sql::LimitSql> statements, db::RunOptions limits)
    : database_(database), sql_(std::move(statements)), limits_(limits), holder_(random_holder()) {}

LimitLedger::Rows LimitLedger::read(std::span<const AccountId> ids) {
    UsageLists lists;
    for (const auto& id : ids) add_to_list(lists, id);
    std::vector<db::Call> calls;
    for (const auto& [queue, list] : lists)
        calls.push_back(db::make_call(sql_->select_usage, {queue, list + "]"}));
    const auto results = database_.read(calls, limits_);
    Rows rows;
    const auto* result = results.begin();
    for (const auto& [queue, list] : lists) {
        for (std::size_t i = 0; i < result->rows(); ++i) add_usage_row(rows, queue, *result, i);
        ++result;
    }
    return without_dead_holders(std::move(rows));
}

std::vector<LimitLedger::Row> LimitLedger::read_keys(const std::string& queue) {
    const auto call = db::make_call(sql_->select_usages, {queue});
    const auto results = database_.read({&call, 1}, limits_);
    Rows found;
    for (std::size_t i = 0; i < results.front().rows(); ++i)
        add_usage_row(found, queue, results.front(), i);
    std::vector<Row> rows;
    for (auto& [id, row] : without_dead_holders(std::move(found))) rows.push_back(std::move(row));
    return rows;
}

// The transaction reads its rows back. Those with its version are the ones that it wrote.
std::set<AccountId> LimitLedger::swap(const Rows& changed) {
    const std::int64_t version = ++last_version_;
    UsageLists lists;
    for (const auto& [id, row] : changed) // no row has the version 0
        add_to_list(
            lists, id,
            fmt::format(
                R"(,{},{},"{}",{})", row.version.value_or(0), stored_time(row.usage.refilled_at),
                encode_usage(row.usage), stored_time(row.usage.expiry())));
    std::vector<db::Call> calls;
    for (const auto& [queue, list] : lists) {
        calls.push_back(db::make_call(sql_->swap_usage, {queue, list + "]", version}));
        calls.push_back(db::make_call(sql_->select_usage, {queue, list + "]"}));
    }
    const auto results =
        db::retry_on_conflict(database_, [&] { return database_.write(calls, limits_); });
    std::set<AccountId> stored;
    std::size_t index = 1;
    for (const auto& [queue, list] : lists) {
        const auto& result = results[std::exchange(index, index + 2)];
        for (std::size_t i = 0; i < result.rows(); ++i) {
            if (as_integer(result.at(i, 1)) == version)
                stored.insert({queue, as_integer(result.at(i, 4)).value_or(queue_usage_row)});
        }
    }
    return stored;
}

LimitLedger::Holders LimitLedger::without_lock(Holders holders) {
    if (auto* files = database_.file_locks()) {
        std::erase_if(
            holders, [&](auto one) { return !files->try_lock(static_cast<std::uint64_t>(one)); });
        return holders;
    }
    // A read-only view of SQLite takes no file lock, so there a slot counts until it expires.
    if (holders.empty() || sql_->holder_is_locked.empty()) return {};
    std::vector<db::Call> calls;
    for (const auto one : holders) calls.push_back(db::make_call(sql_->holder_is_locked, {one}));
    const auto results = database_.read(calls, limits_);
    const auto* result = results.begin();
    std::erase_if(holders, [&](auto) { return as_bool(result++->at(0, 0)).value_or(true); });
    return holders;
}

LimitLedger::Rows LimitLedger::without_dead_holders(Rows rows) {
    if (const Time now = database_.timeline().now(); now >= live_until_) {
        live_holders_ = {holder_};
        live_until_ = now + holder_check_interval;
    }
    Holders unknown;
    for (const auto& [id, row] : rows) {
        for (const auto& share : row.usage.slots) {
            if (share.locked && !live_holders_.contains(share.holder)) unknown.insert(share.holder);
        }
    }
    if (unknown.empty()) return rows;
    for (const auto dead : without_lock(unknown)) unknown.erase(dead);
    live_holders_.merge(unknown);
    for (auto& [id, row] : rows)
        std::erase_if(row.usage.slots, [&](const Holding& share) {
            return share.locked && !live_holders_.contains(share.holder);
        });
    return rows;
}

} // namespace rowq::detail::limits

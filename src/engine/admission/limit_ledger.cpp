#include "engine/admission/limit_ledger.hpp"

#include "engine/claim/file_lock/file_lock_claims.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/db/conflict_retry.hpp"
#include "storage/sql/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <random>
#include <utility>

namespace rowq::detail::admission {

namespace {

// Bounds how late a crash is noticed, and how often each other holder's lock is checked.
constexpr std::chrono::milliseconds holder_check_interval{250};

std::int64_t random_holder() {
    std::random_device source;
    return std::uniform_int_distribution<std::int64_t>(1, INT64_MAX / 2)(source);
}

std::int64_t stored_time(Timestamp time) { return time.time_since_epoch().count(); }

Timestamp loaded_time(const Value& value) { return clamped_time<Timestamp::duration>(value); }

// The JSON arrays that the statements take, by queue. Each still lacks its closing bracket.
using UsageLists = std::map<std::string, std::string>;

void add_to_list(UsageLists& lists, const AccountId& id, std::string_view fields = "") {
    auto& list = lists[id.queue];
    list += fmt::format("{}[{}{}]", list.empty() ? '[' : ',', id.usage_row, fields);
}

UsageRowId usage_row_in(const db::Result& result, std::size_t row) {
    return as_integer(result.at(row, 4)).value();
}

} // namespace

std::string folded(std::string_view name) {
    return sql::lower(name.substr(0, name.find_last_not_of(' ') + 1));
}

UsageRowId key_usage_row(db::Kind kind, std::string_view key) {
    const bool folds = sql::capabilities_of(kind).folds_text;
    const auto text = folds ? folded(key) : std::string(key);
    return static_cast<UsageRowId>(claim::lock_number({text}) | 1U);
}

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
        for (std::size_t i = 0; i < result->rows(); ++i)
            rows[{queue, usage_row_in(*result, i)}] = decode(*result, i);
        ++result;
    }
    return rows;
}

std::vector<LimitLedger::Row> LimitLedger::read_keys(const std::string& queue) {
    const auto call = db::make_call(sql_->select_usages, {queue});
    const auto results = database_.read({&call, 1}, limits_);
    std::vector<Row> rows;
    for (std::size_t i = 0; i < results.front().rows(); ++i)
        rows.push_back(decode(results.front(), i));
    return rows;
}

// The transaction reads its rows back. Those with its version are the ones that it wrote.
LimitLedger::Rows LimitLedger::swap(const Rows& changed) {
    const std::int64_t version = ++last_version_;
    UsageLists lists;
    for (const auto& [id, row] : changed) // no row has the version 0
        add_to_list(
            lists, id,
            fmt::format(
                R"(,{},{},"{}",{})", row.version.value_or(0), stored_time(row.usage.refilled_at),
                encode_shares(row.usage.shares), stored_time(row.usage.expiry())));
    std::vector<db::Call> calls;
    for (const auto& [queue, list] : lists) {
        calls.push_back(db::make_call(sql_->swap_usage, {queue, list + "]", version}));
        calls.push_back(db::make_call(sql_->select_usage, {queue, list + "]"}));
    }
    const auto results =
        db::retry_on_conflict(database_, [&] { return database_.write(calls, limits_); });
    Rows others;
    std::size_t index = 1;
    for (const auto& [queue, list] : lists) {
        const auto& result = results[std::exchange(index, index + 2)];
        for (std::size_t i = 0; i < result.rows(); ++i) {
            if (as_integer(result.at(i, 1)) != version)
                others[{queue, usage_row_in(result, i)}] = decode(result, i);
        }
    }
    return others;
}

bool LimitLedger::is_locked(std::int64_t holder) {
    if (auto* files = database_.file_locks())
        return !files->try_lock(static_cast<std::uint64_t>(holder));
    // A read-only view of SQLite takes no file lock, so there a slot counts until it expires.
    if (sql_->holder_is_locked.empty()) return true;
    const auto call = db::make_call(sql_->holder_is_locked, {holder});
    return as_bool(database_.read({&call, 1}, limits_).front().at(0, 0)).value_or(true);
}

LimitLedger::Row LimitLedger::decode(const db::Result& result, std::size_t index) {
    Row row{
        loaded_time(result.at(index, 0)),
        as_integer(result.at(index, 1)),
        {loaded_time(result.at(index, 2)),
         decode_shares(as_text(result.at(index, 3)).value_or(""))}};
    std::erase_if(row.usage.shares, [&](const auto& share) { return has_ended(share, row.now); });
    return row;
}

bool LimitLedger::has_ended(const SlotShare& share, Timestamp now) {
    if (share.expires <= now) return true;
    if (!share.locked || share.holder == holder_) return false;
    if (const Time time = Time::clock::now(); time >= live_until_) {
        live_holders_.clear();
        live_until_ = time + holder_check_interval;
    }
    if (std::ranges::count(live_holders_, share.holder) > 0) return false;
    if (!is_locked(share.holder)) return true;
    live_holders_.push_back(share.holder);
    return false;
}

} // namespace rowq::detail::admission

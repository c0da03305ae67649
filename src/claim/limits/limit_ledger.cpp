#include "claim/limits/limit_ledger.hpp"

#include "base/value_conversions.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "db/conflict_retry.hpp"
#include "sql/text.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace rowq::detail::claim {

namespace {

// Bounds how late a crash is noticed, and how often each other holder's lock is checked.
constexpr std::chrono::milliseconds holder_check_interval{250};

std::int64_t random_holder() {
    std::random_device source;
    return std::uniform_int_distribution<std::int64_t>(1, INT64_MAX / 2)(source);
}

Value stored_time(Timestamp time) { return std::int64_t{time.time_since_epoch().count()}; }

Timestamp loaded_time(const Value& value) { return clamped_time<Timestamp::duration>(value); }

} // namespace

LimitBucket key_bucket(db::Kind kind, std::string_view key) {
    const bool folds = kind == db::Kind::mysql || kind == db::Kind::mariadb;
    const auto text =
        folds ? sql::lower(key.substr(0, key.find_last_not_of(' ') + 1)) : std::string(key);
    return static_cast<LimitBucket>(lock_number({text}) | 1U);
}

LimitLedger::LimitLedger(
    db::Database& database, std::shared_ptr<const sql::LimitSql> statements, db::Limits limits)
    : database_(database), sql_(std::move(statements)), limits_(limits), holder_(random_holder()) {}

LimitLedger::Row LimitLedger::read(const std::string& queue, LimitBucket bucket) {
    const auto call = db::make_call(sql_->select_usage, {queue, bucket});
    return decode(database_.read({&call, 1}, limits_).front(), 0);
}

std::vector<LimitLedger::Row> LimitLedger::read_keys(const std::string& queue) {
    const auto call =
        db::make_call(sql_->select_usages, {queue, LimitBucket{1}, LimitBucket{INT64_MAX}});
    const auto results = database_.read({&call, 1}, limits_);
    std::vector<Row> rows;
    for (std::size_t i = 0; i < results.front().rows(); ++i)
        rows.push_back(decode(results.front(), i));
    return rows;
}

bool LimitLedger::replace(
    const std::string& queue, LimitBucket bucket, const Row& before, const LimitUsage& usage) {
    auto call = db::make_call(
        before.version ? sql_->update_usage : sql_->insert_usage,
        {queue, bucket, ++last_version_, stored_time(usage.refilled_at),
         encode_shares(usage.shares), stored_time(usage.expiry())});
    if (before.version) call.parameters.push_back(*before.version);
    return db::retry_on_conflict(database_, [&] {
        return database_.write({&call, 1}, limits_).front().affected > 0;
    });
}

bool LimitLedger::is_locked(std::int64_t holder) {
    if (auto* files = database_.file_locks())
        return !files->try_lock(static_cast<std::uint64_t>(holder));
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

} // namespace rowq::detail::claim

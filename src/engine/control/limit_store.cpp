#include "engine/control/limit_store.hpp"

#include "engine/control/shared_state.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/db/conflict_retry.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

namespace rowq::detail::control {

namespace {

Limit decode_limit(const db::Result& rows, std::size_t row) {
    const auto number = [&](std::size_t column, std::int64_t max,
                            std::int64_t strictest) -> std::optional<std::int64_t> {
        const Value& value = rows.at(row, column);
        if (std::holds_alternative<Null>(value)) return std::nullopt;
        return std::clamp<std::int64_t>(as_integer(value).value_or(strictest), 1, max);
    };
    Limit limit{
        as_text(rows.at(row, 0)).value_or(""), as_integer(rows.at(row, 1)).value_or(0) != 0,
        number(2, max_limit, 1)};
    const std::int64_t longest = max_rate_period.count();
    const std::chrono::milliseconds period(number(4, longest, longest).value_or(longest));
    if (const auto jobs = number(3, max_limit, 1))
        limit.rate = Rate{*jobs, period, number(5, max_limit, 1)};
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

std::string declaration_of(const Limit& limit) {
    return fmt::format(
        "{} {} {}", limit.concurrency.value_or(0), limit.rate ? to_string(*limit.rate) : "0",
        limit.rate ? limit.rate->burst.value_or(0) : 0);
}

Value integer_or_null(std::optional<std::int64_t> number) {
    return number ? Value{*number} : Value{};
}

} // namespace

std::vector<Limit> decode_limits(const db::Result& rows) {
    std::vector<Limit> limits;
    for (std::size_t row = 0; row < rows.rows(); ++row) limits.push_back(decode_limit(rows, row));
    std::erase_if(limits, [](const Limit& limit) { return !limit.concurrency && !limit.rate; });
    std::sort(limits.begin(), limits.end(), [](const Limit& a, const Limit& b) {
        return std::tie(a.queue, a.per_partition_key) < std::tie(b.queue, b.per_partition_key);
    });
    // Rows describe the same limit only if one has an invalid `per_partition_key`.
    std::vector<Limit> merged;
    for (auto& limit : limits) {
        if (!merged.empty() && merged.back().queue == limit.queue &&
            merged.back().per_partition_key == limit.per_partition_key)
            tighten(merged.back(), limit);
        else
            merged.push_back(std::move(limit));
    }
    return merged;
}

LimitStore::LimitStore(db::Database& database, std::string_view job_table, db::RunOptions limits)
    : database_(database), limits_(limits), schema_(database, job_table) {}

TableAccess LimitStore::locate() {
    const auto access = schema_.locate(sql::limits_table); // created after the table of usage
    if (access != TableAccess::missing)
        sql_ = std::make_shared<const sql::LimitSql>(schema_.statements());
    return access;
}

void LimitStore::require() {
    const auto access = locate();
    schema_.require(access, "a limit", grants());
}

std::vector<Limit> LimitStore::list() { return decode_limits(read_rows()); }

void LimitStore::set(const Limit& limit) { store(limit, Null{}); }

bool LimitStore::declare(const Limit& limit) {
    const auto declaration = declaration_of(limit);
    const auto rows = read_rows();
    for (std::size_t row = 0; row < rows.rows(); ++row) {
        const auto stored = decode_limit(rows, row);
        if (stored.queue == limit.queue && stored.per_partition_key == limit.per_partition_key &&
            as_text(rows.at(row, 6)) == declaration)
            return false;
    }
    store(limit, declaration);
    return true;
}

bool LimitStore::remove(const std::string& queue, bool per_partition_key) {
    return change(
               {queue, per_partition_key},
               db::make_call(sql_->delete_limit, {queue, std::int64_t{per_partition_key}})) > 0;
}

void LimitStore::prune_usage() { write(std::array{db::make_call(sql_->prune_usage)}); }

db::Result LimitStore::read_rows() {
    const db::Call call{&sql_->select_limits, {}};
    return std::move(database_.read({&call, 1}, limits_).front());
}

void LimitStore::store(const Limit& limit, Value declaration) {
    const auto& rate = limit.rate;
    change(
        limit, db::make_call(
                   sql_->upsert_limit,
                   {limit.queue, std::int64_t{limit.per_partition_key},
                    integer_or_null(limit.concurrency), rate ? Value{rate->jobs} : Value{},
                    rate ? Value{std::int64_t{rate->period.count()}} : Value{},
                    rate ? integer_or_null(rate->burst) : Value{}, std::move(declaration)}));
}

std::int64_t LimitStore::change(const Limit& limit, db::Call call) {
    const sql::SharedStateSql shared(schema_.statements());
    return write(std::array{record_limit(shared, limit), std::move(call)});
}

std::int64_t LimitStore::write(std::span<const db::Call> calls) {
    return db::retry_on_conflict(
        nullptr, [&] { return database_.write(calls, limits_).back().affected; });
}

} // namespace rowq::detail::control

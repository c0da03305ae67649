#include "engine/history/pruner.hpp"

#include "foundation/base/value_conversions.hpp"

namespace rowq::detail::history {

using namespace std::chrono_literals;
using From = sql::HistorySql::From;

bool Pruner::prune(Timestamp now) {
    constexpr std::int64_t batch_size = 5'000;
    const auto settings = recorder_.settings();
    if (!settings.may_have_records()) return false;
    // After an error, the next call starts again with the bounds that apply then.
    auto excess = excess_ ? std::exchange(excess_, {}) : find_excess(settings.of(""), now);
    if (!excess) return false;
    const auto& sql = recorder_.statements();
    auto batch = *excess;
    batch.last = time_of(sql.select_time(batch, From::oldest, batch_size - 1)).value_or(batch.last);
    const auto remove = sql.remove(batch);
    auto limits = database_.lock_limits(500ms);
    limits.may_be_lost = true;
    records_ -= query::run_in(database_, limits)(query::bind(remove, {})).affected;
    excess->first = batch.last + 1us;
    if (batch.last < excess->last) excess_ = excess;
    return excess_.has_value();
}

std::optional<sql::HistoryRange> Pruner::find_excess(const HistorySettings& bounds, Timestamp now) {
    const auto& sql = recorder_.statements();
    const auto oldest = time_of(sql.select_time({}, From::oldest));
    if (!oldest) return std::nullopt;
    sql::HistoryRange excess{.first = *oldest, .last = now - bounds.max_age.value()};
    if (excess.first < excess.last - 1h) { // so much is overdue that counting it might time out
        recount_at_ = {};
        return excess;
    }
    count_until(now - 1s); // newer records may not have committed
    if (const auto most = bounds.max_records.value(); records_ > most + most / 10) {
        excess.last = std::max(
            excess.last, time_of(sql.select_time({}, From::newest, most)).value_or(excess.last));
        recount_at_ = {};
    }
    return excess.first <= excess.last ? std::optional(excess) : std::nullopt;
}

// Records that commit late, and other pruners, make the sum drift. So it starts again now and then.
void Pruner::count_until(Timestamp last) {
    if (last >= recount_at_) {
        records_ = 0;
        first_uncounted_ = {};
        recount_at_ = last + 1h;
    }
    const auto count = recorder_.statements().count({.first = first_uncounted_, .last = last});
    records_ += as_integer(recorder_.read({&count, 1}).front().at(0, 0)).value_or(0);
    first_uncounted_ = last + 1us;
}

std::optional<Timestamp> Pruner::time_of(const sql::Statement& select) const {
    return sql::HistorySql::read_time(recorder_.read({&select, 1}).front());
}

} // namespace rowq::detail::history

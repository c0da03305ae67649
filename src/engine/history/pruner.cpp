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

// Records that commit late, and other pruners, make the sum drift. So it starts again after each excess.
std::optional<sql::HistoryRange> Pruner::find_excess(const HistorySettings& bounds, Timestamp now) {
    const auto& sql = recorder_.statements();
    if (uncounted_.first == Timestamp()) records_ = 0;
    uncounted_.last = now - 1s; // newer ones may not have committed
    const auto found =
        recorder_.read(std::array{sql.count(uncounted_), sql.select_time({}, From::oldest)});
    records_ += as_integer(found[0].at(0, 0)).value_or(0);
    uncounted_.first = uncounted_.last + 1us;
    if (found[1].rows() == 0) return std::nullopt;

    sql::HistoryRange excess{
        .first = clamped_time<std::chrono::microseconds>(found[1].at(0, 0)),
        .last = now - bounds.max_age.value()};
    if (const auto most = bounds.max_records.value(); records_ > most + most / 10) {
        excess.last = std::max(
            excess.last, time_of(sql.select_time({}, From::newest, most)).value_or(excess.last));
        uncounted_.first = {};
    }
    return excess.first <= excess.last ? std::optional(excess) : std::nullopt;
}

std::optional<Timestamp> Pruner::time_of(const sql::Statement& select) const {
    return sql::HistorySql::read_time(recorder_.read({&select, 1}).front());
}

} // namespace rowq::detail::history

#include "features/history/pruner.hpp"

#include "core/foundation/base/value_conversions.hpp"

namespace rowq::detail::history {

using namespace std::chrono_literals;

namespace {

constexpr std::int64_t records_per_slice = 5'000;

} // namespace

bool Pruner::prune() {
    const auto settings = recorder_.settings();
    if (!settings.may_have_records()) return false;
    if (const auto bounds = settings.of(""); bounds != bounds_) {
        bounds_ = bounds;
        phase_ = Phase::idle;
        measure_at_ = {};
    }
    if (phase_ == Phase::idle) begin_round();
    if (phase_ == Phase::expiring) expire();
    if (phase_ == Phase::estimating) estimate();
    if (phase_ == Phase::measuring) measure();
    if (phase_ == Phase::evicting) evict();
    return phase_ != Phase::idle;
}

void Pruner::begin_round() {
    const auto times = read(recorder_.statements().select_now_and_oldest());
    if (std::holds_alternative<Null>(times.at(0, 1))) return;
    now_ = clamped_time<std::chrono::milliseconds>(times.at(0, 0));
    enter(
        Phase::expiring, clamped_time<std::chrono::microseconds>(times.at(0, 1)),
        now_ - bounds_.max_age.value());
    if (!has_remaining()) begin_counting();
}

void Pruner::expire() {
    const auto& sql = recorder_.statements();
    auto batch = remaining_;
    const auto end =
        read(sql.select_time(batch, sql::HistorySql::From::oldest, records_per_slice - 1));
    batch.last = sql::HistorySql::read_time(end).value_or(batch.last);
    write(std::array{sql.remove(batch)});
    remaining_.first = batch.last + 1us;
    if (!has_remaining()) begin_counting();
}

// The estimate misses records that commit late, and includes those that have expired or that others have deleted.
// So it is replaced by a measurement now and then, and always before an eviction.
void Pruner::begin_counting() {
    const auto previous =
        std::exchange(counted_until_, now_ - 1s); // newer records may not have committed
    if (now_ < measure_at_ && bytes_ <= bounds_.max_bytes.value())
        return enter(Phase::estimating, previous + 1us, counted_until_);
    shares_ = QueueShares();
    enter(Phase::measuring, {}, counted_until_);
}

void Pruner::estimate() {
    for (const auto& portion : next_slice()) bytes_ += portion.bytes;
    if (has_remaining()) return;
    phase_ = Phase::idle;
    if (bytes_ > bounds_.max_bytes.value()) begin_counting();
}

void Pruner::measure() {
    for (const auto& portion : next_slice())
        shares_.bytes_of(portion.queue, portion.succeeded) += portion.bytes;
    if (has_remaining()) return;
    bytes_ = shares_.total();
    measure_at_ = now_ + 1h;
    phase_ = Phase::idle;
    const auto space = bounds_.max_bytes.value() / 10 * 9;
    if (bytes_ <= space) return;
    shares_.allot(space);
    enter(Phase::evicting, {}, counted_until_);
}

// After an error, the slice is left to the next eviction.
void Pruner::evict() {
    std::vector<sql::Statement> deletions;
    std::int64_t freed = 0;
    for (const auto& portion : next_slice()) {
        auto& share = shares_.bytes_of(portion.queue, portion.succeeded);
        const auto kept = std::min(share, portion.bytes);
        share -= kept;
        if (kept == portion.bytes) continue;
        deletions.push_back(recorder_.statements().remove(without_newest(portion, kept)));
        freed += portion.bytes - kept;
    }
    if (!deletions.empty()) write(deletions);
    bytes_ -= freed;
    if (!has_remaining()) phase_ = Phase::idle;
}

void Pruner::enter(Phase phase, Timestamp first, Timestamp last) {
    phase_ = phase;
    remaining_ = {.first = first, .last = last};
}

std::vector<sql::HistoryPortion> Pruner::next_slice() {
    auto portions = sql::HistorySql::read_portions(
        read(recorder_.statements().select_portions(remaining_, records_per_slice)));
    std::int64_t records = 0;
    for (const auto& portion : portions) {
        records += portion.records;
        remaining_.last = std::min(remaining_.last, portion.first - 1us);
    }
    if (records < records_per_slice) remaining_.last = remaining_.first - 1us;
    return portions;
}

// Shortens the portion's period by the newest records that fit into `bytes`.
sql::HistoryPortion Pruner::without_newest(sql::HistoryPortion portion, std::int64_t bytes) const {
    if (bytes == 0) return portion;
    const auto sizes = read(recorder_.statements().select_sizes(portion));
    for (std::size_t i = 0; i < sizes.rows(); ++i) {
        bytes -= as_integer(sizes.at(i, 1)).value_or(0);
        if (bytes < 0) break;
        portion.last = clamped_time<std::chrono::microseconds>(sizes.at(i, 0)) - 1us;
    }
    return portion;
}

db::Result Pruner::read(const sql::Statement& select) const {
    return std::move(recorder_.read({&select, 1}).front());
}

void Pruner::write(std::span<const sql::Statement> deletions) const {
    std::vector<db::Call> calls;
    for (const auto& one : deletions) calls.push_back(query::bind(one, {}));
    auto limits = database_.lock_limits(500ms);
    limits.may_be_lost = true;
    database_.write(calls, limits);
}

} // namespace rowq::detail::history

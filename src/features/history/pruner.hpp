// Keeps the history within its bounds of age and size, by the database's clock.
//
// Measuring the history reads all of it. So the pruner usually only adds the new records to an estimate. Once that
// exceeds the bound, it measures each queue, and then evicts records until a tenth of the space is free.
//
// An eviction goes from the newest record to the oldest, and deletes what no longer fits into its queue's share.
// Because it counts what stays, and not what goes, two pruners together delete no more than one.
#pragma once

#include "features/history/queue_shares.hpp"
#include "features/history/recorder.hpp"

namespace rowq::detail::history {

// Several processes may prune one table at once. Not thread safe.
class Pruner {
public:
    Pruner(db::Database& database, const Recorder& recorder) noexcept
        : database_(database), recorder_(recorder) {}

    // Reads or deletes a few thousand records at most. Returns whether there is more to do. Throws Error.
    [[nodiscard]] bool prune();

private:
    enum class Phase : std::uint8_t { idle, expiring, estimating, measuring, evicting };

    void begin_round();
    void expire();
    void begin_counting();
    void estimate();
    void measure();
    void evict();

    void enter(Phase phase, Timestamp first, Timestamp last);
    // Takes the newest records from `remaining_`.
    [[nodiscard]] std::vector<sql::HistoryPortion> next_slice();
    [[nodiscard]] bool has_remaining() const noexcept {
        return remaining_.first <= remaining_.last;
    }
    [[nodiscard]] sql::HistoryPortion without_newest(
        sql::HistoryPortion portion, std::int64_t bytes) const;
    [[nodiscard]] db::Result read(const sql::Statement& select) const;
    void write(std::span<const sql::Statement> deletions) const;

    db::Database& database_;
    const Recorder& recorder_;
    HistorySettings bounds_; // those with which the round has begun
    Timestamp now_;          // when it has begun
    Phase phase_ = Phase::idle;
    sql::HistoryRange remaining_; // what the phase has yet to visit
    QueueShares shares_;
    std::int64_t bytes_ = 0; // the estimate for the records up to `counted_until_`
    Timestamp counted_until_, measure_at_;
};

} // namespace rowq::detail::history

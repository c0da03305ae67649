// Keeps the history within its bounds of age and number.
//
// Counting all records reads a whole index. So the pruner counts only those that have arrived since it last
// looked, and looks for the excess only when the sum is a tenth above the bound.
#pragma once

#include "engine/history/recorder.hpp"

namespace rowq::detail::history {

// Several processes may prune one table at once. Not thread safe.
class Pruner {
public:
    Pruner(db::Database& database, const Recorder& recorder) noexcept
        : database_(database), recorder_(recorder) {}

    // Deletes one batch, if any record is due. Returns whether more are. Throws Error.
    [[nodiscard]] bool prune(Timestamp now);

private:
    [[nodiscard]] std::optional<sql::HistoryRange> find_excess(
        const HistorySettings& bounds, Timestamp now);
    void count_until(Timestamp last);
    [[nodiscard]] std::optional<Timestamp> time_of(const sql::Statement& select) const;

    db::Database& database_;
    const Recorder& recorder_;
    std::int64_t records_ = 0; // about the number of those before `first_uncounted_`
    Timestamp first_uncounted_, recount_at_;
    std::optional<sql::HistoryRange> excess_;
};

} // namespace rowq::detail::history

// Rows that the database lets nobody claim or read: a constraint, a trigger or their own content is in the way.
#pragma once

#include "claim/queue.hpp"
#include "claim/skipped_rows.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace rowq::detail::claim {

// Whether a statement for many rows may succeed without one of them.
[[nodiscard]] bool is_for_a_row(const Queue& queue, const Error& error);

// Like is_for_a_row, for the update that claims rows: a trigger may raise almost any SQLSTATE.
[[nodiscard]] bool is_rejected_update(const Queue& queue, const Error& error);

// The error to report for a row whose claim failed with `cause`.
[[nodiscard]] Error unclaimable_error(const Queue& queue, const Id& id, const Error& cause);

// Adds the rows that a claim has given a lease, but those that a trigger kept as they were.
void add_leased(
    std::vector<ClaimedRow>& rows, const sql::Statement& claim, db::Result& found, Timestamp now);

// One such row at the head would keep all others from being claimed. Not thread safe: the caller locks.
class UnclaimableRows {
public:
    using Behind = std::optional<Position>; // empty: from the head
    using Report = std::function<void(const Error&)>;
    using Take = std::function<std::vector<ClaimedRow>(const Behind&, std::size_t n)>;

    // limits: of a claim. report: hears of each such row once.
    UnclaimableRows(const Queue& queue, db::Limits limits, Report report)
        : queue_(queue), limits_(limits), report_(std::move(report)) {}

    // Takes up to n rows behind a place, together. Where that is refused for the sake of one, or brings none time and again, only the next that can be
    // had: n is 1 then.
    [[nodiscard]] std::vector<ClaimedRow> pass(
        const Behind& behind, std::size_t& n, const Take& take);

    // The rows that `take` must exclude.
    [[nodiscard]] const SkippedRows& skipped() const noexcept { return skipped_; }

private:
    using Time = std::chrono::steady_clock::time_point;

    struct Known {
        Time next_try;
        bool refused = false; // and told; else it was gone, or a trigger keeps it
    };

    [[nodiscard]] std::vector<ClaimedRow> take_next(Behind behind, const Take& take);
    [[nodiscard]] std::vector<ClaimedRow> take_next_by_exclusion(const Take& take);
    [[nodiscard]] Time last_to_try() const;
    [[nodiscard]] std::vector<ClaimedRow> try_row(
        const Id& id, int& refused, const std::function<std::vector<ClaimedRow>()>& take);
    void tell(const Id& id, const Error& why) const;

    const Queue& queue_;
    db::Limits limits_;
    Report report_;
    SkippedRows skipped_{queue_, report_};
    std::map<Id, Known> known_;
    bool found_none_ = false; // the last claim, of those that were not refused
};

} // namespace rowq::detail::claim

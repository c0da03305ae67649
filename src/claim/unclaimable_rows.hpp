// Handles rows that cannot be claimed or read because of a constraint, a trigger or invalid data.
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

// Whether a single row may have caused `error`, so that the statement could succeed without it.
[[nodiscard]] bool is_for_a_row(const Queue& queue, const Error& error);

// Like is_for_a_row, for the update that claims rows: a trigger may raise almost any SQLSTATE.
[[nodiscard]] bool is_rejected_update(const Queue& queue, const Error& error);

// The error to report for a row whose claim failed with `cause`.
[[nodiscard]] Error unclaimable_error(const Queue& queue, const Id& id, const Error& cause);

// Appends the rows that a lease claim returned, except those whose lease a trigger prevented.
void add_leased(
    std::vector<ClaimedRow>& rows, const sql::Statement& claim, db::Result& found, Timestamp now);

// Lets lease claims skip unclaimable rows, which would otherwise cause head-of-line blocking. Not
// thread safe.
class UnclaimableRows {
public:
    using Behind = std::optional<Position>; // start after this position; empty: at the head
    using Report = std::function<void(const Error&)>;
    using Take = std::function<std::vector<ClaimedRow>(const Behind&, std::size_t n)>;

    // `limits` are the limits for claim statements. `report` is called once per unclaimable row.
    UnclaimableRows(const Queue& queue, db::Limits limits, Report report)
        : queue_(queue), limits_(limits), report_(std::move(report)) {}

    // Claims up to `n` rows after `behind` with one call to `take`. If a row makes that call fail,
    // or consecutive calls return nothing, sets `n` to 1 and tries rows one by one until one is
    // claimed.
    [[nodiscard]] std::vector<ClaimedRow> pass(
        const Behind& behind, std::size_t& n, const Take& take);

    // The rows that `take` must exclude.
    [[nodiscard]] const SkippedRows& skipped() const noexcept { return skipped_; }

private:
    using Time = std::chrono::steady_clock::time_point;

    struct Known {
        Time next_try;
        // True if the claim failed and the error was reported. False if the row was gone or a
        // trigger ignored the update.
        bool refused = false;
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
    bool found_none_ = false; // the last successful claim returned no rows
};

} // namespace rowq::detail::claim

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
[[nodiscard]] bool is_row_error(const Queue& queue, const Error& error);

// Like is_row_error, for the update that claims rows: a trigger may raise almost any SQLSTATE.
[[nodiscard]] bool is_rejected_update(const Queue& queue, const Error& error);

// The error to report for a row whose claim failed with `cause`.
[[nodiscard]] Error unclaimable_error(const Queue& queue, const Id& id, const Error& cause);

// Lets lease claims skip unclaimable rows, which would otherwise cause head-of-line blocking. Not
// thread safe.
class UnclaimableRows {
public:
    using TryClaim = std::function<std::vector<ClaimedRow>(const Cursor&, std::size_t n)>;

    // `limits` are the limits for claim statements. `report` is called once per unclaimable row.
    UnclaimableRows(const Queue& queue, db::Limits limits, ErrorCallback report)
        : queue_(queue), limits_(limits), report_(std::move(report)) {}

    // Claims up to `n` rows after `cursor` with one call to `try_claim`. If a row makes that call
    // fail, or consecutive calls return nothing, sets `n` to 1 and tries rows one by one until one
    // is claimed. In a FIFO group, the row's error is thrown instead.
    [[nodiscard]] std::vector<ClaimedRow> claim(
        const Scope& scope, const Cursor& cursor, std::size_t& n, const TryClaim& try_claim);

    // The rows that `try_claim` must exclude.
    [[nodiscard]] const SkippedRows& skipped() const noexcept { return skipped_; }

private:
    using Time = std::chrono::steady_clock::time_point;

    struct Known {
        Time next_try;
        // True if the claim failed and the error was reported. False if the row was gone or a
        // trigger ignored the update.
        bool rejected = false;
    };

    [[nodiscard]] std::vector<ClaimedRow> claim_next(
        const Scope& scope, Cursor cursor, const TryClaim& try_claim);
    [[nodiscard]] std::vector<ClaimedRow> claim_next_by_exclusion(
        const Scope& scope, const TryClaim& try_claim);
    [[nodiscard]] const std::optional<sql::CandidateScan>& scan_of(const Scope& scope) const {
        return queue_.claim_plan<sql::LeasePlan>(scope.key).candidates;
    }
    [[nodiscard]] Time last_to_try() const;
    [[nodiscard]] std::vector<ClaimedRow> try_row(
        const Id& id, int& rejected, const std::function<std::vector<ClaimedRow>()>& try_claim);

    const Queue& queue_;
    db::Limits limits_;
    ErrorCallback report_;
    SkippedRows skipped_{queue_, report_};
    std::map<Id, Known> known_;
    bool found_none_ = false; // the last successful claim returned no rows
};

} // namespace rowq::detail::claim

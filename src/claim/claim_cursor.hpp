// Decides where in the queue a subscription's next claim starts. Uses no I/O and no clock.
#pragma once

#include "claim/queue.hpp"

#include <chrono>
#include <cstdint>
#include <optional>

namespace rowq::detail::claim {

// Scanning past the in-flight rows at the head of a queue would slow down every claim. So a claim
// normally starts after the row that the previous one found.
//
// One claim rescans from the head when `interval` has passed, when a job may have been
// added or released, and before the queue is reported as idle. A rescan that takes longer than
// `interval` is not repeated for four times its duration. Until `min_streak` consecutive claims
// have found rows, all start at the head: in a short queue the cursor would only cost an extra
// query.
//
// Not thread safe. Claims may overlap; follow each begin() with found(), caught_up() or ended().
class ClaimCursor {
public:
    using Time = std::chrono::steady_clock::time_point;

    // Time between rescans, unless they are slow. Bounds how long a job that is inserted before the
    // cursor without a notification can be overtaken by later jobs.
    static constexpr std::chrono::milliseconds interval{100};

    static constexpr int min_streak = 8;

    // A claim slower than this enables the cursor immediately, even in a short queue.
    static constexpr std::chrono::milliseconds slow{5};

    // Scans from the head count as persistently slow once this many in a row exceed `interval`.
    static constexpr int min_slow_scans = 3;

    struct Start {
        Cursor after; // start after this position; empty: at the head
        Time at{};
        std::uint64_t rescan = 0; // number of this rescan, or of the one that set the cursor
        bool is_rescan = false;   // this claim is a rescan; concurrent claims use the cursor
    };
    [[nodiscard]] Start begin(Time now);

    // Records that the claim reached a free `row` at `now`. Later claims start after that row.
    void found(const Start& start, Position row, Time now);

    // Records that the claim reached the end of the queue or failed. Resets the cursor.
    void ended(const Start& start, Time now);

    // Like ended(), for a successful claim whose last row was `last`. If scans from the head are
    // persistently slow, as when an old snapshot keeps dead rows there, the cursor is kept while
    // new jobs arrive. The result is then the time by which the caller must claim again, so that
    // jobs before the cursor are found once arrivals pause.
    [[nodiscard]] std::optional<Time> caught_up(const Start& start, Cursor last, Time now);

    // Requests a rescan, because a job may have been added or released anywhere in the queue.
    void request_rescan() noexcept { rescan_requested_ = true; }

private:
    void finish_rescan(const Start& start, Time now) noexcept;

    Cursor row_;
    int streak_ = 0;               // consecutive claims that found rows, capped at `min_streak`
    std::uint64_t row_rescan_ = 0; // number of the rescan that row_ is based on
    std::uint64_t rescans_ = 0;
    bool rescanning_ = false;
    bool rescan_requested_ = false;
    int slow_scans_ = 0;
    Time last_found_{};
    Time next_rescan_{};
    Time no_rescan_until_{};
};

} // namespace rowq::detail::claim

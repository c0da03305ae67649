#include "claim/claim_cursor.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::claim {

ClaimCursor::Start ClaimCursor::begin(Time now) {
    if (!row_ || streak_ < min_streak) return {std::nullopt, now, row_rescan_, false};
    const bool wanted = now >= next_rescan_ || (rescan_requested_ && now >= no_rescan_until_);
    if (!wanted || rescanning_) return {row_, now, row_rescan_, false};
    rescanning_ = true;
    rescan_requested_ = false;
    return {std::nullopt, now, ++rescans_, true};
}

// Ignores claims that predate the last rescan's result, because they could move the cursor past the
// rows that the rescan discovered.
void ClaimCursor::found(const Start& start, Position row, Time now) {
    finish_rescan(start, now);
    if (start.rescan < row_rescan_) return;
    streak_ = now - start.at > slow ? min_streak : std::min(streak_ + 1, min_streak);
    row_ = std::move(row);
    row_rescan_ = start.rescan;
    last_found_ = now;
}

void ClaimCursor::ended(const Start& start, Time now) {
    finish_rescan(start, now);
    if (start.rescan < row_rescan_) return;
    row_.reset();
    streak_ = 0;
}

std::optional<ClaimCursor::Time> ClaimCursor::caught_up(const Start& start, Cursor last, Time now) {
    const bool jobs_arrive = last || (start.after && now < last_found_ + interval);
    if (slow_scans_ < min_slow_scans || !jobs_arrive) {
        ended(start, now);
        return std::nullopt;
    }
    if (last) found(start, std::move(*last), now);
    return start.after ? std::optional(last_found_ + interval) : std::nullopt;
}

void ClaimCursor::finish_rescan(const Start& start, Time now) noexcept {
    if (start.after) return;
    const auto took = now - start.at;
    slow_scans_ = took > interval ? std::min(slow_scans_ + 1, min_slow_scans) : 0;
    if (!start.is_rescan && slow_scans_ < min_slow_scans) return;
    if (start.is_rescan) rescanning_ = false;
    next_rescan_ = now + std::max<Time::duration>(4 * took, interval);
    no_rescan_until_ = took > interval ? next_rescan_ : now;
}

} // namespace rowq::detail::claim

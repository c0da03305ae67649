// Advances the claim cursor and schedules rescans from the head of the queue.
#include "claim/claim_cursor.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::claim {

ClaimCursor::Start ClaimCursor::begin(Time now) {
    if (!row_ || found_ < few) return {std::nullopt, now, row_look_, false};
    const bool wanted = now >= next_look_ || (freed_ && now >= no_look_until_);
    if (!wanted || looking_) return {row_, now, row_look_, false};
    looking_ = true;
    freed_ = false;
    return {std::nullopt, now, ++looks_, true};
}

// Ignores claims that predate the last rescan's result, because they could move the cursor past the
// rows that the rescan discovered.
void ClaimCursor::found(const Start& start, Position row, Time now) {
    looked(start, now);
    if (start.look < row_look_) return;
    found_ = now - start.at > slow ? few : std::min(found_ + 1, few);
    row_ = std::move(row);
    row_look_ = start.look;
}

void ClaimCursor::ended(const Start& start, Time now) {
    looked(start, now);
    if (start.look < row_look_) return;
    row_.reset();
    found_ = 0;
}

void ClaimCursor::looked(const Start& start, Time now) noexcept {
    if (!start.looks) return;
    looking_ = false;
    const auto took = now - start.at;
    next_look_ = now + std::max<Time::duration>(4 * took, interval);
    no_look_until_ = took > interval ? next_look_ : now;
}

} // namespace rowq::detail::claim

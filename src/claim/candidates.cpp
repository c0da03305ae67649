// Pages through due rows, one priority at a time if the dialect's statements require that.
#include "claim/candidates.hpp"

#include <utility>

namespace rowq::detail::claim {

Candidates::Candidates(
    const Queue& queue, const sql::CandidateScan& scan, RunCall run, Cursor cursor,
    const Scope& scope)
    : scan_(scan),
      run_(std::move(run)),
      inputs_(queue.inputs(scope)),
      position_(cursor ? std::move(*cursor) : Position{}),
      next_(cursor ? Next::after_cursor : Next::first_range) {
    inputs_.cursor = &position_;
}

db::Result Candidates::next(std::int64_t limit) {
    while (next_ != Next::end) {
        if (next_ == Next::first || next_ == Next::after_cursor) {
            auto rows = read(limit);
            if (rows.rows() > 0) return rows;
        } else {
            next_ = find_range() ? Next::first : Next::end;
        }
    }
    return {};
}

// Advances to the next priority; false if there is none. Without priorities there is one range.
bool Candidates::find_range() {
    if (!scan_.next_priority) return next_ == Next::first_range;
    auto found = run_(query::bind(*scan_.next_priority, inputs_));
    if (found.rows() == 0) return false;
    position_.priority = std::move(found.at(0, 0));
    return true;
}

db::Result Candidates::read(std::int64_t limit) {
    inputs_.limit = limit;
    const auto& statement =
        next_ == Next::after_cursor ? scan_.after_cursor.value() : scan_.from_head;
    auto rows = run_(query::bind(statement, inputs_));
    const std::size_t count = rows.rows();
    if (count > 0) position_ = query::position_of(statement, rows, count - 1);
    const bool more = static_cast<std::int64_t>(count) == limit;
    next_ = more && scan_.after_cursor ? Next::after_cursor : Next::next_range;
    return rows;
}

} // namespace rowq::detail::claim

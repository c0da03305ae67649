// Pages through due rows, one priority at a time if the dialect's statements require that.
#include "claim/candidates.hpp"

#include "base/value_conversions.hpp"

#include <utility>

namespace rowq::detail::claim {

Candidates::Candidates(const Queue& queue, Ask ask, std::optional<Position> behind)
    : queue_(queue),
      ask_(std::move(ask)),
      inputs_(queue.inputs()),
      place_(behind ? std::move(*behind) : Position{}),
      next_(behind ? Next::behind : Next::first_range) {
    inputs_.behind = &place_;
}

db::Result Candidates::next(std::int64_t limit) {
    while (next_ != Next::end) {
        if (next_ == Next::first || next_ == Next::behind) {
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
    const auto& statement = queue_.statements.next_priority;
    if (statement.empty()) return next_ == Next::first_range;
    auto found = ask_(statement.call(inputs_));
    if (found.rows() == 0) return false;
    place_.priority = std::move(found.at(0, 0));
    return true;
}

db::Result Candidates::read(std::int64_t limit) {
    const auto& statements = queue_.statements;
    inputs_.limit = limit;
    const auto& statement =
        next_ == Next::behind ? statements.candidates_behind : statements.candidates;
    auto rows = ask_(statement.call(inputs_));
    const std::size_t count = rows.rows();
    if (count > 0) place_ = query::position_of(statement.statement(), rows, count - 1);
    const bool more = static_cast<std::int64_t>(count) == limit;
    next_ = more && !statements.candidates_behind.empty() ? Next::behind : Next::next_range;
    return rows;
}

} // namespace rowq::detail::claim

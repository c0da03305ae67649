// Iterates over FIFO groups from the cursor to the last group, then wraps around to the first.
#include "claim/fifo/round_robin_cursor.hpp"

#include "base/value_conversions.hpp"

#include <cstdint>

namespace rowq::detail::claim {

RoundRobinCursor::Way::Way(RoundRobinCursor& round, Ask ask)
    : round_(round), ask_(std::move(ask)), behind_(round.place()), around_(!behind_) {}

std::vector<std::string> RoundRobinCursor::Way::next(std::size_t n) {
    const auto& statements = round_.queue_.statements;
    for (;;) {
        looked_behind_ = behind_;
        const auto found = ask_(round_.look(behind_, n));
        std::vector<std::string> groups;
        for (const Value& value : found.values) {
            behind_ = as_text(value).value_or("");
            if (seen_.insert(*behind_).second) groups.push_back(*behind_);
        }
        if (!groups.empty() || found.rows() > 0) return groups;
        if (!statements.last_group.empty()) {
            const auto last = ask_(statements.last_group.call(round_.inputs(behind_, n)));
            if (last.rows() > 0) {
                behind_ = as_text(last.at(0, 0)).value_or("");
                continue;
            }
        }
        if (std::exchange(around_, true)) return {};
        behind_.reset();
    }
}

db::Call RoundRobinCursor::look(const Place& behind, std::size_t n) const {
    const auto& statements = queue_.statements;
    const bool first = !behind || statements.free_groups_behind.empty();
    return (first ? statements.free_groups : statements.free_groups_behind).call(inputs(behind, n));
}

Inputs RoundRobinCursor::inputs(const Place& behind, std::size_t n) const {
    auto inputs = queue_.inputs();
    inputs.limit = static_cast<std::int64_t>(n);
    inputs.group = behind ? Value{*behind} : Value{Null{}};
    return inputs;
}

void RoundRobinCursor::came_to(Place place) {
    const std::lock_guard lock(mutex_);
    place_ = std::move(place);
}

RoundRobinCursor::Place RoundRobinCursor::place() {
    const std::lock_guard lock(mutex_);
    return place_;
}

} // namespace rowq::detail::claim

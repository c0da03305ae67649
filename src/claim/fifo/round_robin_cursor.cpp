// Iterates over FIFO groups from the cursor to the last group, then wraps around to the first.
#include "claim/fifo/round_robin_cursor.hpp"

#include "base/value_conversions.hpp"

#include <cstdint>

namespace rowq::detail::claim {

RoundRobinCursor::Pass::Pass(RoundRobinCursor& cursor, const Scope& scope, RunCall run)
    : cursor_(cursor),
      scope_(scope),
      run_(std::move(run)),
      after_(cursor.position()),
      wrapped_(!after_) {}

std::vector<std::string> RoundRobinCursor::Pass::next(std::size_t n) {
    for (;;) {
        scanned_after_ = after_;
        const auto found = run_(cursor_.scan_call(scope_, after_, n));
        std::vector<std::string> groups;
        for (const Value& value : found.values) {
            after_ = as_text(value).value_or("");
            if (seen_.insert(*after_).second) groups.push_back(*after_);
        }
        if (!groups.empty() || found.rows() > 0) return groups;
        if (const auto* paged = std::get_if<sql::PagedGroupScan>(&cursor_.scan_)) {
            const auto last =
                run_(query::bind(paged->last_of_page, cursor_.inputs(scope_, after_, n)));
            if (last.rows() > 0) {
                after_ = as_text(last.at(0, 0)).value_or("");
                continue;
            }
        }
        if (std::exchange(wrapped_, true)) return {};
        after_.reset();
    }
}

db::Call RoundRobinCursor::scan_call(const Scope& scope, const Group& after, std::size_t n) const {
    if (const auto* paged = std::get_if<sql::PagedGroupScan>(&scan_))
        return query::bind(paged->page, inputs(scope, after, n));
    const auto& scan = std::get<sql::RecursiveGroupScan>(scan_);
    return query::bind(after ? scan.after_group : scan.from_first, inputs(scope, after, n));
}

Inputs RoundRobinCursor::inputs(const Scope& scope, const Group& after, std::size_t n) const {
    auto inputs = queue_.inputs(scope);
    inputs.limit = static_cast<std::int64_t>(n);
    inputs.queue = after ? Value{*after} : Value{Null{}};
    return inputs;
}

void RoundRobinCursor::move_to(Group position) {
    const std::lock_guard lock(mutex_);
    position_ = std::move(position);
}

RoundRobinCursor::Group RoundRobinCursor::position() {
    const std::lock_guard lock(mutex_);
    return position_;
}

} // namespace rowq::detail::claim

// Iterates over FIFO groups from the cursor to the last group, then wraps around to the first.
#include "core/engine/claim/fifo/round_robin_cursor.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>
#include <cstdint>

namespace rowq::detail::claim {

RoundRobinCursor::Pass::Pass(RoundRobinCursor& cursor, const Filter& filter, RunCalls run)
    : cursor_(cursor),
      filter_(filter),
      run_(std::move(run)),
      after_(cursor.position()),
      wrapped_(!after_) {}

// A scan for several groups often reaches the end of its page, so it asks for the next page at once.
std::vector<std::string> RoundRobinCursor::Pass::next(std::size_t n) {
    if (!filter_.fifo_groups.empty()) return next_listed(n);
    const auto* paged = std::get_if<sql::PagedFifoGroupScan>(&cursor_.scan_);
    std::vector<std::string> groups;
    while (groups.empty() && !complete_) {
        scanned_after_ = after_;
        ClaimCalls calls{cursor_.scan_call(filter_, after_, n)};
        if (paged != nullptr)
            calls.push_back(query::bind(paged->last_of_page, cursor_.inputs(filter_, after_, n)));
        auto results = run_({calls.data(), n > 1 ? calls.size() : 1});
        for (const Value& value : results.front().values) {
            after_ = as_text(value).value_or("");
            if (seen_.insert(*after_).second) groups.push_back(*after_);
        }
        complete_ = groups.empty() && results.front().rows() > 0;
        if (complete_ || results.front().rows() == n) break;
        if (paged != nullptr && n == 1) results = run_({&calls.back(), 1});
        after_ = paged != nullptr && results.back().rows() > 0 ? as_text(results.back().at(0, 0))
                                                               : std::nullopt;
        if (!after_) complete_ = std::exchange(wrapped_, true);
    }
    return groups;
}

std::vector<std::string> RoundRobinCursor::Pass::next_listed(std::size_t n) {
    auto rest = filter_.fifo_groups;
    std::erase_if(rest, [&](const Id& group) { return seen_.contains(rowq::to_string(group)); });
    std::vector<std::string> groups;
    if (!complete_ && !rest.empty()) {
        auto inputs = cursor_.inputs(filter_, {}, n);
        inputs.ids = sql::list_of_keys(cursor_.queue_.dialect, rest);
        const auto bind = [&](const auto& scan) { return query::bind(scan.listed, inputs); };
        const auto results = run_(ClaimCalls{std::visit(bind, cursor_.scan_)});
        for (const Value& value : results.front().values) {
            const auto group = as_text(value).value_or("");
            if (seen_.insert(group).second) groups.push_back(group);
        }
    }
    complete_ = groups.size() < n;
    return groups;
}

std::vector<Id> RoundRobinCursor::Pass::listed(const std::vector<std::string>& groups) const {
    std::vector<Id> ids;
    for (const auto& name : groups) {
        const auto found = std::ranges::find(
            filter_.fifo_groups, name, [](const Id& id) { return rowq::to_string(id); });
        ids.push_back(found != filter_.fifo_groups.end() ? *found : Id(name));
    }
    return ids;
}

db::Call RoundRobinCursor::scan_call(
    const Filter& filter, const Group& after, std::size_t n) const {
    if (const auto* paged = std::get_if<sql::PagedFifoGroupScan>(&scan_))
        return query::bind(paged->page, inputs(filter, after, n));
    const auto& scan = std::get<sql::RecursiveFifoGroupScan>(scan_);
    return query::bind(after ? scan.after_fifo_group : scan.from_first, inputs(filter, after, n));
}

Inputs RoundRobinCursor::inputs(const Filter& filter, const Group& after, std::size_t n) const {
    auto inputs = queue_.inputs(filter);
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

#include "core/engine/claim/fifo/watched_groups.hpp"

#include <algorithm>
#include <deque>

namespace rowq::detail::claim {

// Under a backlog, the first few candidates fill the claim. Otherwise it needs them all, and asks for them at once.
ClaimResult WatchedGroups::claim(ClaimRequest request) {
    std::unique_lock lock(mutex_);
    std::deque<CandidateKeys::Range> ranges{{.after = position_}};
    if (position_) ranges.push_back({.last = position_});
    std::size_t count = position_ ? request.limit : KeyWatch::max_examined;
    lock.unlock();

    auto& groups = request.filter.fifo_groups;
    ClaimResult claimed;
    while (claimed.rows.empty() && !ranges.empty() && !request.stop.stop_requested()) {
        groups.clear();
        while (groups.size() < std::min(request.limit, KeyWatch::max_examined) && !ranges.empty()) {
            auto examined = strategy_.key_watch().examine(ranges.front(), count);
            std::ranges::move(examined.free, std::back_inserter(groups));
            ranges.front().after = examined.last;
            if (!examined.last) ranges.pop_front();
            count = std::min(count * 4, KeyWatch::max_examined);
        }
        if (groups.empty()) break;
        const bool was_blocked = claimed.blocked;
        claimed = strategy_.claim(request);
        claimed.blocked |= was_blocked;
    }
    claimed.full |= !ranges.empty();

    std::optional<Id> reached;
    for (const Id& group : groups) {
        const auto is_of_group = [&, name = rowq::to_string(group)](const auto& job) {
            return queue_.group_of(job->content) == name;
        };
        if (claimed.full && std::ranges::any_of(claimed.rows, is_of_group)) reached = group;
    }
    if (claimed.full && !reached && !groups.empty()) reached = groups.back();
    lock.lock();
    position_ = std::move(reached);
    return claimed;
}

} // namespace rowq::detail::claim

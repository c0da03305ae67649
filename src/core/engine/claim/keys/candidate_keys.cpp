#include "core/engine/claim/keys/candidate_keys.hpp"

#include <algorithm>

namespace rowq::detail::claim {

void CandidateKeys::add_at(Timestamp time, const Id& key) {
    timers_.emplace(time, key);
    if (timers_.size() <= max_timers) return;
    const auto latest = std::prev(timers_.end());
    first_dropped_timer_ = std::min(first_dropped_timer_, latest->first);
    timers_.erase(latest);
}

bool CandidateKeys::add_due(Timestamp now) {
    for (; !timers_.empty() && timers_.begin()->first <= now; timers_.erase(timers_.begin()))
        add(timers_.begin()->second);
    if (now < first_dropped_timer_) return true;
    first_dropped_timer_ = Timestamp::max();
    return false;
}

void CandidateKeys::remove(const Id& key, Stamp read_at) {
    const auto found = keys_.find(key);
    if (found != keys_.end() && found->second <= read_at) keys_.erase(found);
}

std::vector<Id> CandidateKeys::first_of(
    const Range& range, std::size_t count, const std::function<bool(const Id&)>& is_excluded) {
    std::vector<Id> found;
    auto next = range.after ? keys_.upper_bound(*range.after) : keys_.begin();
    while (found.size() < count && next != keys_.end()) {
        if (range.last && *range.last < next->first) break;
        if (is_excluded(next->first))
            next = keys_.erase(next);
        else
            found.push_back((next++)->first);
    }
    return found;
}

} // namespace rowq::detail::claim

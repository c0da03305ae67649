#include "core/engine/claim/keys/unseen_ids.hpp"

#include <utility>

namespace rowq::detail::claim {

bool UnseenIds::see(std::int64_t id, Time now) {
    if (id > highest_) {
        const auto after = std::exchange(highest_, id);
        if (after < id - 1) gaps_[id - 1] = {after, now, after < id - wide_gap};
        return true;
    }
    const auto found = gaps_.lower_bound(id);
    if (found == gaps_.end() || found->second.after >= id) return false;
    const auto after = std::exchange(found->second.after, id);
    if (found->second.stays) found->second.found_at = now;
    if (after < id - 1) gaps_[id - 1] = {after, found->second.found_at};
    if (found->first == id) gaps_.erase(found);
    return true;
}

void UnseenIds::keep_newest_gaps(std::size_t count) {
    while (gaps_.size() > count) gaps_.erase(gaps_.begin());
}

// A range costs a statement, and an id in a list only a lookup.
UnseenIds::Reading UnseenIds::begin(Time now) const {
    constexpr std::int64_t max_listed = 64, max_ids_read_again = 4;
    Reading reading{.has_all_gaps = now >= read_all_at_ + recheck_interval, .began = now};
    auto& ranges = reading.ranges;
    for (const auto& [last, gap] : gaps_) {
        if (!reading.has_all_gaps && now >= gap.found_at + recheck_interval) continue;
        if (!ranges.empty() && gap.after - ranges.back().last <= max_ids_read_again)
            ranges.back().last = last;
        else if (last - gap.after > max_listed)
            ranges.push_back({gap.after, last});
        else
            for (auto id = gap.after; id < last;) reading.ids.push_back(++id);
    }
    return reading;
}

void UnseenIds::finish(const Reading& reading) {
    if (!reading.has_all_gaps) return;
    read_all_at_ = reading.began;
    std::size_t wide = 0;
    for (auto gap = gaps_.rbegin(); gap != gaps_.rend(); ++gap)
        gap->second.stays = gap->second.stays && ++wide <= max_wide_gaps;
    std::erase_if(gaps_, [&](const auto& entry) {
        return !entry.second.stays && entry.second.found_at + max_commit_delay <= reading.began;
    });
}

} // namespace rowq::detail::claim

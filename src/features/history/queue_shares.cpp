#include "features/history/queue_shares.hpp"

#include <algorithm>
#include <set>

namespace rowq::detail::history {

std::int64_t& QueueShares::bytes_of(const std::string& queue, bool succeeded) {
    const bool has_own_share = shares_.size() < max_queues || shares_.contains(queue);
    auto& share = shares_.try_emplace(has_own_share ? queue : "", unlisted_).first->second;
    return succeeded ? share.successes : share.others;
}

std::int64_t QueueShares::total() const {
    std::int64_t sum = 0;
    for (const auto& [queue, share] : shares_) sum += share.successes + share.others;
    return sum;
}

// Goes from the smallest queue to the largest. What one does not need is divided among the rest.
void QueueShares::allot(std::int64_t space) {
    std::multiset<std::int64_t> sizes;
    for (const auto& [queue, share] : shares_) sizes.insert(share.successes + share.others);
    std::int64_t limit = space, queues = std::ssize(sizes);
    for (const auto size : sizes) {
        limit = space / queues--;
        if (size > limit) break;
        space -= size;
    }
    for (auto& [queue, share] : shares_)
        share = {.successes = limit - std::min(share.others, limit), .others = limit};
    unlisted_ = {limit, limit};
}

} // namespace rowq::detail::history

#include "admission/bucket_rotation.hpp"

#include <algorithm>

namespace rowq::detail::admission {

void BucketRotation::finish_turn(bool has_more) {
    const Bucket bucket = next();
    turns_.pop_front();
    if (has_more) turns_.push_back(bucket);
}

bool BucketRotation::wants_search(Time now) const noexcept {
    return empty() || now >= next_search_;
}

std::vector<Bucket> BucketRotation::others(const std::set<Bucket>& excluded) const {
    std::vector<Bucket> buckets;
    for (const Bucket bucket : all_buckets) {
        if (!contains(bucket) && !excluded.contains(bucket)) buckets.push_back(bucket);
    }
    return buckets;
}

void BucketRotation::add(std::span<const Bucket> found, bool complete, Time now) {
    for (const Bucket bucket : found) {
        if (!contains(bucket)) turns_.push_back(bucket);
    }
    next_search_ = complete ? now + search_interval : now;
}

bool BucketRotation::contains(Bucket bucket) const {
    return std::ranges::find(turns_, bucket) != turns_.end();
}

} // namespace rowq::detail::admission

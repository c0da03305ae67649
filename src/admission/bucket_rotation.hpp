// Decides which bucket a subscription claims from next. Uses no I/O and no clock.
#pragma once

#include "table/buckets.hpp"

#include <chrono>
#include <deque>
#include <set>
#include <span>
#include <vector>

namespace rowq::detail::admission {

// The buckets that are known to have due jobs take turns. A bucket leaves when it runs out of jobs,
// and joins again when a search of the other buckets finds one. Not thread safe.
class BucketRotation {
public:
    using Time = std::chrono::steady_clock::time_point;

    // How long busy buckets can keep a job in another bucket from being found.
    static constexpr std::chrono::milliseconds search_interval{100};

    [[nodiscard]] bool empty() const noexcept { return turns_.empty(); }
    [[nodiscard]] Bucket next() const { return turns_.front(); }
    // Ends the turn of next(). The bucket gets another one later if it `has_more` jobs.
    void finish_turn(bool has_more);

    [[nodiscard]] bool wants_search(Time now) const noexcept;
    // The buckets to search: those that are neither in the rotation nor `excluded`.
    [[nodiscard]] std::vector<Bucket> others(const std::set<Bucket>& excluded) const;
    // Adds the buckets that a search found, which may repeat. Unless the search was `complete`, the
    // next one is wanted at once.
    void add(std::span<const Bucket> found, bool complete, Time now);

private:
    [[nodiscard]] bool contains(Bucket bucket) const;

    std::deque<Bucket> turns_;
    Time next_search_{};
};

} // namespace rowq::detail::admission

// A pool of workers that serves several subscriptions.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstddef>
#include <optional>
#include <string>

namespace rowq {

/// Describes a worker pool. Subscriptions of one broker that pass the same name to
/// Subscription::workers() share it, also across tables.
struct WorkerPool {
    std::string name = {};   ///< not empty; appears in heartbeats and metrics
    std::size_t workers = 1; ///< how many handlers run at once in total; at least 1
};

/// A subscription's share of a worker pool.
struct PoolShare {
    /// Smaller values go first. A subscription gets a worker only while all those with a smaller
    /// value have no due jobs that they could start.
    int priority = 0;
    /// Among subscriptions of equal priority that have due jobs, the number of handler calls is
    /// proportional to the weight. 1 to 1,000,000.
    int weight = 1;
    /// How many of the pool's workers this subscription may use at once. Default: all.
    std::optional<std::size_t> max_workers = {};
};

} // namespace rowq

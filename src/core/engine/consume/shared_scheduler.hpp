// The scheduler of a Consumer, as the other parts of its subscription reach it.
#pragma once

#include "core/engine/consume/shared_pool.hpp"

#include <functional>
#include <mutex>

namespace rowq::detail::consume {

struct SharedScheduler {
    std::mutex& mutex; // guards `scheduler` and `pool`, and is needed for both functions
    Scheduler& scheduler;
    const SharedPool* pool; // null unless the subscription shares its workers
    // Lets threads act on a change of the scheduler's state.
    std::function<void(Scheduler::Time)> dispatch;

    [[nodiscard]] std::size_t free_shared_workers() const noexcept {
        return pool != nullptr ? pool->free_workers() : SIZE_MAX;
    }
};

} // namespace rowq::detail::consume

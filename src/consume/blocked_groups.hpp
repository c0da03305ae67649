// Warns about strict FIFO groups that are blocked by a dead job.
#pragma once

#include "claim/queue.hpp"
#include "consume/reporter.hpp"

#include <chrono>
#include <mutex>
#include <set>

namespace rowq::detail::consume {

// Reports each dead head once. Does nothing unless Table::dead_head_blocks(). Thread safe; never
// call it with a lock held.
class BlockedGroups {
public:
    BlockedGroups(const claim::Queue& queue, const Reporter& reporter) noexcept
        : queue_(queue), reporter_(reporter) {}

    // Call when this subscription has committed the outcome dead_letter().
    void job_died(const Content& job) noexcept;

    // Looks for heads that died elsewhere or before the start. Throws what the database throws.
    void check();
    void check_if_due(); // at most every ten seconds

private:
    using Time = std::chrono::steady_clock::time_point;

    void warn(const Id& head, const std::string& group) const;

    const claim::Queue& queue_;
    const Reporter& reporter_;
    std::mutex mutex_; // guards the members below
    std::set<Id> reported_;
    Time next_check_ = Time::min();
};

} // namespace rowq::detail::consume

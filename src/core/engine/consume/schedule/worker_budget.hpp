// A subscription should claim a job only if a worker will run it. If several share a pool of workers, each must
// know how many of the free ones are its own. A subscription with workers of its own is a pool of one.
#pragma once

#include "core/foundation/runtime/timeline.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <vector>

namespace rowq::detail::consume {

// What a member of a pool has and wants. All numbers count tasks: a job, or a batch.
struct Demand {
    std::size_t running = 0;
    std::size_t ready = 0;
    std::size_t claiming = 0;
    runtime::Time ready_since = runtime::Time::max(); // of the first ready task
    bool has_prefetched = false; // otherwise each ready or claimed task has a free worker

    std::size_t wanted = 0;      // how many more it would claim now, if it were alone
    std::size_t prefetch = 0;    // how many tasks of the pool may then wait for a worker
    bool can_await_poll = false; // see QueuePacer
    std::size_t brief_tasks = 0; // how many of its tasks the pool runs within tuning::no_delay

    bool operator==(const Demand&) const = default;
};

// What a member may do now.
struct Share {
    std::size_t tasks = 0; // how many it may claim
    std::int64_t room =
        0; // the workers that are free for them, or minus the tasks that wait ahead of them
    bool may_start = false;
    bool can_await_poll = false;      // true of all members that want tasks
    std::size_t max_ready = SIZE_MAX; // while workers are missing, no task may wait for one

    bool operator==(const Share&) const = default;
};

// Serves priorities strictly. Members of equal priority take turns by their weights: the next is the one that has
// had the fewest tasks per weight (stride scheduling; Waldspurger and Weihl, 1995). A turn is one task. A member
// that prefetches takes all that it may, so that ten queues with a backlog need no more claims than one.
//
// Does no I/O. Not thread safe. No member may be destroyed while another is still active.
class WorkerBudget {
public:
    using MemberId = std::size_t;

    explicit WorkerBudget(std::size_t workers) noexcept : size_(workers), usable_(workers) {}

    // Smaller priorities go first. `on_change` is called when another member has changed this one's share.
    [[nodiscard]] MemberId join(int priority, int weight, std::function<void()> on_change);

    // Call after each change of a member's demand.
    void post(MemberId id, const Demand& demand) noexcept;
    // Call for the tasks that a claim has found.
    void charge(MemberId id, std::size_t tasks) noexcept;
    // Sets how many of the workers can run jobs at the moment.
    void limit_workers(std::size_t usable) noexcept;

    [[nodiscard]] const Share& share(MemberId id) const noexcept { return members_[id].share; }
    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    [[nodiscard]] std::size_t usable() const noexcept { return usable_; }
    [[nodiscard]] bool lacks_workers() const noexcept { return usable_ < size_; }
    [[nodiscard]] std::size_t running() const noexcept { return running_; }
    [[nodiscard]] std::size_t free_workers() const noexcept {
        return usable_ - std::min(usable_, running_);
    }
    [[nodiscard]] bool is_shared() const noexcept { return members_.size() > 1; }
    // The least Demand::brief_tasks of the active members.
    [[nodiscard]] std::size_t brief_tasks() const noexcept { return brief_tasks_; }

private:
    struct Member {
        int priority;
        double weight;
        std::function<void()> on_change;
        Demand demand = {};
        Share share = {}, told = {};
        double turns = 0; // the tasks that it has had, divided by its weight

        [[nodiscard]] std::size_t waiting() const noexcept {
            return demand.ready + demand.claiming;
        }
        [[nodiscard]] bool is_active() const noexcept { return demand.wanted + waiting() > 0; }
    };

    void divide() noexcept;
    // Returns the room that is left.
    [[nodiscard]] std::int64_t serve(
        std::span<const MemberId> peers, std::int64_t room, bool may_prefetch) noexcept;
    [[nodiscard]] std::size_t tasks_before(const Member& member) const noexcept;
    void tell_members(MemberId except) noexcept;

    std::size_t size_;
    std::size_t usable_;
    std::size_t running_ = 0;
    std::size_t brief_tasks_ = 0;
    std::vector<Member> members_;
    std::vector<MemberId> by_priority_;
};

} // namespace rowq::detail::consume

// Lets several subscriptions share a limited number of workers.
#pragma once

#include "core/engine/admission/slot_arbiter.hpp"
#include "core/engine/consume/scheduler.hpp"

#include <rowq/subscription.hpp>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::consume {

// Each member keeps its own scheduler and threads; the pool only decides who may claim and start
// jobs. All members use the pool's mutex as their own, so that it sees them in a consistent state
// and can wake one on behalf of another.
//
// Not thread safe: start() locks mutex(), and all other calls need it. No member may be destroyed
// while another is still active.
class SharedPool {
public:
    explicit SharedPool(std::size_t size) noexcept : size_(size), usable_(size), arbiter_(size) {}

    [[nodiscard]] std::mutex& mutex() noexcept { return mutex_; }
    [[nodiscard]] std::size_t size() const noexcept { return size_; }

    using Wake = std::function<void(Scheduler::Time)>; // lets a member's threads act on a new grant
    void add(Scheduler& scheduler, const PoolShare& share, Wake wake);
    // No member claims before this call, so that the order in which they start does not matter.
    void start();
    // Sets how many of its workers can run jobs at the moment. rebalance() must follow.
    void limit_workers(std::size_t usable) noexcept;

    // Call after each change of a member's state, and before Scheduler::next() with the same time.
    // Wakes the other members that may act now.
    void rebalance(const Scheduler& caller, Scheduler::Time now) noexcept;

    [[nodiscard]] std::size_t free_workers() const noexcept;

private:
    struct Member {
        Scheduler* scheduler;
        int priority;
        Wake wake;
        bool has_new_limit = false; // during rebalance()
    };

    [[nodiscard]] std::size_t jobs_before(std::size_t member) const noexcept;

    std::size_t size_;
    std::size_t usable_;
    std::mutex mutex_;
    admission::SlotArbiter arbiter_;
    std::vector<Member> members_;
    std::vector<admission::SlotUse>
        uses_; // one per member, kept so that rebalance() does not allocate
    bool started_ = false;
};

// The pools of one broker, by name. Not thread safe.
class SharedPools {
public:
    // Returns null for a subscription without a pool. Throws Error `invalid_config` if the name is
    // known with another size.
    [[nodiscard]] std::shared_ptr<SharedPool> get_or_create(
        const std::optional<WorkerPool>& described);
    void start() const;

private:
    std::map<std::string, std::shared_ptr<SharedPool>> pools_;
};

} // namespace rowq::detail::consume

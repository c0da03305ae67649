#include "core/engine/consume/shared_pool.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::consume {

void SharedPool::add(Scheduler& scheduler, const PoolShare& share, Wake wake) {
    arbiter_.add(share.priority, share.weight);
    members_.push_back({&scheduler, share.priority, std::move(wake)});
    uses_.emplace_back();
    scheduler.set_grant({.claims = 0});
}

void SharedPool::start() {
    const std::lock_guard lock(mutex_);
    started_ = true;
}

void SharedPool::limit_workers(std::size_t usable) noexcept {
    usable_ = std::min(usable, size_);
    arbiter_.resize(usable_);
}

void SharedPool::rebalance(const Scheduler& caller, Scheduler::Time now) noexcept {
    if (!started_) return;
    const std::size_t free = free_workers();
    for (std::size_t i = 0; i < members_.size(); ++i) {
        Scheduler& scheduler = *members_[i].scheduler;
        members_[i].has_new_limit = scheduler.limit_workers(
            usable_ < size_ ? std::optional(scheduler.running_tasks() + free) : std::nullopt);
        uses_[i] = scheduler.slot_use(now);
    }
    arbiter_.grant(uses_);
    for (std::size_t i = 0; i < members_.size(); ++i) {
        Scheduler& scheduler = *members_[i].scheduler;
        Scheduler::Grant grant{.may_start = free > jobs_before(i)};
        if (uses_[i].wanted > 0) grant.claims = uses_[i].granted;
        const bool has_changed = scheduler.set_grant(grant) || members_[i].has_new_limit;
        if (has_changed && &scheduler != &caller) members_[i].wake(now);
    }
}

// A prefetched job lets those go first that were claimed for a free worker, are more urgent, or have waited longer.
std::size_t SharedPool::jobs_before(std::size_t member) const noexcept {
    const Member& own = members_[member];
    std::size_t jobs = 0;
    for (std::size_t i = 0; uses_[member].prefetched > 0 && i < members_.size(); ++i) {
        const Scheduler& other = *members_[i].scheduler;
        jobs += uses_[i].held - other.running_tasks();
        if (members_[i].priority < own.priority)
            jobs += uses_[i].prefetched + uses_[i].granted;
        else if (
            members_[i].priority == own.priority &&
            other.jobs().ready_since() < own.scheduler->jobs().ready_since())
            jobs += std::min(uses_[i].prefetched, other.jobs().ready_tasks());
    }
    return jobs;
}

std::size_t SharedPool::free_workers() const noexcept {
    std::size_t free = usable_;
    for (const auto& member : members_) free -= std::min(free, member.scheduler->running_tasks());
    return free;
}

std::shared_ptr<SharedPool> SharedPools::get_or_create(const std::optional<WorkerPool>& described) {
    if (!described) return nullptr;
    auto& pool = pools_[described->name];
    if (!pool) pool = std::make_shared<SharedPool>(described->workers);
    if (pool->size() != described->workers)
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "worker pool {} has {} workers here, but {} in another subscription: pass the "
                "same WorkerPool to both",
                described->name, described->workers, pool->size()));
    return pool;
}

void SharedPools::start() const {
    for (const auto& [name, pool] : pools_) pool->start();
}

} // namespace rowq::detail::consume

#include "engine/consume/shared_pool.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::consume {

void SharedPool::add(Scheduler& scheduler, WorkerThreads& workers, const PoolShare& share) {
    arbiter_.add(share.priority, share.weight);
    members_.push_back({&scheduler, &workers});
    uses_.emplace_back();
    scheduler.set_grant({.claims = 0});
}

void SharedPool::start() {
    const std::lock_guard lock(mutex_);
    started_ = true;
}

bool SharedPool::rebalance(const Scheduler& caller, Scheduler::Time now) noexcept {
    if (!started_) return false;
    for (std::size_t i = 0; i < members_.size(); ++i)
        uses_[i] = members_[i].scheduler->slot_use(now);
    arbiter_.grant(uses_);
    const bool may_start = free_workers() > 0;
    bool caller_changed = false;
    for (std::size_t i = 0; i < members_.size(); ++i) {
        Scheduler& scheduler = *members_[i].scheduler;
        Scheduler::Grant grant{.may_start = may_start};
        if (uses_[i].wanted > 0) grant.claims = uses_[i].granted;
        if (!scheduler.set_grant(grant)) continue;
        if (&scheduler == &caller)
            caller_changed = true;
        else
            members_[i].workers->dispatch(
                scheduler.next_action_time(now), now, scheduler.occupied_workers());
    }
    return caller_changed;
}

std::size_t SharedPool::free_workers() const noexcept {
    std::size_t free = size_;
    for (const auto& member : members_) free -= std::min(free, member.scheduler->busy_workers());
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

#include "core/engine/consume/schedule/worker_budget.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {
namespace {

// A receiver may have any number of workers.
constexpr std::int64_t as_signed(std::size_t count) noexcept {
    return static_cast<std::int64_t>(std::min<std::size_t>(count, INT32_MAX));
}

} // namespace

WorkerBudget::MemberId WorkerBudget::join(
    int priority, int weight, std::function<void()> on_change) {
    const MemberId id = members_.size();
    members_.push_back({priority, static_cast<double>(weight), std::move(on_change)});
    const auto priority_of = [&](MemberId one) { return members_[one].priority; };
    by_priority_.insert(std::ranges::upper_bound(by_priority_, priority, {}, priority_of), id);
    return id;
}

void WorkerBudget::post(MemberId id, const Demand& demand) noexcept {
    Demand& known = members_[id].demand;
    if (known == demand) return;
    running_ = running_ - known.running + demand.running;
    known = demand;
    divide();
    tell_members(id);
}

// An idle member saves up no turns, so it moves up to the active one that has had the fewest.
void WorkerBudget::charge(MemberId id, std::size_t tasks) noexcept {
    Member& charged = members_[id];
    charged.turns += static_cast<double>(tasks) / charged.weight;
    double fewest = charged.turns;
    for (const auto& peer : members_) {
        if (peer.priority == charged.priority && peer.is_active())
            fewest = std::min(fewest, peer.turns);
    }
    for (auto& peer : members_) {
        if (peer.priority == charged.priority) peer.turns = std::max(peer.turns, fewest);
    }
}

void WorkerBudget::limit_workers(std::size_t usable) noexcept {
    usable_ = std::min(usable, size_);
    divide();
    tell_members(members_.size());
}

void WorkerBudget::tell_members(MemberId except) noexcept {
    for (MemberId id = 0; id < members_.size(); ++id) {
        Member& member = members_[id];
        if (std::exchange(member.told, member.share) != member.share && id != except)
            member.on_change();
    }
}

// Prefetched tasks take room only from their own priority and later ones, so a more urgent member gets the next
// free worker.
void WorkerBudget::divide() noexcept {
    std::int64_t room = as_signed(usable_) - as_signed(running_);
    bool can_await_poll = true;
    brief_tasks_ = SIZE_MAX;
    for (auto& member : members_) {
        member.share = {};
        if (member.is_active()) brief_tasks_ = std::min(brief_tasks_, member.demand.brief_tasks);
        if (!member.demand.has_prefetched) room -= as_signed(member.waiting());
        if (member.demand.wanted > 0) can_await_poll &= member.demand.can_await_poll;
    }

    bool may_prefetch = true;
    for (auto first = by_priority_.begin(); first != by_priority_.end();) {
        const auto last = std::find_if(first, by_priority_.end(), [&](MemberId id) {
            return members_[id].priority != members_[*first].priority;
        });
        const std::span<const MemberId> peers(std::exchange(first, last), last);
        room = serve(peers, room, may_prefetch);
        for (const MemberId id : peers) may_prefetch &= !members_[id].is_active();
    }

    for (auto& member : members_) {
        Share& share = member.share;
        share.can_await_poll = share.tasks > 0 && can_await_poll;
        share.may_start = member.demand.ready > 0 && free_workers() > tasks_before(member);
        if (lacks_workers()) share.max_ready = free_workers();
    }
}

std::int64_t WorkerBudget::serve(
    std::span<const MemberId> peers, std::int64_t room, bool may_prefetch) noexcept {
    for (const MemberId id : peers) {
        if (members_[id].demand.has_prefetched) room -= as_signed(members_[id].waiting());
    }
    const auto turns_of = [](const Member& one) {
        return one.turns + static_cast<double>(one.demand.claiming + one.share.tasks) / one.weight;
    };
    for (;;) {
        Member* next = nullptr;
        std::size_t rivals = 0;
        for (const MemberId id : peers) {
            Member& member = members_[id];
            if (member.share.tasks == member.demand.wanted) continue;
            ++rivals;
            if (next == nullptr || turns_of(member) < turns_of(*next)) next = &member;
        }
        if (next == nullptr) return room;

        const std::int64_t prefetch = may_prefetch ? as_signed(next->demand.prefetch) : 0;
        std::int64_t tasks =
            std::min(room + prefetch, as_signed(next->demand.wanted - next->share.tasks));
        if (tasks <= 0) return room;
        if (prefetch == 0 && rivals > 1) tasks = 1;
        if (next->share.tasks == 0) next->share.room = room;
        next->share.tasks += static_cast<std::size_t>(tasks);
        room -= tasks;
    }
}

// A prefetched task lets those go first that were claimed for a free worker, are more urgent, or have waited longer.
std::size_t WorkerBudget::tasks_before(const Member& member) const noexcept {
    if (!member.demand.has_prefetched) return 0;
    std::size_t tasks = 0;
    for (const auto& other : members_) {
        if (other.priority < member.priority)
            tasks += other.waiting() + other.share.tasks;
        else if (!other.demand.has_prefetched)
            tasks += other.waiting();
        else if (
            other.priority == member.priority &&
            other.demand.ready_since < member.demand.ready_since)
            tasks += other.demand.ready;
    }
    return tasks;
}

} // namespace rowq::detail::consume

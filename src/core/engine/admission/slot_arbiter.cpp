#include "core/engine/admission/slot_arbiter.hpp"

#include <algorithm>

namespace rowq::detail::admission {

namespace {

constexpr std::int64_t as_signed(std::size_t count) noexcept {
    return static_cast<std::int64_t>(count);
}

} // namespace

void SlotArbiter::add(int priority, int weight) {
    const auto place = std::ranges::upper_bound(members_, priority, {}, &Member::priority);
    members_.insert(place, {members_.size(), priority, weight});
}

void SlotArbiter::grant(std::span<SlotUse> uses) noexcept {
    std::int64_t room = as_signed(slots_);
    for (const auto& use : uses) room -= as_signed(use.held);
    bool may_prefetch = true;
    for (auto first = members_.begin(); first != members_.end();) {
        const auto last = std::find_if(first, members_.end(), [&](const Member& member) {
            return member.priority != first->priority;
        });
        const std::span peers(first, last);
        for (const auto& member : peers) room -= as_signed(uses[member.index].prefetched);
        for (const auto& member : peers) {
            auto& use = uses[member.index];
            if (!may_prefetch) use.window = {};
            const auto most = std::max<std::int64_t>(room + as_signed(use.window.size), 0);
            use.granted = std::min({use.granted, use.wanted, static_cast<std::size_t>(most)});
            room -= as_signed(use.granted);
        }
        while (const auto granted = grant_turn(peers, uses, room)) room -= granted;
        for (const auto& member : peers)
            may_prefetch &= uses[member.index].wanted + uses[member.index].prefetched == 0;
        first = last;
    }
}

// For each job, each member that wants one earns its weight. The richest gets the jobs and pays for all.
std::int64_t SlotArbiter::grant_turn(
    std::span<Member> peers, std::span<SlotUse> uses, std::int64_t room) noexcept {
    const auto unmet = [&](const Member& one) {
        return as_signed(uses[one.index].wanted - uses[one.index].granted);
    };
    Member* richest = nullptr;
    for (auto& member : peers) {
        if (unmet(member) > 0 && (richest == nullptr || member.credit + member.weight >
                                                            richest->credit + richest->weight))
            richest = &member;
    }
    if (richest == nullptr) return 0;
    auto& use = uses[richest->index];
    // Prefetched jobs would take the room of a member that has yet to use its grant.
    const auto is_about_to_claim = [&](const Member& one) {
        return uses[one.index].window.size == 0 && uses[one.index].granted > 0;
    };
    if (std::ranges::any_of(peers, is_about_to_claim)) use.window = {};
    if (room + as_signed(use.window.refill_below) <= 0) return 0;
    const std::int64_t jobs =
        use.window.size == 0 ? 1 : std::min(room + as_signed(use.window.size), unmet(*richest));
    for (auto& member : peers) {
        if (unmet(member) == 0) continue;
        member.credit += jobs * member.weight;
        richest->credit -= jobs * member.weight;
    }
    use.granted += static_cast<std::size_t>(jobs);
    return jobs;
}

} // namespace rowq::detail::admission

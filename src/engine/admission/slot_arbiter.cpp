#include "engine/admission/slot_arbiter.hpp"

#include <algorithm>

namespace rowq::detail::admission {

void SlotArbiter::add(int priority, int weight) {
    const auto place = std::ranges::upper_bound(members_, priority, {}, &Member::priority);
    members_.insert(place, {members_.size(), priority, weight});
}

void SlotArbiter::grant(std::span<SlotUse> uses) noexcept {
    std::size_t spare = slots_;
    for (const auto& use : uses) spare -= std::min(spare, use.held);
    for (auto first = members_.begin(); first != members_.end();) {
        const auto last = std::find_if(first, members_.end(), [&](const Member& member) {
            return member.priority != first->priority;
        });
        const std::span peers(first, last);
        for (const auto& member : peers) {
            auto& use = uses[member.index];
            use.granted = std::min({use.granted, use.wanted, spare});
            spare -= use.granted;
        }
        while (spare > 0 && grant_one(peers, uses)) --spare;
        first = last;
    }
}

// Each member that wants a slot earns its weight. The richest gets the slot and pays for all.
bool SlotArbiter::grant_one(std::span<Member> peers, std::span<SlotUse> uses) noexcept {
    Member* richest = nullptr;
    std::int64_t earned = 0;
    for (auto& member : peers) {
        if (uses[member.index].granted == uses[member.index].wanted) continue;
        member.credit += member.weight;
        earned += member.weight;
        if (richest == nullptr || member.credit > richest->credit) richest = &member;
    }
    if (richest == nullptr) return false;
    richest->credit -= earned;
    ++uses[richest->index].granted;
    return true;
}

} // namespace rowq::detail::admission

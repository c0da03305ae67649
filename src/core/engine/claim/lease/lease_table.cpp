#include "core/engine/claim/lease/lease_table.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::claim {

LeaseTable::Number LeaseTable::add(Id id, Timestamp token, std::shared_ptr<Cancellation> signal) {
    newest_[id] = ++last_;
    auto& lease =
        leases_.emplace(last_, Lease{std::move(id), token, {}, std::move(signal)}).first->second;
    index_by_expiry(last_, lease);
    return last_;
}

void LeaseTable::index_by_expiry(Number number, Lease& lease) {
    auto& peers = by_expiry_[lease.token];
    lease.expiry_index = peers.size();
    peers.push_back(number);
}

void LeaseTable::unindex(const Lease& lease) {
    const auto found = by_expiry_.find(lease.token);
    auto& peers = found->second;
    leases_.at(peers.back()).expiry_index = lease.expiry_index;
    peers[lease.expiry_index] = peers.back();
    peers.pop_back();
    if (peers.empty()) by_expiry_.erase(found);
}

void LeaseTable::unindex_settling(const Lease& lease) {
    if (--settling_expiries_[lease.token] == 0) settling_expiries_.erase(lease.token);
}

std::optional<LeaseTable::Holder> LeaseTable::supersede(const Id& id) {
    const auto found = newest_.find(id);
    if (found == newest_.end()) return std::nullopt;
    auto& lease = leases_.at(found->second);
    if (lease.state == State::settling || lease.state == State::lost) return std::nullopt;
    unindex(lease);
    blocked_.erase(found->second);
    lease.state = State::lost;
    return Holder{lease.id, lease.signal};
}

void LeaseTable::remove(Number number) {
    const auto found = leases_.find(number);
    if (found == leases_.end()) return;
    const auto& lease = found->second;
    if (lease.state == State::held || lease.state == State::renewing) unindex(lease);
    if (lease.state == State::settling) unindex_settling(lease);
    const auto newest = newest_.find(lease.id);
    if (newest != newest_.end() && newest->second == number) newest_.erase(newest);
    blocked_.erase(number);
    leases_.erase(found);
}

std::optional<Timestamp> LeaseTable::next_round() const {
    if (round_under_way_ || by_expiry_.empty()) return std::nullopt;
    return std::max(by_expiry_.begin()->first - length_ / 2, not_before_);
}

std::vector<LeaseTable::Renewal> LeaseTable::begin_round(Timestamp now) {
    round_under_way_ = true;
    std::vector<Renewal> round;
    const auto fresh = by_expiry_.upper_bound(now + length_ * 3 / 4);
    for (auto peers = by_expiry_.begin(); peers != fresh; ++peers) {
        for (const Number number : peers->second) {
            leases_.at(number).state = State::renewing;
            add_renewals(number, round);
        }
    }
    return round;
}

LeaseTable::Lease* LeaseTable::renewing(Number number) {
    const auto found = leases_.find(number);
    return found != leases_.end() && found->second.state == State::renewing ? &found->second
                                                                            : nullptr;
}

// A renewal skips a locked row, and reports the token that is visible there. The lock may be that of a later
// renewal whose commit is stalled, so the row may yet get a later token.
void LeaseTable::confirm(Lease& lease, Timestamp token) {
    lease.token = token;
    std::erase_if(lease.unconfirmed, [&](Timestamp other) { return other <= token; });
}

bool LeaseTable::renewed(Number number, Timestamp token) {
    auto* lease = renewing(number);
    if (lease == nullptr) return false;
    unindex(*lease);
    blocked_.erase(number);
    confirm(*lease, token);
    lease->state = State::held;
    index_by_expiry(number, *lease);
    return true;
}

std::optional<LeaseTable::Holder> LeaseTable::lost(Number number) {
    auto* lease = renewing(number);
    if (lease == nullptr) return std::nullopt;
    unindex(*lease);
    blocked_.erase(number);
    lease->state = State::lost;
    return Holder{lease->id, lease->signal};
}

void LeaseTable::failed(Number number, std::optional<Timestamp> unconfirmed) {
    auto* lease = renewing(number);
    if (lease == nullptr) return;
    lease->state = State::held;
    if (unconfirmed) lease->unconfirmed.push_back(*unconfirmed);
}

void LeaseTable::blocked(Number number) {
    if (renewing(number) != nullptr) blocked_.try_emplace(number);
    failed(number);
}

std::set<Id> LeaseTable::blocked_ids() const {
    std::set<Id> ids;
    for (const auto& entry : blocked_) ids.insert(leases_.at(entry.first).id);
    return ids;
}

void LeaseTable::guarded(const std::set<Id>& ids, Timestamp until, Timestamp now) {
    for (auto& [number, blocked] : blocked_) {
        const auto& lease = leases_.at(number);
        const bool unbroken = std::max(lease.token, blocked.guarded_until) > now;
        blocked.guarded_until = unbroken && ids.contains(lease.id) ? until : Timestamp{};
    }
}

bool LeaseTable::has_ended(Number number, Timestamp now) const {
    const auto blocked = blocked_.find(number);
    if (blocked != blocked_.end() && blocked->second.guarded_until > now) return false;
    return std::ranges::all_of(tokens(number), [&](Timestamp end) { return end <= now; });
}

void LeaseTable::end_round(Timestamp next_not_before) {
    round_under_way_ = false;
    not_before_ = next_not_before;
}

std::optional<Timestamp> LeaseTable::next_expiry() const {
    const auto next = by_expiry_.upper_bound(reported_until_);
    auto earliest = next == by_expiry_.end() ? Timestamp::max() : next->first;
    for (const auto& [number, blocked] : blocked_) {
        if (blocked.overdue) earliest = std::min(earliest, blocked.guarded_until);
    }
    return earliest == Timestamp::max() ? std::nullopt : std::optional(earliest);
}

std::vector<LeaseTable::Holder> LeaseTable::ended(Timestamp now) {
    std::vector<Holder> holder;
    reported_until_ = std::min(reported_until_, now); // the wall clock may have stepped back
    const auto rest = by_expiry_.upper_bound(now);
    for (auto peers = by_expiry_.upper_bound(reported_until_); peers != rest; ++peers) {
        for (const Number number : peers->second) {
            const auto& lease = leases_.at(number);
            if (const auto blocked = blocked_.find(number); blocked != blocked_.end())
                blocked->second.overdue = true;
            else
                holder.push_back({lease.id, lease.signal});
        }
    }
    for (auto& [number, blocked] : blocked_) {
        if (!blocked.overdue || blocked.guarded_until > now) continue;
        blocked.overdue = false;
        const auto& lease = leases_.at(number);
        if (lease.state != State::settling) holder.push_back({lease.id, lease.signal});
    }
    reported_until_ = now;
    return holder;
}

bool LeaseTable::begin_settling(Number number) {
    const auto found = leases_.find(number);
    if (found == leases_.end()) return true;
    auto& lease = found->second;
    if (lease.state == State::renewing) return false;
    if (lease.state != State::held) return true;
    ++settling_expiries_[lease.token];
    unindex(lease);
    lease.state = State::settling;
    return true;
}

Timestamp LeaseTable::oldest_expiry() const noexcept {
    const auto is_guarded = [&](Number number) {
        const auto blocked = blocked_.find(number);
        return blocked != blocked_.end() && blocked->second.guarded_until != Timestamp{};
    };
    const auto settling =
        settling_expiries_.empty() ? Timestamp::max() : settling_expiries_.begin()->first;
    for (const auto& [expiry, numbers] : by_expiry_) {
        if (!std::ranges::all_of(numbers, is_guarded)) return std::min(expiry, settling);
    }
    return settling;
}

void LeaseTable::resume(Number number) {
    auto& lease = leases_.at(number);
    if (lease.state != State::settling) return;
    const auto newest = newest_.find(lease.id);
    if (newest == newest_.end() || newest->second != number) return;
    unindex_settling(lease);
    lease.state = State::held;
    index_by_expiry(number, lease);
}

void LeaseTable::extended(Number number, Timestamp token, bool certain) {
    auto& lease = leases_.at(number);
    if (lease.state != State::settling) return;
    if (certain) {
        if (token != lease.token) blocked_.erase(number);
        unindex_settling(lease);
        ++settling_expiries_[token];
        confirm(lease, token);
    } else if (std::ranges::find(lease.unconfirmed, token) == lease.unconfirmed.end()) {
        lease.unconfirmed.push_back(token);
    }
}

void LeaseTable::add_renewals(Number number, std::vector<Renewal>& round) const {
    const auto& lease = leases_.at(number);
    // Renewal results are matched by row id, so a superseded lease must be left out or it would
    // adopt its successor's token.
    const auto newest = newest_.find(lease.id);
    if (lease.state != State::renewing && (newest == newest_.end() || newest->second != number))
        return;
    round.push_back({number, lease.id, lease.token});
    for (const Timestamp unconfirmed : lease.unconfirmed)
        round.push_back({number, lease.id, unconfirmed});
}

LeaseTable::Tokens LeaseTable::tokens(Number number) const {
    const auto found = leases_.find(number);
    if (found == leases_.end()) return {};
    Tokens tokens;
    tokens.push_back(found->second.token);
    for (const Timestamp unconfirmed : found->second.unconfirmed) tokens.push_back(unconfirmed);
    return tokens;
}

} // namespace rowq::detail::claim

// Lease state transitions.
#include "claim/lease/lease_table.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::claim {

LeaseTable::Number LeaseTable::add(Id id, Timestamp token, std::shared_ptr<Cancellation> signal) {
    newest_[id] = ++last_;
    auto& lease =
        leases_.emplace(last_, Lease{std::move(id), token, {}, std::move(signal)}).first->second;
    enter(last_, lease);
    return last_;
}

void LeaseTable::enter(Number number, Lease& lease) {
    auto& together = by_end_[lease.token];
    lease.place = together.size();
    together.push_back(number);
}

void LeaseTable::leave(const Lease& lease) {
    const auto found = by_end_.find(lease.token);
    auto& together = found->second;
    leases_.at(together.back()).place = lease.place;
    together[lease.place] = together.back();
    together.pop_back();
    if (together.empty()) by_end_.erase(found);
}

void LeaseTable::leave_settling(const Lease& lease) {
    if (--settling_ends_[lease.token] == 0) settling_ends_.erase(lease.token);
}

std::optional<LeaseTable::Concerned> LeaseTable::supersede(const Id& id) {
    const auto found = newest_.find(id);
    if (found == newest_.end()) return std::nullopt;
    auto& lease = leases_.at(found->second);
    if (lease.state == State::settling || lease.state == State::lost) return std::nullopt;
    leave(lease);
    lease.state = State::lost;
    return Concerned{lease.id, lease.signal};
}

void LeaseTable::remove(Number number) {
    const auto found = leases_.find(number);
    if (found == leases_.end()) return;
    const auto& lease = found->second;
    if (lease.state == State::held || lease.state == State::renewing) leave(lease);
    if (lease.state == State::settling) leave_settling(lease);
    const auto newest = newest_.find(lease.id);
    if (newest != newest_.end() && newest->second == number) newest_.erase(newest);
    leases_.erase(found);
}

std::optional<Timestamp> LeaseTable::next_round() const {
    if (round_under_way_ || by_end_.empty()) return std::nullopt;
    return std::max(by_end_.begin()->first - length_ / 2, not_before_);
}

std::vector<LeaseTable::Renewal> LeaseTable::begin_round(Timestamp now) {
    round_under_way_ = true;
    std::vector<Renewal> round;
    const auto fresh = by_end_.upper_bound(now + length_ * 3 / 4);
    for (auto together = by_end_.begin(); together != fresh; ++together) {
        for (const Number number : together->second) {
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

void LeaseTable::renewed(Number number, Timestamp token) {
    auto* lease = renewing(number);
    if (lease == nullptr) return;
    leave(*lease);
    lease->token = token;
    lease->maybe.clear();
    lease->state = State::held;
    enter(number, *lease);
}

std::optional<LeaseTable::Concerned> LeaseTable::lost(Number number) {
    auto* lease = renewing(number);
    if (lease == nullptr) return std::nullopt;
    leave(*lease);
    lease->state = State::lost;
    return Concerned{lease->id, lease->signal};
}

void LeaseTable::failed(Number number, std::optional<Timestamp> maybe) {
    auto* lease = renewing(number);
    if (lease == nullptr) return;
    lease->state = State::held;
    if (maybe) lease->maybe.push_back(*maybe);
}

void LeaseTable::end_round(Timestamp next_not_before) {
    round_under_way_ = false;
    not_before_ = next_not_before;
}

std::optional<Timestamp> LeaseTable::next_end() const {
    const auto next = by_end_.upper_bound(told_until_);
    return next == by_end_.end() ? std::nullopt : std::optional(next->first);
}

std::vector<LeaseTable::Concerned> LeaseTable::ended(Timestamp now) {
    std::vector<Concerned> concerned;
    told_until_ = std::min(told_until_, now); // the wall clock may have stepped back
    const auto rest = by_end_.upper_bound(now);
    for (auto together = by_end_.upper_bound(told_until_); together != rest; ++together) {
        for (const Number number : together->second) {
            const auto& lease = leases_.at(number);
            concerned.push_back({lease.id, lease.signal});
        }
    }
    told_until_ = now;
    return concerned;
}

bool LeaseTable::begin_settling(Number number) {
    const auto found = leases_.find(number);
    if (found == leases_.end()) return true;
    auto& lease = found->second;
    if (lease.state == State::renewing) return false;
    if (lease.state != State::held) return true;
    ++settling_ends_[lease.token];
    leave(lease);
    lease.state = State::settling;
    return true;
}

Timestamp LeaseTable::oldest_end() const noexcept {
    const auto first = [](const auto& ends) {
        return ends.empty() ? Timestamp::max() : ends.begin()->first;
    };
    return std::min(first(by_end_), first(settling_ends_));
}

void LeaseTable::resume(Number number) {
    auto& lease = leases_.at(number);
    if (lease.state != State::settling) return;
    const auto newest = newest_.find(lease.id);
    if (newest == newest_.end() || newest->second != number) return;
    leave_settling(lease);
    lease.state = State::held;
    enter(number, lease);
}

void LeaseTable::extended(Number number, Timestamp token, bool certain) {
    auto& lease = leases_.at(number);
    if (lease.state != State::settling) return;
    if (certain) {
        leave_settling(lease);
        ++settling_ends_[token];
        lease.token = token;
        lease.maybe.clear();
    } else if (std::ranges::find(lease.maybe, token) == lease.maybe.end()) {
        lease.maybe.push_back(token);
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
    for (const Timestamp maybe : lease.maybe) round.push_back({number, lease.id, maybe});
}

LeaseTable::Tokens LeaseTable::tokens(Number number) const {
    const auto found = leases_.find(number);
    if (found == leases_.end()) return {};
    Tokens tokens;
    tokens.push_back(found->second.token);
    for (const Timestamp maybe : found->second.maybe) tokens.push_back(maybe);
    return tokens;
}

} // namespace rowq::detail::claim

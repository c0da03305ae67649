#include "core/engine/consume/deliver/redelivery_backoff.hpp"

#include "core/foundation/base/backoff.hpp"

#include <algorithm>

namespace rowq::detail::consume {

bool RedeliveryBackoff::record_return(const Id& id, Time now) {
    const int delayed_returns = ++history(id, now).returns - undelayed_returns;
    if (delayed_returns < 1) return false;
    exclude(id, Exclusion::delayed, now + Backoff{first_delay, max_delay}.delay(delayed_returns));
    return delayed_returns == 1;
}

void RedeliveryBackoff::record_due_time(const Id& id, std::optional<Timestamp> due_at, Time now) {
    History& job = history(id, now);
    if (due_at > job.due_at) job = {};
    job.due_at = due_at;
}

bool RedeliveryBackoff::record_conflict(const Id& id, Time now) {
    return ++history(id, now).conflicts > free_conflicts;
}

void RedeliveryBackoff::set_min_attempt(
    const Id& id, int attempt, Time now, std::size_t fingerprint) {
    History& job = history(id, now);
    job.min_attempt = attempt;
    job.fingerprint = fingerprint;
}

int RedeliveryBackoff::min_attempt(const Id& id, std::size_t fingerprint) const {
    for (const auto* generation : {&recent_, &older_}) {
        const auto found = generation->find(id);
        if (found == generation->end()) continue;
        const History& job = found->second;
        return job.fingerprint == 0 || job.fingerprint == fingerprint ? job.min_attempt : 0;
    }
    return 0;
}

bool RedeliveryBackoff::take_rejection(const Id& id) {
    for (auto* generation : {&recent_, &older_}) {
        const auto found = generation->find(id);
        if (found != generation->end()) return std::exchange(found->second.rejected, false);
    }
    return false;
}

void RedeliveryBackoff::quarantine(const Id& id, Time now) {
    using namespace std::chrono_literals;
    exclude(id, Exclusion::delayed, now + Backoff{250ms, 1min}.delay(history(id, now).returns));
}

bool RedeliveryBackoff::delay_once(const Id& id, int attempt, Time until, Time now) {
    if (std::exchange(history(id, now).delayed_attempt, attempt) == attempt) return false;
    delay(id, until);
    return true;
}

void RedeliveryBackoff::skip(const Id& id, Time until) { exclude(id, Exclusion::skipped, until); }

void RedeliveryBackoff::forget(const Id& id) {
    recent_.erase(id);
    older_.erase(id);
}

bool RedeliveryBackoff::advance(Time now) {
    drop_old_histories(now);
    while (next_expiry() <= now) {
        excluded_.erase(expiries_.begin()->second);
        expiries_.erase(expiries_.begin());
        changed_ = true;
    }
    return std::exchange(changed_, false);
}

RedeliveryBackoff::Exclusions RedeliveryBackoff::exclusions() const {
    Exclusions result;
    for (const auto& [id, exclusion] : excluded_) {
        result.all.push_back(id);
        if (exclusion == Exclusion::skipped) result.skipped.push_back(id);
    }
    return result;
}

bool RedeliveryBackoff::has_delayed() const {
    return std::ranges::any_of(
        excluded_, [](const auto& entry) { return entry.second == Exclusion::delayed; });
}

RedeliveryBackoff::Time RedeliveryBackoff::next_expiry() const noexcept {
    return expiries_.empty() ? Time::max() : expiries_.begin()->first;
}

RedeliveryBackoff::History& RedeliveryBackoff::history(const Id& id, Time now) {
    drop_old_histories(now);
    recent_.insert(older_.extract(id));
    return recent_[id];
}

void RedeliveryBackoff::drop_old_histories(Time now) {
    const auto age = now - recent_since_;
    if (age < retention && recent_.size() < max_jobs) return;
    older_ = std::exchange(recent_, {});
    if (age >= 2 * retention) older_.clear();
    recent_since_ = now;
}

void RedeliveryBackoff::exclude(const Id& id, Exclusion exclusion, Time until) {
    if (!excluded_.emplace(id, exclusion).second) return;
    expiries_.emplace(until, id);
    changed_ = true;
}

} // namespace rowq::detail::consume

#include "features/limits/limit_book.hpp"

#include "features/limits/own_limits.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::limits {

// A refund must not return more than was taken. So the sum keeps the time of its oldest token, and
// cannot be refunded at all if the rate or the price has changed between two answers, or one of them came from a stock.
void Allowance::Entry::answer(LimitAccount::Grant& available) {
    const auto jobs = std::min(asked, available.jobs);
    is_short = jobs < std::exchange(asked, 0);
    available.jobs -= jobs;
    if (grant.jobs == 0) grant = {0, {}, available.taken_at, available.rate, available.price};
    const bool is_alike = grant.rate == available.rate && grant.price == available.price;
    if (grant.jobs > 0 && jobs > 0 && (!is_alike || grant.price == 0)) grant.rate.reset();
    grant.jobs += jobs;
    grant.retry_at = available.retry_at;
}

void LimitBook::set_limits(std::vector<Limit> limits) {
    limits_ = std::move(limits);
    for (auto& [id, one] : accounts_) one.set_limit(limit_for(id));
}

void LimitBook::set_own_limit(const AccountId& id, const Limit& own) {
    if (const auto old = own_limits_.extract(id)) {
        if (const auto& rate = old.mapped().rate)
            own_leads_.erase(own_leads_.find(TokenBucket::max_lead(*rate)));
        if (old.mapped().concurrency) --own_concurrencies_;
    }
    if (own.rate) own_leads_.insert(TokenBucket::max_lead(*own.rate));
    if (own.concurrency) ++own_concurrencies_;
    if (own.rate || own.concurrency) own_limits_[id] = own;
    for (const auto& limit : limits_) {
        const auto found = accounts_.find({limit.queue, id.usage_row});
        if (found != accounts_.end()) found->second.set_limit(limit_for(found->first));
    }
}

std::vector<std::string> LimitBook::queues_with_own_limits() const {
    std::vector<std::string> queues;
    for (auto next = own_limits_.begin(); next != own_limits_.end();
         next = own_limits_.upper_bound({queues.back(), INT64_MAX}))
        queues.push_back(next->first.queue);
    return queues;
}

bool LimitBook::has_limit(const AccountId& id) const {
    const auto limit = limit_for(id);
    return limit.concurrency || limit.rate;
}

bool LimitBook::limits_concurrency() const noexcept {
    return own_concurrencies_ > 0 ||
           std::ranges::any_of(limits_, [](auto& limit) { return limit.concurrency.has_value(); });
}

// An account whose limit was removed has an empty one, and lives on until its slots are returned.
Limit LimitBook::limit_for(const AccountId& id) const {
    const auto found = std::ranges::find_if(limits_, [&](const Limit& limit) {
        return limit.queue == id.queue && limit.per_partition_key == id.is_of_key();
    });
    if (found == limits_.end()) return {};
    if (own_limits_.empty() || !id.is_of_key()) return *found;
    auto own = own_limits_.find(id);
    if (own == own_limits_.end()) own = own_limits_.find({"", id.usage_row});
    return own == own_limits_.end() ? *found : with_own_values(*found, own->second);
}

LimitAccount& LimitBook::account(const AccountId& id) {
    if (const auto found = accounts_.find(id); found != accounts_.end()) return found->second;
    return accounts_.try_emplace(id, limit_for(id), lease_).first->second;
}

const LimitAccount* LimitBook::find(const AccountId& id) const {
    const auto found = accounts_.find(id);
    return found != accounts_.end() ? &found->second : nullptr;
}

bool LimitBook::charge(const Job& job, std::span<const AccountId> ids, Allowance& allowance) {
    for (const auto& id : ids) {
        const auto& entry = allowance.entries[id];
        if (entry.charged == entry.grant.jobs) return false;
    }
    for (const auto& id : ids) {
        auto& entry = allowance.entries[id];
        charges_.emplace(&job, Charge{id, entry.grant});
        ++entry.charged;
    }
    return true;
}

void LimitBook::close(const Allowance& allowance, Time now) {
    for (const auto& [id, entry] : allowance.entries) {
        const auto unused = entry.grant.jobs - entry.charged;
        if (unused == 0) continue;
        account(id).free_slots(unused, now);
        account(id).refund(entry.grant, unused);
    }
}

void LimitBook::adopt(const Job& job, const AccountId& id) {
    const auto [first, last] = charges_.equal_range(&job);
    if (std::any_of(first, last, [&](const auto& entry) { return entry.second.account == id; }))
        return;
    account(id).add_job();
    charges_.emplace(&job, Charge{id});
}

bool LimitBook::finish(const Job& job, bool unstarted, Time now) noexcept {
    const auto [first, last] = charges_.equal_range(&job);
    for (auto entry = first; entry != last; ++entry) {
        auto& one = accounts_.find(entry->second.account)->second; // it has jobs, so it is not idle
        one.finish_job(now);
        if (unstarted) one.refund(entry->second.grant, 1);
    }
    return charges_.erase(&job) > 0;
}

} // namespace rowq::detail::limits

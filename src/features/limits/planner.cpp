#include "features/limits/planner.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::limits {

namespace {

// The longest that a job may occupy a slot while it waits for a worker. The consumer prefetches
// for half of this time, which is then as much as without a limit.
constexpr std::chrono::microseconds max_wait_in_slot = std::chrono::milliseconds(800);

const Limit* limit_per_key(const std::shared_ptr<const Limits>& limits) {
    if (!limits) return nullptr;
    const auto found = std::ranges::find_if(limits->all, &Limit::per_partition_key);
    return found == limits->all.end() ? nullptr : &*found;
}

// Spreads the jobs of each key over the claim, so that the last key does not wait for all others.
void interleave(const Planner::Shares& shares, std::size_t size, claim::ClaimResult& claimed) {
    std::multimap<std::size_t, std::unique_ptr<claim::ClaimedJob>> by_place;
    auto* job = claimed.rows.begin();
    for (const auto& share : shares) {
        for (std::size_t i = 0; i < share.claimed; ++i)
            by_place.emplace(i * size / share.limit, std::move(*job++));
    }
    job = claimed.rows.begin();
    for (auto& [place, one] : by_place) *job++ = std::move(one);
}

} // namespace

bool Planner::set_limits(const Limits& limits) {
    if (limits_ ? limits == *limits_ : !limits.any()) return false;
    book_.set_limits(limits.all);
    limits_ = limits.any() ? std::make_shared<const Limits>(limits) : nullptr;
    throttled_.clear();
    rate_reached_until_ = slots_reached_until_ = {};
    wake();
    ++version_;
    return true;
}

void Planner::set_own_limit(const Limit& own) {
    const auto& key = own.partition_key.value();
    book_.set_own_limit(
        {config_.reads_every_queue ? own.queue : "", key_usage_row(key_collation_, key)}, own);
    throttled_.erase(config_.reads_every_queue ? own.queue : key);
    wake();
    ++version_;
}

Restrictions Planner::restrictions(Time now) const {
    using Prefetch = Restrictions::Prefetch;
    Restrictions restrictions{.version = version_};
    // A new key cannot overtake prefetched jobs, and those also occupy slots.
    if (config_.fair || limits_) restrictions.prefetch = Prefetch::minimal;
    if (!limits_) return restrictions;

    auto wait = std::min(max_wait_in_slot, book_.max_own_lead());
    for (const auto& limit : limits_->all) {
        const auto* account = limit.per_partition_key ? nullptr : book_.find({limit.queue});
        if (account != nullptr)
            wait = std::min(wait, account->max_lead());
        else if (limit.rate)
            wait = std::min(wait, TokenBucket::max_lead(*limit.rate));
    }
    restrictions.max_wait = wait;
    restrictions.settles_at_once = now < slots_reached_until_;
    if (restrictions.settles_at_once) restrictions.prefetch = Prefetch::brief;
    if (now < rate_reached_until_ || wait.count() == 0) restrictions.prefetch = Prefetch::none;
    // Each rejected job costs a release. Doubling bounds those at two for each job that starts.
    if (config_.may_overclaim && (config_.reads_every_queue || limit_per_key(limits_) != nullptr))
        restrictions.max_claim = std::max<std::size_t>(2 * last_admitted_, 1);
    return restrictions;
}

ClaimPlan Planner::begin(std::size_t jobs, Time now, Names paused) {
    ClaimPlan plan{
        .size = jobs,
        .limits = limits_,
        .takes_turns = config_.can_name_keys && (config_.fair || limit_per_key(limits_) != nullptr),
        .excluded = std::move(paused),
        .wake_ups = wake_ups_};
    if (!limits_) return plan;
    if (limits_->stop_all()) throw Error(ErrorCode::invalid_config, limits_->problem);
    plan.excluded.insert(limits_->closed_queues.begin(), limits_->closed_queues.end());
    apply_throttles(plan, now);
    if (turns_.empty() && knows_all_keys(now)) plan.size = 0;
    if (config_.reads_every_queue || plan.size == 0) return plan;
    for (const auto& limit : limits_->all) {
        if (!limit.per_partition_key)
            plan.allowance.entries[{limit.queue}].asked = static_cast<std::int64_t>(plan.size);
    }
    return plan;
}

// Asks the accounts each time, so that no end of a job and no refund can be missed.
void Planner::apply_throttles(ClaimPlan& plan, Time now) {
    const bool are_many =
        throttled_.size() >= claim::KeyWatch::many_keys && !config_.reads_every_queue;
    std::erase_if(throttled_, [&](const auto& entry) {
        const auto& [name, throttle] = entry;
        const auto* const account = are_many ? book_.find(throttle.account) : nullptr;
        const Time next_token =
            std::max(throttle.not_before, account != nullptr ? account->next_token() : Time{});
        if (are_many && next_token > now + recheck_interval) {
            plan.without_token.emplace_back(name, next_token);
            return true;
        }
        const Time until = throttle.not_before > now
                               ? throttle.not_before
                               : book_.account(throttle.account).await_room(now);
        if (until <= now) {
            if (throttle.key) turns_.put_last(*throttle.key);
            return true;
        }
        if (!throttle.key) plan.excluded.insert(name);
        hold_back(plan, throttle.account, until);
        return false;
    });
}

bool Planner::needs_due_jobs(const ClaimPlan& plan) const {
    return std::ranges::any_of(plan.allowance.entries, [&](const auto& entry) {
        const auto* const account = book_.find(entry.first);
        return account == nullptr || !account->has_stock();
    });
}

void Planner::fit_size(ClaimPlan& plan, Time now) {
    for (const auto& [id, entry] : plan.allowance.entries) {
        plan.size = std::min(plan.size, static_cast<std::size_t>(entry.grant.jobs));
        if (entry.grant.jobs == 0) hold_back(plan, id, entry.grant.retry_at);
        if (entry.grant.retry_at > now) mark_reached(book_.account(id).is_full(), now);
    }
}

// Turns are taken before the claim and corrected after it, so the claims of row and advisory locks
// can run side by side. A batch holds the jobs of one key, and counts as one job.
Planner::Shares Planner::next_turns(ClaimPlan& plan, std::size_t jobs) {
    auto shares = turns_.take(config_.batches ? 1 : jobs);
    std::erase_if(shares, [&](const claim::KeyShare& share) {
        const bool is_excluded = plan.is_excluded_key && plan.is_excluded_key(share.key);
        if (is_excluded) turns_.remove(share.key);
        return is_excluded;
    });
    for (auto& share : shares) {
        if (config_.batches) share.limit = jobs;
        if (const auto id = key_account(plan, share.key))
            plan.allowance.entries[*id].asked += static_cast<std::int64_t>(share.limit);
    }
    return shares;
}

void Planner::fit_turns(ClaimPlan& plan, Shares& shares) {
    for (auto& share : shares) {
        const auto id = key_account(plan, share.key);
        if (!id) continue;
        auto& entry = plan.allowance.entries[*id]; // new if the key has just got its own limit
        share.limit =
            std::min(share.limit, static_cast<std::size_t>(entry.grant.jobs - entry.planned));
        entry.planned += static_cast<std::int64_t>(share.limit);
        if (share.limit == 0) throttle_key(plan, share.key, *id);
    }
    std::erase_if(shares, [](const claim::KeyShare& share) { return share.limit == 0; });
}

void Planner::end_turns(ClaimPlan& plan, const Shares& shares, claim::ClaimResult& claimed) {
    const auto* job = claimed.rows.begin();
    for (const auto& share : shares) {
        for (const auto* const end = job + share.claimed; job != end; ++job) {
            if (plan.limits) plan.named_keys[&(*job)->content] = as_text(share.key);
        }
        if (share.claimed > 0) turns_.served(share.key);
        const auto id = key_account(plan, share.key);
        if (share.exhausted) {
            turns_.remove(share.key);
            plan.exhausted.insert(share.key);
        } else if (id && plan.allowance.entries[*id].is_short && turns_.contains(share.key)) {
            throttle_key(plan, share.key, *id);
        }
    }
    if (claimed.blocked) wake(); // a key whose jobs were locked has left, and must be found again
    interleave(shares, plan.size, claimed);
}

// A key that is not remembered is found again by a later search.
void Planner::throttle_key(ClaimPlan& plan, const Value& key, const AccountId& id) {
    turns_.remove(key);
    plan.exhausted.insert(key);
    hold_back(plan, id, plan.allowance.entries.at(id).grant.retry_at);
    if (plan.limits == limits_ && throttled_.size() < TurnOrder::max_keys)
        throttled_[as_text(key).value()] = {id, key};
}

// Where polls take the place of notifications, no wake-up announces the job of another key. So each poll must search.
bool Planner::knows_all_keys(Time now) const noexcept {
    constexpr std::chrono::milliseconds max_age{150};
    return !throttled_.empty() && searched_wake_ups_ == wake_ups_ &&
           now < std::min(next_search_, next_search_ - config_.search_interval + max_age);
}

std::vector<Value> Planner::known_keys(const ClaimPlan& plan) const {
    if (plan.retry_at == Time::max() || throttled_.size() > DueKeys::max_known)
        return turns_.keys(DueKeys::max_known);
    auto keys = turns_.keys(DueKeys::max_known - throttled_.size());
    for (const auto& [name, throttle] : throttled_) keys.push_back(throttle.key.value());
    return keys;
}

void Planner::add_keys(const ClaimPlan& plan, DueKeys::Found found, bool completes, Time now) {
    if (plan.is_excluded_key) std::erase_if(found.keys, plan.is_excluded_key);
    if (!found.keys.empty()) saw_due_jobs(now);
    std::erase_if(found.keys, [&](const Value& key) { return plan.exhausted.contains(key); });
    // Processes that visit the keys in the same order catch up with each other, and then all ask
    // for the slots of the same keys.
    if (limit_per_key(plan.limits) != nullptr) std::ranges::shuffle(found.keys, random_);
    turns_.add(found.keys, found.with_one_job);
    if (!completes) return;
    searched_wake_ups_ = plan.wake_ups;
    next_search_ = now + config_.search_interval;
}

void Planner::ask_for(ClaimPlan& plan, const claim::ClaimResult& claimed) const {
    if (!plan.limits) return;
    std::map<AccountId, std::int64_t> needed;
    for (const auto& job : claimed.rows) {
        if (is_excluded(plan, job->content)) continue;
        for (const auto& id : accounts_of(plan, job->content)) {
            auto& entry = plan.allowance.entries[id];
            if (++needed[id] > entry.grant.jobs) ++entry.asked;
        }
    }
}

Admitted Planner::admit(ClaimPlan& plan, claim::ClaimResult claimed, Time now) {
    Admitted result{std::move(claimed)};
    if (!plan.limits && plan.excluded.empty()) return result;
    if (result.full && !result.rows.empty()) saw_due_jobs(now);
    if (!result.full && plan.size > 0 && plan.retry_at == Time::max()) jobs_due_until_ = {};
    bool admitted = true;
    for (auto& job : std::exchange(result.rows, {})) {
        const bool excluded = is_excluded(plan, job->content);
        const bool follows_rejected = job->place > 0 && !admitted;
        const auto accounts = accounts_of(plan, job->content);
        admitted =
            !excluded && !follows_rejected && book_.charge(*job->signal, accounts, plan.allowance);
        result.evaded_filter |= excluded || (!admitted && plan.takes_turns);
        if (admitted)
            result.rows.push_back(std::move(job));
        else
            result.rejected.push_back(std::move(job));
    }
    book_.close(plan.allowance, now);
    if (plan.size > 0) last_admitted_ = result.rows.size();
    if (config_.can_name_keys || plan.limits != limits_) return result;
    for (const auto& job : result.rows) throttle_after(plan, job->content, false, now);
    for (const auto& job : result.rejected) throttle_after(plan, job->content, true, now);
    return result;
}

// Leaves the job's key or FIFO group out of later claims, if its next job would be rejected. Each try
// costs a claim and a release, so the throttle does not end early to look for others' refunds.
void Planner::throttle_after(ClaimPlan& plan, const Content& job, bool rejected, Time now) {
    for (const auto& id : accounts_of(plan, job)) {
        if (!config_.reads_every_queue && !id.is_of_key()) continue;
        // A queue's next job may have another key, and that key may have a token.
        if (config_.reads_every_queue && id.is_of_key() && !rejected) continue;
        auto& account = book_.account(id);
        const Time until = std::max(account.await_room(now), account.next_token());
        if (until <= now) continue;
        if (rejected) hold_back(plan, id, until);
        auto& throttle = throttled_[*name_of(job)];
        throttle = {id, std::nullopt, std::max(throttle.not_before, account.next_token())};
    }
}

void Planner::hold_back(ClaimPlan& plan, const AccountId& id, Time until) {
    plan.retry_at = std::min(plan.retry_at, until);
    if (plan.waits_for_slot) return;
    const auto* const account = book_.find(id);
    plan.waits_for_slot = account != nullptr && account->is_full();
}

void Planner::wait_for_limit(const ClaimPlan& plan, Admitted& result, Time now) {
    result.blocked = true;
    result.limited_until = plan.retry_at;
    Time time = std::min<Time>(plan.retry_at, now + recheck_interval);
    if (!throttled_.empty() && now < next_search_) time = std::min(time, next_search_);
    result.rescan_at = std::min(result.rescan_at.value_or(time), time);
    // Throttled keys slow nothing down as long as other keys keep the workers busy.
    if (result.rows.empty() || !result.full) mark_reached(plan.waits_for_slot, now);
}

void Planner::mark_reached(bool for_slot, Time now) noexcept {
    (for_slot ? slots_reached_until_ : rate_reached_until_) = now + recheck_interval;
}

void Planner::adopt(const Content& job, const LimitBook::Job& signal) {
    for (const auto& id : accounts_of({.limits = limits_}, job)) book_.adopt(signal, id);
}

bool Planner::finish(
    const Content& job, const LimitBook::Job& signal, bool unstarted, Time now) noexcept {
    if (!book_.finish(signal, unstarted, now) || !unstarted || name_of(job) == nullptr)
        return false;
    if (const auto found = throttled_.find(*name_of(job)); found != throttled_.end())
        found->second.not_before = {};
    return true;
}

std::optional<AccountId> Planner::key_account(const ClaimPlan& plan, const Value& key) const {
    const Limit* const limit = limit_per_key(plan.limits);
    const auto text = limit != nullptr ? as_text(key) : std::nullopt;
    if (!text) return std::nullopt;
    return account_of_key(plan, *limit, *text);
}

// Without values for all keys, only those with their own have an account. One that has asked for room keeps it.
std::optional<AccountId> Planner::account_of_key(
    const ClaimPlan& plan, const Limit& limit, const std::string& key) const {
    AccountId id{limit.queue, key_usage_row(key_collation_, key)};
    if (limit.concurrency || limit.rate || plan.allowance.entries.contains(id) ||
        book_.has_limit(id))
        return id;
    return std::nullopt;
}

// A queue column on MySQL may ignore case, so that a job spells its queue differently.
std::vector<AccountId> Planner::accounts_of(const ClaimPlan& plan, const Content& job) const {
    const auto folded = [&](const std::string& name) { return queue_collation_.folded(name); };
    std::vector<AccountId> accounts;
    if (!plan.limits) return accounts;
    const auto named = plan.named_keys.find(&job);
    const auto& key = named != plan.named_keys.end() ? named->second : job.partition_key;
    for (const auto& limit : plan.limits->all) {
        if (config_.reads_every_queue && folded(limit.queue) != folded(job.queue)) continue;
        if (!limit.per_partition_key)
            accounts.push_back({limit.queue, queue_usage_row});
        else if (auto id = key ? account_of_key(plan, limit, *key) : std::nullopt)
            accounts.push_back(std::move(*id));
    }
    return accounts;
}

// The name by which a claim can leave out the job's FIFO group or key. Null if it has none.
const std::string* Planner::name_of(const Content& job) const noexcept {
    if (config_.reads_every_queue) return &job.queue;
    return job.partition_key ? &*job.partition_key : nullptr;
}

bool Planner::is_excluded(const ClaimPlan& plan, const Content& job) const {
    const auto* const name = name_of(job);
    return name != nullptr && plan.excluded.contains(*name);
}

} // namespace rowq::detail::limits

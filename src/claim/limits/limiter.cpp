#include "claim/limits/limiter.hpp"

#include "base/backoff.hpp"

#include <algorithm>
#include <exception>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

using namespace std::chrono_literals;

namespace {

// How often a row is tried while other processes keep changing it first.
constexpr int max_ledger_tries = 8;

// An unused HolderLock keeps its connection for this long.
constexpr auto holder_lock_linger = 30s;

// A statement that hangs holds up all renewals, so it must fail long before the slots expire.
db::Limits ledger_timeouts(std::chrono::milliseconds lease) {
    const auto response = std::max<std::chrono::milliseconds>(1s, lease / 4);
    return {.response = response, .lock = response / 2};
}

} // namespace

Limiter::~Limiter() {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
}

bool Limiter::configure(
    const SubscriptionLimits& limits, std::shared_ptr<const sql::LimitSql> sql) {
    const std::lock_guard lock(mutex_);
    if (limits == limits_) return false;
    if (!thread_.joinable()) {
        ledger_.emplace(queue_.database, std::move(sql), ledger_timeouts(queue_.lease));
        holder_lock_.emplace(queue_.database, *ledger_);
        thread_ = std::jthread([this] { maintain(); });
        was_active_ = true;
    }
    limits_ = limits;
    for (auto& [bucket, one] : accounts_) one.set_limit(limit_for(bucket, one.limit().queue));
    active_ = limits.any();
    return true;
}

SubscriptionLimits Limiter::limits() const {
    const std::lock_guard lock(mutex_);
    return limits_;
}

// An account whose limit was removed still needs the name of its `queue`, to return its slots.
Limit Limiter::limit_for(LimitBucket bucket, const std::string& queue) const {
    const auto& limit = bucket == queue_bucket ? limits_.whole_queue : limits_.per_key;
    return limit.value_or(Limit{.queue = queue});
}

LimitAccount& Limiter::account(LimitBucket bucket) {
    if (const auto found = accounts_.find(bucket); found != accounts_.end()) return found->second;
    if (accounts_.empty()) changed_.notify_all();
    return accounts_.try_emplace(bucket, limit_for(bucket, queue_.name), queue_.lease)
        .first->second;
}

Limiter::Reservation Limiter::reserve(LimitBucket bucket, std::size_t jobs) {
    const auto wanted = static_cast<std::int64_t>(jobs);
    const std::lock_guard database_lock(database_mutex_);
    check_holder_lock();
    Lock lock(mutex_);
    if (const auto grant = account(bucket).try_reserve(wanted, Time::clock::now()))
        return {bucket, *grant};
    if (const auto grant = synchronize(lock, bucket, wanted)) return {bucket, *grant};
    const auto delay = Backoff{10ms, 10ms}.delay(1, random_jitter());
    return {bucket, {.retry_at = Time::clock::now() + delay}};
}

bool Limiter::confirm(
    const Reservation& reservation, std::span<const std::unique_ptr<ClaimedJob>> jobs) {
    const auto& [bucket, grant] = reservation;
    const auto unused = grant.jobs - static_cast<std::int64_t>(jobs.size());
    const std::lock_guard database_lock(database_mutex_);
    check_holder_lock();
    Lock lock(mutex_);
    for (const auto& job : jobs) {
        auto& slots = jobs_[job->signal.get()];
        (bucket == queue_bucket ? slots.queue : slots.key) = reservation;
    }
    auto& one = account(bucket);
    const Time now = Time::clock::now();
    if (unused > 0) one.finish_jobs(unused, now);
    one.refund(grant, unused);
    const bool verified = jobs.empty() || one.verified(now);
    if (verified && (unused == 0 || !one.limit().rate)) return true;
    try {
        const bool synchronized = synchronize(lock, bucket, 0).has_value();
        return verified || (synchronized && !one.exceeded());
    } catch (const Error&) {
        return verified; // the tokens are lost, and the next claim reports the error
    }
}

void Limiter::adopt(const Cancellation& job, const std::optional<std::string>& partition_key) {
    if (!active_) return;
    const std::lock_guard lock(mutex_);
    auto& slots = jobs_[&job];
    if (limits_.whole_queue && !slots.queue) {
        account(queue_bucket).add_job();
        slots.queue = Reservation{queue_bucket};
    }
    if (limits_.per_key && partition_key && !slots.key) {
        const auto bucket = key_bucket(queue_.database.kind(), *partition_key);
        account(bucket).add_job();
        slots.key = Reservation{bucket};
    }
}

void Limiter::finish(const Cancellation& job, bool unstarted) noexcept {
    if (!was_active_) return;
    const std::lock_guard lock(mutex_);
    const auto entry = jobs_.extract(&job);
    if (entry.empty()) return;
    for (const auto& slot : {entry.mapped().queue, entry.mapped().key}) {
        if (!slot) continue;
        auto& one = accounts_.find(slot->bucket)->second; // an account with jobs is never dropped
        one.finish_jobs(1, Time::clock::now());
        if (unstarted) one.refund(slot->grant, 1);
    }
}

void Limiter::flush(Time deadline) {
    Lock lock(mutex_);
    flushing_ = true;
    changed_.notify_all();
    changed_.wait_until(lock, std::min(deadline, Time::clock::now() + 2s), [&] {
        return !needs_sync(Time::clock::now());
    });
}

bool Limiter::needs_sync(Time now) const {
    return std::ranges::any_of(
        accounts_, [&](const auto& entry) { return entry.second.needs_sync(now, flushing_); });
}

void Limiter::check_holder_lock() {
    if (!holder_lock_.value().was_lost(Time::clock::now())) return;
    const std::lock_guard lock(mutex_);
    for (auto& [bucket, one] : accounts_) one.invalidate();
}

// Under leases a crash frees no job before its lease ends, so slots need no HolderLock.
std::optional<LimitAccount::Grant> Limiter::synchronize(
    Lock& lock, LimitBucket bucket, std::int64_t jobs) {
    auto& one = account(bucket);
    auto& ledger = ledger_.value();
    const Limit limit = one.limit();
    const bool locks = limit.concurrency && queue_.table.strategy() != ClaimStrategy::lease;
    lock.unlock();
    try {
        const bool locked = locks && holder_lock_.value().acquire(Time::clock::now());
        for (int tries = 0; tries < max_ledger_tries; ++tries) {
            const Time read_at = Time::clock::now();
            const auto row = ledger.read(limit.queue, bucket);
            lock.lock();
            const auto update = one.plan(row.usage, row.now, {ledger.holder(), locked}, jobs);
            lock.unlock();
            if (update.changed && !ledger.replace(limit.queue, bucket, row, update.usage)) continue;
            lock.lock();
            return one.commit(update, read_at, Time::clock::now());
        }
    } catch (...) {
        if (!lock.owns_lock()) lock.lock();
        one.fail(Time::clock::now());
        throw;
    }
    lock.lock();
    return std::nullopt;
}

void Limiter::maintain() {
    Lock lock(mutex_);
    const auto has_work = [&] { return stopping_ || !accounts_.empty(); };
    while (!stopping_) {
        if (!changed_.wait_for(lock, holder_lock_linger, has_work)) {
            lock.unlock();
            const std::lock_guard database_lock(database_mutex_);
            lock.lock();
            if (accounts_.empty()) holder_lock_.value().release();
            continue;
        }
        lock.unlock();
        maintain_accounts();
        lock.lock();
        changed_.notify_all();
        if (!stopping_) changed_.wait_for(lock, LimitAccount::linger);
    }
}

// Claims report an outage, so failures are not reported here. The account tries again later.
void Limiter::maintain_accounts() {
    std::vector<LimitBucket> due;
    {
        const std::lock_guard database_lock(database_mutex_);
        check_holder_lock();
        const std::lock_guard lock(mutex_);
        const Time now = Time::clock::now();
        std::erase_if(accounts_, [&](const auto& entry) { return entry.second.is_idle(now); });
        for (const auto& [bucket, one] : accounts_) {
            if (one.needs_sync(now, flushing_)) due.push_back(bucket);
        }
    }
    for (const auto bucket : due) try {
            const std::lock_guard database_lock(database_mutex_);
            Lock lock(mutex_);
            if (stopping_) return;
            if (account(bucket).needs_sync(Time::clock::now(), flushing_))
                synchronize(lock, bucket, 0);
        } catch (const std::exception&) {
            continue;
        }
}

} // namespace rowq::detail::claim

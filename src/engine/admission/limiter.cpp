#include "engine/admission/limiter.hpp"

#include "foundation/base/backoff.hpp"
#include "foundation/base/value_conversions.hpp"

#include <poll.h>

#include <algorithm>
#include <exception>
#include <utility>

namespace rowq::detail::admission {

using namespace std::chrono_literals;

namespace {

// How often a row is tried while other processes keep changing it first.
constexpr int max_ledger_tries = 8;

// Bounds the size of a synchronization, apart from the accounts that claims ask for.
constexpr std::size_t max_maintained_accounts = 1'000;

// An unused HolderLock keeps its connection for this long.
constexpr auto holder_lock_linger = 30s;

// A statement that hangs holds up all renewals, so it must fail long before the slots expire.
db::RunOptions ledger_timeouts(std::chrono::milliseconds lease) {
    const auto response = std::max<std::chrono::milliseconds>(1s, lease / 4);
    return {.response = response, .lock = response / 2};
}

} // namespace

// Shows other processes that a holder of slots is alive. A crash frees row locks, advisory locks and
// file locks at once, so it must free the slots of their jobs as fast. This lock dies with the
// process in the same way: it belongs to a connection of its own, or on SQLite to a file. If it
// cannot be had, as behind a transaction pooler, slots are freed only when they expire.
class Limiter::HolderLock {
public:
    HolderLock(db::Database& database, LimitLedger& ledger) noexcept
        : database_(database), ledger_(ledger) {}

    // Takes the lock unless it is held, and returns whether it is held now.
    [[nodiscard]] bool acquire(Time now) {
        if (file_ || session_) return true;
        if (now < next_attempt_) return false;
        next_check_ = now + 1s;
        if (try_lock()) return true;
        next_attempt_ = Time::clock::now() + 5s;
        return false;
    }
    // Returns true, once, if the lock has been lost. Sends statements at most once a second.
    [[nodiscard]] bool was_lost(Time now) {
        if (!session_ || is_intact(now)) return false;
        release();
        return true;
    }
    void release() noexcept {
        file_.reset();
        session_.reset();
    }

private:
    [[nodiscard]] bool try_lock() try {
        if (auto* files = database_.file_locks()) {
            file_ = files->try_lock(static_cast<std::uint64_t>(ledger_.holder()));
            return file_.has_value();
        }
        const auto server = database_.server();
        if (server.shares_sessions || !server.takes_named_locks) return false;
        auto session = database_.connect_unpooled();
        const auto call = db::make_call(ledger_.statements().lock_holder, {ledger_.holder()});
        const auto results = session->run({&call, 1}, {.limits = ledger_.timeouts()});
        if (!as_bool(results.front().at(0, 0)).value_or(false)) return false;
        session_ = std::move(session);
        return true;
    } catch (const Error&) {
        return false; // the claim reports an outage
    }

    // After a failover, the session may live on while the pool uses another server. So the lock is
    // checked through the pool, as other processes do. The session's own statement keeps it from
    // timing out.
    [[nodiscard]] bool is_intact(Time now) try {
        pollfd socket{session_->socket(), POLLRDHUP, 0};
        if (::poll(&socket, 1, 0) > 0) return false;
        if (now < next_check_) return true;
        next_check_ = now + 1s;
        if (!ledger_.is_locked(ledger_.holder())) return false;
        const db::Call call{&ledger_.statements().keep_alive, {}};
        session_->run({&call, 1}, {.limits = ledger_.timeouts()});
        return true;
    } catch (const Error&) {
        return session_->usable();
    }

    db::Database& database_;
    LimitLedger& ledger_;
    std::optional<db::FileLock> file_;
    std::unique_ptr<db::Connection> session_;
    Time next_attempt_{};
    Time next_check_{};
};

// The exclusive right to grant jobs and to use the database. It outlasts the gaps in which its owner
// has released `mutex_` for I/O, during which other threads can still finish jobs and queue up.
class Limiter::DatabaseTurn {
public:
    DatabaseTurn(Limiter& limiter, Lock& lock) : limiter_(limiter), lock_(lock) {
        limiter.changed_.wait(lock, [&] { return !limiter.in_turn_; });
        limiter.in_turn_ = true;
    }
    ~DatabaseTurn() {
        if (!lock_.owns_lock()) lock_.lock();
        limiter_.in_turn_ = false;
        limiter_.changed_.notify_all();
    }
    DatabaseTurn(const DatabaseTurn&) = delete;
    DatabaseTurn& operator=(const DatabaseTurn&) = delete;

private:
    Limiter& limiter_;
    Lock& lock_;
};

Limiter::Limiter(const claim::Queue& queue, const runtime::Runtime& runtime)
    : queue_(queue), maintenance_(runtime, [this](Time now) { return maintain(now); }) {}

Limiter::~Limiter() = default;

void Limiter::configure(std::vector<Limit> limits, std::shared_ptr<const sql::LimitSql> sql) {
    const std::lock_guard lock(mutex_);
    if (!configured_) {
        ledger_.emplace(queue_.database, std::move(sql), ledger_timeouts(queue_.lease));
        holder_lock_ = std::make_unique<HolderLock>(queue_.database, *ledger_);
        maintenance_.start(runtime::never);
        configured_ = true;
    }
    limits_ = std::move(limits);
    for (auto& [id, one] : accounts_) one.set_limit(limit_for(id));
}

// An account whose limit was removed has an empty one, and lives on until its slots are returned.
Limit Limiter::limit_for(const AccountId& id) const {
    const auto found = std::ranges::find_if(limits_, [&](const Limit& limit) {
        return limit.queue == id.queue &&
               limit.per_partition_key == (id.usage_row != queue_usage_row);
    });
    return found != limits_.end() ? *found : Limit{};
}

LimitAccount& Limiter::account(const AccountId& id) {
    if (const auto found = accounts_.find(id); found != accounts_.end()) return found->second;
    if (accounts_.empty()) maintenance_.wake(Time::clock::now() + LimitAccount::linger);
    return accounts_.try_emplace(id, limit_for(id), queue_.lease).first->second;
}

void Limiter::reserve(Order& order) {
    if (order.answered == order.reservations.size()) return;
    Waiter waiter{order};
    Lock lock(mutex_);
    waiters_.push_back(&waiter);
    changed_.wait(lock, [&] { return waiter.done || !in_turn_; });
    if (!waiter.done) {
        const DatabaseTurn turn(*this, lock);
        serve_waiters(lock);
    }
    if (waiter.error) std::rethrow_exception(waiter.error);
}

// Grants that were made before an error are handed out too, so that confirm() returns them.
void Limiter::serve_waiters(Lock& lock) {
    const auto waiters = std::exchange(waiters_, {});
    const auto unanswered = [](Order& order) {
        return std::span(order.reservations).subspan(order.answered);
    };
    Demands demands;
    std::exception_ptr error;
    try {
        check_holder_lock(lock);
        LimitAccount::Duration lead{};
        for (auto* waiter : waiters) {
            lead = std::max(lead, waiter->order.lead);
            for (const auto& one : unanswered(waiter->order))
                demands[one.account].jobs += static_cast<std::int64_t>(one.jobs);
        }
        const Time now = Time::clock::now();
        for (auto& [id, demand] : demands) demand.grant = account(id).try_reserve(demand.jobs, now);
        if (std::ranges::any_of(demands, [](const auto& entry) { return !entry.second.grant; }))
            synchronize(lock, demands, lead);
    } catch (...) {
        error = std::current_exception();
    }
    const Time soon = Time::clock::now() + Backoff{10ms, 10ms}.delay(1, random_jitter());
    for (auto* waiter : waiters) {
        for (auto& one : unanswered(waiter->order)) {
            one.grant = {.retry_at = soon};
            const auto demand = demands.find(one.account);
            if (demand == demands.end() || !demand->second.grant) continue;
            auto& rest = *demand->second.grant;
            one.grant = rest;
            one.grant.jobs = std::min(rest.jobs, static_cast<std::int64_t>(one.jobs));
            rest.jobs -= one.grant.jobs;
        }
        waiter->order.answered = waiter->order.reservations.size();
        waiter->error = error;
        waiter->done = true;
    }
}

bool Limiter::confirm(const Order& order, Jobs kept, bool promptly) {
    if (order.reservations.empty()) return true;
    std::vector<std::int64_t> used(order.reservations.size());
    Lock lock(mutex_);
    if (!in_turn_ && !kept.empty()) { // otherwise the owner of the turn has just checked
        const DatabaseTurn turn(*this, lock);
        check_holder_lock(lock);
    }
    for (const auto& job : kept) {
        const auto [first, last] = order.charges.equal_range(job->signal);
        for (auto charge = first; charge != last; ++charge) {
            jobs_.emplace(job->signal.get(), order.reservations[charge->second]);
            ++used[charge->second];
        }
    }
    const Time now = Time::clock::now();
    Demands demands;
    std::vector<AccountId> unverified;
    for (std::size_t i = 0; i < used.size(); ++i) {
        const auto& [id, jobs, grant] = order.reservations[i];
        if (grant.jobs == 0) continue;
        auto& one = account(id);
        const auto unused = grant.jobs - used[i];
        if (unused > 0) one.finish_jobs(unused, now);
        one.refund(grant, unused);
        const bool verified = used[i] == 0 || one.verified(now);
        if (!verified) unverified.push_back(id);
        if (!verified || (promptly && unused > 0 && grant.rate)) demands[id] = {};
    }
    if (demands.empty()) return true;
    const DatabaseTurn turn(*this, lock);
    try {
        synchronize(lock, demands);
    } catch (const Error&) {
        return unverified.empty(); // the tokens are lost, and the next claim reports the error
    }
    return std::ranges::all_of(unverified, [&](const AccountId& id) {
        return demands[id].grant && !account(id).exceeded();
    });
}

void Limiter::adopt(const claim::Cancellation& job, const AccountId& id) {
    const std::lock_guard lock(mutex_);
    const auto [first, last] = jobs_.equal_range(&job);
    if (std::any_of(first, last, [&](const auto& entry) { return entry.second.account == id; }))
        return;
    account(id).add_job();
    jobs_.emplace(&job, Reservation{id});
}

bool Limiter::finish(const claim::Cancellation& job, bool unstarted) noexcept {
    if (!configured_) return false;
    const std::lock_guard lock(mutex_);
    const auto [first, last] = jobs_.equal_range(&job);
    for (auto entry = first; entry != last; ++entry) {
        // An account with jobs is never dropped.
        auto& one = accounts_.find(entry->second.account)->second;
        one.finish_jobs(1, Time::clock::now());
        if (unstarted) one.refund(entry->second.grant, 1);
    }
    return jobs_.erase(&job) > 0;
}

void Limiter::flush(Time deadline) {
    Lock lock(mutex_);
    flushing_ = true;
    maintenance_.wake();
    changed_.wait_until(lock, std::min(deadline, Time::clock::now() + 2s), [&] {
        return std::ranges::none_of(accounts_, [now = Time::clock::now()](const auto& entry) {
            return entry.second.needs_sync(now, true);
        });
    });
}

void Limiter::check_holder_lock(Lock& lock) {
    lock.unlock();
    const bool lost = holder_lock_->was_lost(Time::clock::now());
    lock.lock();
    if (!lost) return;
    for (auto& [id, one] : accounts_) one.invalidate();
}

// Gets a grant for each demand that has none, and takes along the accounts that are due anyway.
void Limiter::synchronize(Lock& lock, Demands& demands, LimitAccount::Duration lead) {
    const Time now = last_sync_ = Time::clock::now();
    std::erase_if(accounts_, [&](const auto& entry) {
        return entry.second.is_idle(now) && !demands.contains(entry.first);
    });
    const bool is_maintenance = demands.empty();
    const std::size_t max_size = demands.size() + max_maintained_accounts;
    for (const auto& [id, one] : accounts_) {
        if (demands.size() < max_size && one.needs_sync(now, flushing_))
            demands.try_emplace(id, Demand{.required = is_maintenance});
    }
    try {
        update_rows(lock, demands, lead);
    } catch (...) {
        if (!lock.owns_lock()) lock.lock();
        for (const auto& [id, demand] : demands) {
            if (!demand.grant) account(id).fail(Time::clock::now());
        }
        throw;
    }
}

// A write returns the rows that others changed first, so each further try is one round trip.
void Limiter::update_rows(Lock& lock, Demands& demands, LimitAccount::Duration lead) {
    auto& ledger = ledger_.value();
    std::vector<AccountId> ids;
    bool locks = false;
    for (const auto& [id, demand] : demands) {
        if (demand.grant) continue;
        ids.push_back(id);
        locks |= account(id).limit().concurrency.has_value();
    }
    if (ids.empty()) return;
    lock.unlock();
    // Under leases a crash frees no job before its lease ends, so slots need no HolderLock.
    const LimitAccount::Holder holder{
        ledger.holder(), locks && queue_.table.strategy() != ClaimStrategy::lease &&
                             holder_lock_->acquire(Time::clock::now())};
    Time read_at = Time::clock::now();
    auto rows = ledger.read(ids);
    lock.lock();
    for (int tries = 0; tries < max_ledger_tries; ++tries) {
        LimitLedger::Rows changed;
        std::map<AccountId, LimitAccount::Update> updates;
        for (const auto& [id, row] : rows) {
            auto update = account(id).plan(row.usage, row.now, holder, demands[id].jobs, lead);
            if (!update.changed) {
                demands[id].grant = account(id).commit(update, read_at, Time::clock::now());
                continue;
            }
            changed[id] = {row.now, row.version, update.usage};
            updates.emplace(id, std::move(update));
        }
        if (changed.empty()) return;
        lock.unlock();
        const Time sent_at = Time::clock::now();
        rows = ledger.swap(changed);
        lock.lock();
        for (const auto& [id, update] : updates) {
            if (!rows.contains(id))
                demands[id].grant = account(id).commit(update, read_at, Time::clock::now());
        }
        if (std::ranges::none_of(
                rows, [&](const auto& row) { return demands[row.first].required; }))
            return;
        read_at = sent_at;
    }
}

// Claims report an outage, so failures are not reported here. Each account tries again later.
Limiter::Time Limiter::maintain(Time now) {
    Lock lock(mutex_);
    if (!flushing_ && now < last_sync_ + LimitAccount::linger)
        return last_sync_ + LimitAccount::linger;
    const DatabaseTurn turn(*this, lock);
    if (accounts_.empty()) {
        if (now < last_sync_ + holder_lock_linger) return last_sync_ + holder_lock_linger;
        lock.unlock();
        holder_lock_->release();
        return runtime::never;
    }
    Demands demands;
    try {
        check_holder_lock(lock);
        synchronize(lock, demands);
    } catch (const Error&) {
        demands.clear();
    }
    if (demands.size() < max_maintained_accounts) return now + LimitAccount::linger;
    last_sync_ = {}; // more accounts are due
    return now;
}

} // namespace rowq::detail::admission

#include "features/limits/limiter.hpp"

#include "core/foundation/base/backoff.hpp"
#include "core/foundation/base/stable_hash.hpp"

#include <algorithm>
#include <exception>
#include <utility>

namespace rowq::detail::limits {

using namespace std::chrono_literals;

namespace {

constexpr Backoff conflict_backoff{10ms, 200ms};

// Bounds the size of a synchronization, apart from the accounts that claims ask for.
constexpr std::size_t max_maintained_accounts = 1'000;

// An unused holder's lock keeps its connection for this long.
constexpr auto holder_lock_linger = 10s;

// A statement that hangs holds up all renewals, so it must fail long before the slots expire.
db::RunOptions ledger_timeouts(std::chrono::milliseconds lease) {
    const auto response = std::max<std::chrono::milliseconds>(1s, lease / 4);
    return {.response = response, .lock = response / 2};
}

} // namespace

Limiter::Limiter(
    const claim::Queue& queue, const runtime::Runtime& runtime, HolderLocks& holder_locks,
    LimitBook& book, std::mutex& mutex)
    : queue_(queue),
      holder_locks_(holder_locks),
      book_(book),
      mutex_(mutex),
      job_set_(static_cast<std::int64_t>(stable_hash({queue.table.job_selection()}))),
      maintenance_(runtime, [this](Time now) { return maintain(now); }) {}

Limiter::~Limiter() {
    maintenance_.stop();
    if (has_holder_lock_) holder_locks_.release(*ledger_);
}

void Limiter::open(std::shared_ptr<const sql::LimitSql> sql) {
    if (ledger_) return;
    maintenance_.start(runtime::never);
    ledger_.emplace(queue_.database, std::move(sql), ledger_timeouts(queue_.lease));
}

void Limiter::keep_maintaining() noexcept {
    if (!std::exchange(is_maintaining_, true))
        maintenance_.wake(queue_.timeline.now() + LimitAccount::linger);
}

void Limiter::reserve(Lock& lock, Allowance& allowance) {
    if (std::ranges::none_of(allowance.entries, [](auto& one) { return one.second.asked > 0; }))
        return;
    Waiter waiter{allowance};
    waiters_.push_back(&waiter);
    line_.turn_ended.wait(lock, [&] { return waiter.done || !line_.busy; });
    if (!waiter.done) {
        const IoTurn turn(line_, lock);
        keep_maintaining();
        serve_waiters(lock);
    }
    if (waiter.error) std::rethrow_exception(waiter.error);
}

// Grants that were made before an error are handed out too, so that their claims return them.
void Limiter::serve_waiters(Lock& lock) {
    const auto waiters = std::exchange(waiters_, {});
    Demands demands;
    const auto is_unanswered = [](const auto& one) {
        return one.second.jobs > 0 && !one.second.grant;
    };
    std::exception_ptr error;
    try {
        check_holder_lock(lock);
        LimitAccount::Duration lead{};
        for (auto* waiter : waiters) {
            lead = std::max(lead, waiter->allowance.lead);
            for (const auto& [id, entry] : waiter->allowance.entries) {
                if (entry.asked > 0) demands[id].jobs += entry.asked;
            }
        }
        const Time now = queue_.timeline.now();
        for (auto& [id, demand] : demands)
            demand.grant = book_.account(id).try_reserve(demand.jobs, now, lead);
        if (std::ranges::any_of(demands, is_unanswered)) synchronize(lock, demands, lead);
    } catch (...) {
        error = std::current_exception();
    }
    conflicts_ = std::ranges::any_of(demands, is_unanswered) ? std::min(conflicts_ + 1, 10) : 0;
    LimitAccount::Grant nothing{
        .retry_at = queue_.timeline.now() +
                    conflict_backoff.delay(std::max(conflicts_, 1), queue_.timeline.jitter())};
    for (auto* waiter : waiters) {
        for (auto& [id, entry] : waiter->allowance.entries) {
            if (entry.asked == 0) continue;
            auto& grant = demands[id].grant;
            entry.answer(grant ? *grant : nothing);
        }
        waiter->error = error;
        waiter->done = true;
    }
}

bool Limiter::confirm(Lock& lock, const Allowance& allowance, bool promptly) {
    if (allowance.entries.empty()) return true;
    if (!line_.busy) { // otherwise the owner of the turn has just checked
        const IoTurn turn(line_, lock);
        check_holder_lock(lock);
    }
    const Time now = queue_.timeline.now();
    Demands demands;
    std::vector<AccountId> unverified;
    for (const auto& [id, entry] : allowance.entries) {
        const bool verified = entry.charged == 0 || book_.account(id).verified(now);
        const bool refunds =
            entry.charged < entry.grant.jobs && entry.grant.rate && entry.grant.price > 0;
        if (!verified) unverified.push_back(id);
        if (!verified || (promptly && refunds)) demands[id] = {};
    }
    if (demands.empty()) return true;
    const IoTurn turn(line_, lock);
    try {
        synchronize(lock, demands);
    } catch (const Error&) {
        return unverified.empty(); // the tokens are lost, and the next claim reports the error
    }
    return std::ranges::all_of(unverified, [&](const AccountId& id) {
        return demands[id].grant && !book_.account(id).exceeded();
    });
}

void Limiter::flush(runtime::Deadline deadline) {
    Lock lock(mutex_);
    flushing_ = true;
    for (auto& [id, one] : book_.accounts()) one.close();
    maintenance_.wake();
    std::min(deadline, runtime::Deadline::after(2s)).wait(line_.turn_ended, lock, [&] {
        return std::ranges::none_of(
            book_.accounts(), [now = queue_.timeline.now()](const auto& entry) {
                return entry.second.needs_sync(now);
            });
    });
}

void Limiter::check_holder_lock(Lock& lock) {
    if (!has_holder_lock_) return;
    has_holder_lock_ = unlocked(lock, [&] { return holder_locks_.is_held(*ledger_); });
    if (has_holder_lock_) return;
    for (auto& [id, one] : book_.accounts()) one.invalidate();
}

// Gets a grant for each demand that has none, and takes along the accounts that are due anyway.
void Limiter::synchronize(Lock& lock, Demands& demands, LimitAccount::Duration lead) {
    const Time now = last_sync_ = queue_.timeline.now();
    std::erase_if(book_.accounts(), [&](const auto& entry) {
        return entry.second.is_idle(now) && !demands.contains(entry.first);
    });
    const bool is_maintenance = demands.empty();
    const std::size_t max_size = demands.size() + max_maintained_accounts;
    for (const auto& [id, one] : book_.accounts()) {
        if (demands.size() == max_size) break;
        if (one.needs_sync(now) || (!is_maintenance && one.joins_sync(now)))
            demands.try_emplace(id);
    }
    try {
        update_rows(lock, demands, lead);
    } catch (...) {
        for (const auto& [id, demand] : demands) {
            if (!demand.grant) book_.account(id).fail(queue_.timeline.now());
        }
        throw;
    }
}

void Limiter::update_rows(Lock& lock, Demands& demands, LimitAccount::Duration lead) {
    auto& ledger = ledger_.value();
    std::vector<AccountId> ids;
    for (const auto& [id, demand] : demands) {
        if (!demand.grant) ids.push_back(id);
    }
    if (ids.empty()) return;
    const bool has_slots = book_.limits_concurrency();
    // Under leases a crash frees no job before its lease ends, so slots need no holder's lock.
    if (has_slots && !has_holder_lock_ && queue_.table.strategy() != ClaimStrategy::lease)
        has_holder_lock_ = unlocked(lock, [&] { return holder_locks_.acquire(ledger); });
    const LimitAccount::Holder holder{ledger.holder(), has_holder_lock_, job_set_};
    const Time read_at = queue_.timeline.now();
    const auto commit = [&](const AccountId& id, const LimitAccount::Update& update) {
        demands[id].grant = book_.account(id).commit(update, read_at, queue_.timeline.now());
    };
    LimitLedger::Rows changed;
    std::map<AccountId, LimitAccount::Update> updates;
    for (const auto& [id, row] : unlocked(lock, [&] { return ledger.read(ids); })) {
        auto update = book_.account(id).plan(row.usage, row.now, holder, demands[id].jobs, lead);
        if (!update.changed) {
            commit(id, update);
            continue;
        }
        changed[id] = {row.now, row.version, update.usage};
        updates.emplace(id, std::move(update));
    }
    if (changed.empty()) return;
    for (const auto& id : unlocked(lock, [&] { return ledger.swap(changed); }))
        commit(id, updates.at(id));
}

// Claims report an outage, so failures are not reported here. Each account tries again later.
Limiter::Time Limiter::maintain(Time now) {
    Lock lock(mutex_);
    if (!flushing_ && now < last_sync_ + LimitAccount::linger)
        return last_sync_ + LimitAccount::linger;
    const IoTurn turn(line_, lock);
    is_maintaining_ = !book_.accounts().empty();
    if (!is_maintaining_) {
        if (now < last_sync_ + holder_lock_linger) return last_sync_ + holder_lock_linger;
        if (std::exchange(has_holder_lock_, false))
            unlocked(lock, [&] { holder_locks_.release(*ledger_); });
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

} // namespace rowq::detail::limits

#include "core/engine/claim/lease/lease_set.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/storage/db/conflict_retry.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <optional>
#include <system_error>
#include <utility>

namespace rowq::detail::claim {

using namespace std::chrono_literals;

namespace {

// Lock timeout for renewals. They skip locked rows, so it applies mainly to table locks.
constexpr auto renewal_lock_timeout = 100ms;

// The minimum time between renewals, since one that just failed would probably fail again.
auto renewal_pause(const Queue& queue) { return std::min(1000ms, queue.lease / 8); }

using LockThenRenew = sql::LeasePlan::LockThenRenew;

const auto& renewal_plan(const Queue& queue) {
    return std::get<sql::LeasePlan>(queue.plan.claim).renewal;
}

} // namespace

// An error is not reported here: the renewals report an outage, and the jobs their expiry.
std::set<Id> LeaseGuard::hold(const std::set<Id>& ids, const db::RunOptions& limits) {
    const auto& plan = std::get<sql::LeasePlan>(queue_.plan.claim).guard;
    try {
        if (plan && !ids.empty()) {
            if (!session_) session_ = queue_.database.connect_unpooled();
            if (queue_.database.server().shares_sessions)
                change_pooled_locks(*plan, ids, limits);
            else
                change_locks(*plan, ids, limits);
            std::set<Id> held;
            for (const auto& entry : locks_) held.insert(entry.first);
            return held;
        }
    } catch (const Error&) { // NOLINT(bugprone-empty-catch): continues below
    }
    session_.reset();
    locks_.clear();
    return {};
}

// Commits the previous transaction and begins the next in one round trip, so that the session is
// never idle without a time limit.
std::pair<db::Results, db::Results> LeaseGuard::begin_next_transaction(
    std::span<const db::Call> ending, std::span<const db::Call> next,
    const db::RunOptions& limits) {
    auto [ended, begun] = session_->run_both(
        {ending, {.begin = !session_->in_transaction(), .commit = true, .limits = limits}},
        {next, {.begin = true, .limits = limits}});
    if (ended.error) throw Error(*ended.error);
    if (begun.error) throw Error(*begun.error);
    return {std::move(ended.results), std::move(begun.results)};
}

void LeaseGuard::change_locks(
    const sql::LeasePlan::Guard& plan, const std::set<Id>& ids, const db::RunOptions& limits) {
    std::vector<Id> wanted;
    std::vector<db::Call> calls;
    for (const auto& id : ids) {
        if (locks_.contains(id)) continue;
        wanted.push_back(id);
        calls.push_back(query::bind(plan.lock, {.id = id}));
    }
    for (const auto& [id, lock] : locks_) {
        if (!ids.contains(id)) calls.push_back(query::bind(plan.unlock, {.lock = lock}));
    }
    std::erase_if(locks_, [&](const auto& entry) { return !ids.contains(entry.first); });

    const std::array idle{query::bind(plan.limit_idle_time, {})};
    auto changed = begin_next_transaction(calls, idle, limits).first;
    for (std::size_t i = 0; i < wanted.size(); ++i) {
        if (changed[i].rows() == 0) continue;
        auto lock = read_claimed(plan.lock, changed[i], 0).lock;
        if (lock) locks_.emplace(wanted[i], std::move(*lock));
    }
}

// A pooler keeps the session only while a transaction is open, and must get it back without locks. So the guards
// are locks of that transaction. Session locks carry them over to the next one within a single round trip, in which
// no statement can wait or fail.
void LeaseGuard::change_pooled_locks(
    const sql::LeasePlan::Guard& plan, const std::set<Id>& ids, const db::RunOptions& limits) {
    const auto& pooled = plan.pooled.value();
    std::erase_if(locks_, [&](const auto& entry) { return !ids.contains(entry.first); });
    const auto kept = locks_;
    for (const auto& id : ids) {
        if (kept.contains(id)) continue;
        auto found = std::move(
            session_->run(std::array{query::bind(pooled.find_lock, {.id = id})}, {.limits = limits})
                .front());
        if (found.rows() > 0)
            locks_.emplace(id, read_claimed(pooled.find_lock, found, 0).lock.value());
    }
    std::vector<db::Call> ending, next;
    for (const auto& one : locks_)
        next.push_back(query::bind(pooled.lock_for_transaction, {.lock = one.second}));
    for (const auto& one : kept) {
        ending.push_back(query::bind(pooled.lock_for_session, {.lock = one.second}));
        next.push_back(query::bind(plan.unlock, {.lock = one.second}));
    }
    next.push_back(query::bind(plan.limit_idle_time, {}));
    const auto results = begin_next_transaction(ending, next, limits).second;
    std::size_t i = 0;
    std::erase_if(locks_, [&](const auto&) { return results[i++].rows() == 0; });
}

LeaseSet::LeaseSet(const runtime::Runtime& runtime, const Queue& queue, ClaimCallbacks callbacks)
    : queue_(queue),
      callbacks_(std::move(callbacks)),
      lease_table_(queue.lease, &entries_),
      guarding_(runtime, [this](auto) { return guard_blocked_leases(); }),
      expiring_{
          Timestamp::max(),
          {runtime, [this](auto) { return run_if_due(expiring_, &LeaseSet::report_expiries); }}},
      renewing_{Timestamp::max(), {runtime, [this](auto) {
                                       return run_if_due(renewing_, &LeaseSet::renew);
                                   }}} {}

// The services wake each other, so all of them stop before any is destroyed.
LeaseSet::~LeaseSet() {
    abandon();
    for (auto* service : {&guarding_, &expiring_.service, &renewing_.service}) service->stop();
}

void LeaseSet::abandon() noexcept {
    const std::lock_guard lock(mutex_);
    abandoned_ = true;
}

LeaseTable::Number LeaseSet::add(
    const Id& id, Timestamp token, std::shared_ptr<Cancellation> signal) {
    Lock lock(mutex_);
    const auto older = lease_table_.supersede(id);
    const auto number = lease_table_.add(id, token, std::move(signal));
    schedule_tasks();
    lock.unlock();
    if (older) {
        older->signal->raise_lost();
        callbacks_.lost(id);
    }
    return number;
}

void LeaseSet::remove(LeaseTable::Number number) noexcept {
    const std::lock_guard lock(mutex_);
    lease_table_.remove(number);
}

Timestamp LeaseSet::oldest_expiry() {
    const std::lock_guard lock(mutex_);
    return lease_table_.oldest_expiry();
}

bool LeaseSet::ended(LeaseTable::Number number, Timestamp now) {
    const std::lock_guard lock(mutex_);
    return lease_table_.has_ended(number, now);
}

bool LeaseSet::may_be_taken(LeaseTable::Number number, Timestamp now) {
    const std::lock_guard lock(mutex_);
    return now >= locked_out_until_ && lease_table_.has_ended(number, now);
}

LeaseTable::Tokens LeaseSet::begin_settling(LeaseTable::Number number) {
    Lock lock(mutex_);
    round_ended_.wait(lock, [&] { return lease_table_.begin_settling(number); });
    return lease_table_.tokens(number);
}

LeaseTable::Tokens LeaseSet::try_begin_settling(LeaseTable::Number number) {
    const std::lock_guard lock(mutex_);
    return lease_table_.begin_settling(number) ? lease_table_.tokens(number) : LeaseTable::Tokens();
}

void LeaseSet::resume(LeaseTable::Number number) {
    const std::lock_guard lock(mutex_);
    lease_table_.resume(number);
    schedule_tasks();
}

bool LeaseSet::extend(
    std::span<const LeaseTable::Number> numbers, std::chrono::milliseconds extra) {
    Lock lock(mutex_);
    if (abandoned_) return false;
    Round round;
    for (const auto number : numbers) lease_table_.add_renewals(number, round);
    lock.unlock();
    Timestamp expiry;
    std::map<Id, Timestamp> tokens;
    try {
        tokens = send(round, expiry, extra);
    } catch (const Error& error) {
        if (!error.outcome_unknown()) throw;
        lock.lock();
        for (const auto number : numbers) lease_table_.extended(number, expiry, false);
        return false;
    }
    lock.lock();
    for (const auto& renewal : round) {
        if (const auto found = tokens.find(renewal.id); found != tokens.end())
            lease_table_.extended(renewal.number, found->second, true);
    }
    return true;
}

// The work schedules its next run itself.
runtime::Time LeaseSet::run_if_due(Task& task, void (LeaseSet::*work)()) {
    Lock lock(mutex_);
    if (abandoned_ || task.due == Timestamp::max()) return runtime::never;
    if (task.due > queue_.clock.now()) return wake_time(task.due);
    task.due = Timestamp::max();
    lock.unlock();
    (this->*work)();
    return runtime::never;
}

// Waits an eighth of a lease at most, so that a jump of the queue's clock is noticed.
runtime::Time LeaseSet::wake_time(Timestamp due) const {
    const auto now = queue_.clock.now();
    return queue_.timeline.now() +
           std::min<std::chrono::microseconds>(std::max(due, now) - now, queue_.lease / 8);
}

// Callbacks run the application's code, which may block.
void LeaseSet::call_back(const std::function<void()>& calls) try {
    callback_threads_.run(calls);
} catch (const std::system_error&) {
    calls();
}

void LeaseSet::schedule(Task& task, std::optional<Timestamp> at) {
    if (abandoned_ || !at || *at >= task.due) return;
    task.service.start(wake_time(*at));
    task.due = *at;
}

// Schedules the next renewal and expiry check. Call with the mutex held after any change that may
// make them due sooner. They are never moved later: an early wake-up is cheaper than updating a
// timer for every job.
void LeaseSet::schedule_tasks() {
    schedule(renewing_, lease_table_.next_round());
    schedule(expiring_, lease_table_.next_expiry());
}

void LeaseSet::report_expiries() {
    Lock lock(mutex_);
    if (abandoned_) return;
    const auto now = queue_.clock.now();
    if (lease_table_.next_expiry() && now < locked_out_until_)
        return schedule(expiring_, locked_out_until_);
    const auto ended = lease_table_.ended(now);
    const bool in_outage = unanswered_since_ < (was_locked_ ? now : now - queue_.lease / 8);
    schedule_tasks();
    lock.unlock();
    if (ended.empty()) return;
    call_back([this, ended, in_outage] {
        for (const auto& [id, signal] : ended) {
            signal->raise_expired(in_outage);
            callbacks_.ended(id);
        }
    });
}

void LeaseSet::renew() {
    Lock lock(mutex_);
    const auto now = queue_.clock.now();
    const auto due = lease_table_.next_round();
    const auto guard_if_needed = [&] {
        if (has_guards_ || !lease_table_.blocked_ids().empty()) guarding_.start();
    };
    if (abandoned_ || !due || *due > now) {
        guard_if_needed();
        return schedule_tasks();
    }
    if (unanswered_since_ == Timestamp::max()) {
        unanswered_since_ = now;
        locked_out_until_ = now + max_lock_wait();
    }
    const Report report = renew_round(lock, lease_table_.begin_round(now));
    if (report.answered) {
        unanswered_since_ = Timestamp::max();
        was_locked_ = report.met_lock;
    }
    const auto next_round = queue_.clock.now() + renewal_pause(queue_);
    locked_out_until_ = report.met_lock ? next_round + max_lock_wait() : Timestamp::min();
    lease_table_.end_round(next_round);
    schedule_tasks();
    guard_if_needed();
    lock.unlock();
    if (report.renewed > 0 || !report.lost.empty() || report.error)
        call_back([this, report] { announce(report); });
}

// Releases the lock while it waits for the database.
LeaseSet::Report LeaseSet::renew_round(Lock& lock, const Round& round) {
    Report report;
    if (round.empty()) return report;
    Timestamp expiry;
    std::map<Id, Timestamp> tokens;
    std::optional<Error> error;
    lock.unlock();
    try {
        tokens = queue_.gate->run(
            [&] { return retry_on_schema_change(queue_, [&] { return send(round, expiry); }); });
    } catch (const Error& e) {
        error = e;
    } catch (const std::exception& e) {
        error = Error(ErrorCode::database, e.what());
    }
    lock.lock();
    if (error)
        failed(round, *error, expiry, report);
    else
        apply_results(round, tokens, report);
    round_ended_.notify_all();
    return report;
}

// Follows each renewal, and repeats as long as any guard is held or needed.
runtime::Time LeaseSet::guard_blocked_leases() {
    Lock lock(mutex_);
    if (abandoned_) return runtime::never;
    const auto blocked = lease_table_.blocked_ids();
    lock.unlock();
    const auto until = queue_.clock.now() + queue_.lease;
    const auto held = guard_.hold(blocked, limits());
    lock.lock();
    has_guards_ = !guard_.empty();
    const auto now = queue_.clock.now();
    lease_table_.guarded(held, until, now);
    schedule(renewing_, now + renewal_pause(queue_));
    schedule_tasks();
    return runtime::never;
}

Inputs LeaseSet::inputs_of(const Round& round) const {
    std::vector<Id> ids;
    std::vector<Timestamp> old_tokens;
    for (const auto& renewal : round) {
        ids.push_back(renewal.id);
        old_tokens.push_back(renewal.token);
    }
    auto inputs = queue_.inputs();
    inputs.ids = queue_.dialect.list_of(ids);
    inputs.tokens = queue_.dialect.list_of(ids, old_tokens, queue_.table.time(Role::locked_until));
    return inputs;
}

// Renews leases and returns the token of each row that is still ours. The timeout is a
// quarter of the lease (at least 1 s), because other leases cannot be renewed meanwhile.
std::map<Id, Timestamp> LeaseSet::send(
    const Round& round, Timestamp& expiry, std::chrono::milliseconds extra) const {
    if (queue_.plan.custom.renew) {
        expiry = queue_.lease_expiry(queue_.clock.now() + extra);
        return send_custom(round, expiry);
    }
    std::map<Id, Timestamp> tokens;
    const auto work = [&](db::Transaction& transaction) {
        expiry = queue_.lease_expiry(queue_.clock.now() + extra);
        if (!std::holds_alternative<LockThenRenew>(renewal_plan(queue_)))
            return renew_returning(round, transaction, expiry, tokens);
        auto inputs = inputs_of(round);
        inputs.expiry = expiry;
        return lock_and_renew(round, transaction, std::move(inputs), tokens);
    };
    // extend() runs during a settlement, so the short renewal response timeout does not apply.
    const auto timeouts =
        extra.count() > 0 ? db::RunOptions{.lock = renewal_lock_timeout, .use = db::Use::renewal}
                          : limits();
    if (!round.empty()) queue_.transact(timeouts, work);
    return tokens;
}

// A lock must not look like an outage, so the response may take as long as the wait for one.
db::RunOptions LeaseSet::limits() const {
    return {
        .response = std::max<std::chrono::milliseconds>(
            {1s, queue_.lease / 4, queue_.database.max_lock_wait(renewal_lock_timeout)}),
        .lock = renewal_lock_timeout,
        .use = db::Use::renewal};
}

// How long a renewal takes to find the table locked. For a single writer's lock, it waits as long as for a response.
std::chrono::milliseconds LeaseSet::max_lock_wait() const {
    const auto options = limits();
    return queue_.database.max_lock_wait(
        queue_.dialect.capabilities().single_writer ? options.response : options.lock);
}

db::Results LeaseSet::renew_returning(
    const Round& round, db::Transaction& transaction, Timestamp expiry,
    std::map<Id, Timestamp>& tokens) const {
    const auto& update = std::get<sql::LeasePlan::RenewReturning>(renewal_plan(queue_)).update;
    auto inputs = inputs_of(round);
    inputs.expiry = expiry;
    auto results = transaction.finish(std::array{query::bind(update, inputs)});
    tokens = read_tokens(update, results.front());
    return results;
}

// Renewal for databases whose UPDATE cannot return rows: locks the available rows, then updates
// them. A row locked by another session keeps its lease if it still has the old token.
db::Results LeaseSet::lock_and_renew(
    const Round& round, db::Transaction& transaction, Inputs inputs,
    std::map<Id, Timestamp>& tokens) const {
    const auto& plan = std::get<LockThenRenew>(renewal_plan(queue_));
    tokens.clear(); // discard the results of a rolled-back try
    const auto free = lock_renewable(round, transaction, inputs);
    for (const auto& id : free) tokens.emplace(id, inputs.expiry);
    const bool some_skipped = free.size() < round.size();
    std::vector<db::Call> calls;
    if (some_skipped) calls.push_back(query::bind(plan.read_tokens, inputs));
    inputs.ids = queue_.dialect.list_of(free);
    if (!free.empty()) calls.push_back(query::bind(plan.update, inputs));
    auto results = transaction.finish(calls);
    if (!some_skipped) return results;
    const auto found = read_tokens(plan.read_tokens, results.front());
    for (const auto& renewal : round) {
        const auto entry = found.find(renewal.id);
        if (entry != found.end() && entry->second == renewal.token) tokens.insert(*entry);
    }
    return results;
}

// Runs the custom renewal for all leases in one transaction. If a row is locked, renews each lease
// separately so that the others succeed.
std::map<Id, Timestamp> LeaseSet::send_custom(const Round& round, Timestamp expiry) const {
    try {
        return renew_with_custom_sql(round, expiry);
    } catch (const Error& error) {
        const bool locks_rows = !queue_.dialect.capabilities().single_writer;
        if (error.cause() != ErrorCause::lock_not_available || !locks_rows) throw;
    }
    throw_if_table_is_locked(round);
    std::map<Id, Timestamp> tokens;
    for (const auto& renewal : round) {
        try {
            tokens.merge(renew_with_custom_sql({renewal}, expiry));
        } catch (const Error& error) {
            if (error.cause() == ErrorCause::lock_not_available) {
                tokens.emplace(renewal.id, renewal.token);
                continue;
            }
            auto details = error.details(); // earlier leases in this loop may have been renewed
            details.outcome_unknown = true;
            throw Error(error.code(), error.text(), std::move(details));
        }
    }
    return tokens;
}

// The generated statements wait for no row, and change none here.
void LeaseSet::throw_if_table_is_locked(const Round& round) const {
    queue_.transact(limits(), [&](db::Transaction& transaction) {
        std::map<Id, Timestamp> tokens;
        if (!std::holds_alternative<LockThenRenew>(renewal_plan(queue_)))
            return renew_returning({}, transaction, queue_.clock.now(), tokens);
        static_cast<void>(lock_renewable(round, transaction, inputs_of(round)));
        return transaction.finish({});
    });
}

// Runs the custom renewal for each lease and reads the row's token back. A new token counts as ours
// only if the statement changed a row; otherwise another worker has claimed the job.
std::map<Id, Timestamp> LeaseSet::renew_with_custom_sql(
    const Round& round, Timestamp expiry) const {
    const auto& custom = queue_.plan.custom.renew.value();
    const auto& find_row = queue_.plan.inspection.find_row;
    std::map<Id, Timestamp> tokens;
    const auto work = [&](db::Transaction& transaction) {
        tokens.clear(); // discard the results of a rolled-back try
        auto inputs = inputs_of(round);
        inputs.expiry = expiry;
        // Whether the renewal waits for locked rows instead of skipping them.
        const bool waits = !std::holds_alternative<LockThenRenew>(renewal_plan(queue_));
        const auto free = waits ? std::vector<Id>() : lock_renewable(round, transaction, inputs);
        std::vector<db::Call> calls;
        for (const auto& renewal : round) {
            inputs.id = renewal.id;
            inputs.token = renewal.token;
            if (waits || std::ranges::find(free, renewal.id) != free.end())
                calls.push_back(query::bind(custom, inputs));
            calls.push_back(query::bind(find_row, inputs));
        }
        auto results = transaction.finish(calls);
        auto renewal = round.begin();
        bool changed = false;
        for (std::size_t i = 0; i < calls.size(); ++i) {
            if (calls[i].query == &custom.query()) {
                changed = results[i].affected > 0;
                continue;
            }
            for (const auto& [id, token] : read_tokens(find_row, results[i])) {
                if (changed || token == renewal->token) tokens.emplace(id, token);
            }
            changed = false;
            ++renewal;
        }
        return results;
    };
    if (!round.empty()) queue_.transact(limits(), work);
    return tokens;
}

// Locks and returns the rows that still have our token and are not locked by another session.
std::vector<Id> LeaseSet::lock_renewable(
    const Round& round, db::Transaction& transaction, const Inputs& inputs) const {
    const auto& renewable = std::get<LockThenRenew>(renewal_plan(queue_)).lock_rows;
    auto found = transaction.run(std::array{query::bind(renewable, inputs)});
    const auto tokens = read_tokens(renewable, found.front());
    std::vector<Id> free;
    for (const auto& renewal : round) {
        const auto entry = tokens.find(renewal.id);
        if (entry != tokens.end() && entry->second == renewal.token) free.push_back(renewal.id);
    }
    return free;
}

std::map<Id, Timestamp> LeaseSet::read_tokens(const sql::Statement& statement, db::Result& result) {
    std::map<Id, Timestamp> tokens;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        auto row = read_claimed(statement, result, i);
        if (row.has_id && row.token) tokens.emplace(std::move(row.content.id), *row.token);
    }
    return tokens;
}

// Applies the results of a round. A row that still has its old token was skipped because another
// session had locked it.
void LeaseSet::apply_results(
    const Round& round, const std::map<Id, Timestamp>& tokens, Report& report) {
    for (const auto& [number, id, token] : round) {
        const auto found = tokens.find(id);
        if (found == tokens.end()) {
            if (auto holder = lease_table_.lost(number))
                report.lost.emplace_back(std::move(*holder)).signal->lost = true;
        } else if (found->second == token) {
            lease_table_.blocked(number);
        } else if (lease_table_.renewed(number, found->second)) {
            ++report.renewed;
        }
    }
}

void LeaseSet::failed(const Round& round, const Error& error, Timestamp expiry, Report& report) {
    const auto unconfirmed = error.outcome_unknown() ? std::optional(expiry) : std::nullopt;
    for (const auto& renewal : round) lease_table_.failed(renewal.number, unconfirmed);
    if (error.connection_lost() || error.code() == ErrorCode::connect ||
        error.cause() == ErrorCause::read_only)
        report.answered = false;
    report.met_lock = error.cause() == ErrorCause::lock_not_available;
    if (!report.met_lock && error.cause() != ErrorCause::conflict)
        report.error =
            Error(error.code(), "renewing leases failed: " + error.text(), error.details());
}

void LeaseSet::announce(const Report& report) const {
    for (const auto& [id, signal] : report.lost) {
        signal->raise_lost();
        callbacks_.lost(id);
    }
    if (report.renewed > 0) callbacks_.renewed(report.renewed);
    if (report.error) callbacks_.error(queue_.located(*report.error));
}

} // namespace rowq::detail::claim

// A claim or a lock that someone holds on the job, its key or its table.
#include "operations/admin/explain/situation.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

// Returns, for example, "session 4711" or "a transaction, probably that of session 4711,".
std::string holder_name(const HeldLock& lock) {
    if (lock.holders.empty()) return "another session";
    const auto& holder = lock.holders.front();
    const auto name =
        holder.session.empty() ? "a prepared transaction" : "session " + holder.session;
    return holder.certain ? name : "another session, probably " + name;
}

Evidence holder_evidence(const HeldLock& lock, Evidence facts = {}) {
    if (lock.holders.empty()) return facts;
    const auto& holder = lock.holders.front();
    std::set<std::string> others;
    for (const auto& other : lock.holders) {
        if (other.session != holder.session && !other.session.empty()) others.insert(other.session);
    }
    facts.insert(
        facts.end(), {{"pid", holder.session},
                      {"prepared_transaction", holder.prepared},
                      {"age", holder.age ? rounded_duration(*holder.age) : ""},
                      {"user", holder.user},
                      {"client", holder.client},
                      {"state", holder.state},
                      {"query", holder.query},
                      {"mode", holder.mode},
                      {"waits_for", holder.blocked_by},
                      {holder.certain ? "other_holders" : "other_candidates", comma_list(others)}});
    return known_facts(std::move(facts));
}

// Appends the statement that ends the holder to `advice`.
std::string or_terminate(const HeldLock& lock, const std::string& advice) {
    if (lock.holders.empty() || lock.holders.front().terminate.empty()) return advice + ".";
    const auto& holder = lock.holders.front();
    // The name of a prepared transaction could end the command early, and start another.
    if (holder.terminate.find('`') != std::string::npos) return advice + ".";
    return fmt::format(
        "{}, or {}end it with `{}`.", advice, holder.certain ? "" : "verify the holder and ",
        holder.terminate);
}

// Whether a lock shows that a worker has claimed the job, although no heartbeat says so yet.
bool is_claimed(const Situation& at) {
    const auto by_rowq = [](const std::optional<HeldLock>& lock) {
        return lock && !lock->holders.empty() && lock->holders.front().is_rowq();
    };
    if (at.facts.strategy == ClaimStrategy::row_lock)
        return at.facts.claim_lock || by_rowq(at.facts.row_lock);
    // A lock without holders is a file lock, which only rowq takes.
    const auto& key = at.facts.key_lock;
    return at.facts.key_is_per_job && key && (key->holders.empty() || by_rowq(key));
}

void add_lease(
    const Situation& at, Reasons& reasons, Timestamp until, const LiveState::Running* running) {
    const auto worker = running != nullptr ? running->worker : at.job().worker.value_or("");
    // The locked_by column may hold only the process id, or a truncated name.
    const bool live = std::ranges::any_of(at.facts.live.workers, [&](const WorkerInfo& process) {
        return !process.unresponsive &&
               (process.name.starts_with(worker) || process.name.ends_with(":" + worker));
    });
    const bool known =
        at.facts.live.available && (!worker.empty() || at.facts.live.workers.empty());
    const bool gone = known && !live;
    const auto detail = running != nullptr
                            ? "; it has been running for " +
                                  rounded_duration(at.facts.now - running->job.started_at)
                        : gone                    ? "; that process sends no heartbeats"
                        : at.facts.live.available ? "; no heartbeat reports it as running"
                                                  : std::string();
    reasons.push_back(
        {"leased",
         fmt::format(
             "The job is leased by {} until {}{}.", worker.empty() ? "an unknown process" : worker,
             time_in_seconds(until), detail),
         gone
             ? fmt::format(
                   "Wait: if the process has died, the job is due again when the lease expires in {}.",
                   rounded_duration(until - at.facts.now))
             : fmt::format("To stop it: {}.", at.command("cancel", at.facts.id)),
         known_facts(
             {{"worker", worker},
              {"leased_until", time_in_seconds(until)},
              {"worker_is_live", known ? (live ? "yes" : "no") : ""}})});
}

// The statement of the session that has locked the job's row, if that is itself waiting.
const Finding* wait_of_holder(const Situation& at) {
    const auto& lock = at.facts.row_lock;
    if (!lock || lock->holders.empty()) return nullptr;
    for (const auto& wait : at.facts.waiting_statements) {
        if (fact_of(wait.evidence, "session") == lock->holders.front().session) return &wait;
    }
    return nullptr;
}

} // namespace

// The row's lock is then only a symptom, and ending its holder would not help.
void add_waiting_holder(const Situation& at, Reasons& reasons) {
    const auto* wait = wait_of_holder(at);
    if (wait == nullptr) return;
    reasons.push_back(as_reason(*wait));
    reasons.back().message = fmt::format(
        "The statement that has the job's row does not finish. The server reports: {}.",
        fact_of(wait->evidence, "server reports"));
}

// Only PostgreSQL tells rowq's sessions from others.
void add_waiting_worker(const Situation& at, Reasons& reasons) {
    if (wait_of_holder(at) != nullptr) return;
    for (const auto& wait : at.facts.waiting_statements) {
        if (const auto client = fact_of(wait.evidence, "application");
            client.empty() || client == "rowq")
            return reasons.push_back(as_reason(wait));
    }
}

bool add_in_flight(const Situation& at, Reasons& reasons) {
    const auto* running = at.heartbeat_of(at.facts.id);
    const auto& until = at.facts.columns.leased_until;
    const bool leased = at.job().state == JobState::running && until && *until > at.facts.now;
    const bool stuck = running != nullptr && running->job.stuck;
    const bool unleased = running != nullptr && at.job().state == JobState::running && !leased;
    if (stuck || unleased) {
        const auto age = rounded_duration(at.facts.now - running->job.started_at);
        reasons.push_back(
            {stuck ? "stuck" : "running",
             fmt::format(
                 "{} has been running the job for {}{}.", running->worker, age,
                 stuck ? ", and its handler ignores the request to stop" : ""),
             stuck ? "Restart that process. Make the handler observe its stop token."
                   : fmt::format("To stop it: {}.", at.command("cancel", at.facts.id)),
             known_facts(
                 {{"worker", running->worker},
                  {"started_at", time_in_seconds(running->job.started_at)},
                  {"key", at.facts.columns.lock_key.value_or("")}})});
    }
    if (leased) add_lease(at, reasons, *until, running);
    if (stuck || unleased || leased) return true;
    if (!is_claimed(at)) return false;
    reasons.push_back(
        {"running",
         at.facts.live.available
             ? "A worker holds the job's lock, but no heartbeat reports the job: it has only just been claimed, or that process is suspended or cut off."
             : "A worker holds the job's lock.",
         fmt::format("To stop it: {}.", at.command("cancel", at.facts.id)),
         holder_evidence(at.facts.row_lock.value_or(at.facts.key_lock.value_or(HeldLock{})))});
    return true;
}

void add_self_deadlock(const Situation& at, Reasons& reasons) {
    const auto& waiters = at.facts.row_waiters;
    // Without heartbeats, only PostgreSQL shows whether the row's holder is a worker.
    const bool may_run =
        at.heartbeat_of(at.facts.id) != nullptr || is_claimed(at) || !at.facts.live.available;
    if (!waiters || !may_run) return;
    const auto& waiter = waiters->holders.front();
    reasons.push_back(
        {"self_deadlock",
         fmt::format(
             "Session {} {} for the job's row lock. If that session is the handler's, this is a "
             "self-deadlock: the worker keeps the lock until the handler returns.",
             waiter.session, waiter.certain ? "is waiting" : "may be waiting"),
         or_terminate(
             *waiters, "Use leases if handlers write the job's row, or rows that reference it, on "
                       "their own connection. For now, wait for that statement's timeout"),
         holder_evidence(*waiters)});
}

void add_table_locks(const Situation& at, Reasons& reasons) {
    if (const auto& lock = at.facts.table_lock) {
        const auto waits_for = lock->holders.empty() ? "" : lock->holders.front().blocked_by;
        reasons.push_back(
            {"table_locked",
             waits_for.empty()
                 ? fmt::format("The whole table is locked by {}.", holder_name(*lock))
                 : fmt::format(
                       "Workers queue behind {}, which is waiting for session {} to lock the table.",
                       holder_name(*lock), waits_for),
             or_terminate(*lock, "Wait for the migration or transaction that needs the lock"),
             holder_evidence(*lock)});
    }
    if (const auto& lock = at.facts.database_lock) {
        const auto& holder = lock->holders.at(0).session;
        reasons.push_back(
            {"database_locked",
             fmt::format(
                 "SQLite's write lock is held by {}, so workers cannot claim or settle jobs.",
                 holder),
             "Wait for that transaction, or end its process.",
             {{"holder", holder}}});
    }
}

void add_row_lock(const Situation& at, Reasons& reasons) {
    const auto& lock = at.facts.row_lock;
    if (!lock || wait_of_holder(at) != nullptr) return;
    // Only PostgreSQL tells rowq's sessions from others, and a heartbeat lags behind the claim.
    const bool may_be_worker =
        at.facts.strategy == ClaimStrategy::row_lock &&
        (!at.facts.live.available || lock->holders.empty() ||
         lock->holders.front().age.value_or(std::chrono::seconds(0)) < std::chrono::seconds(3));
    reasons.push_back(
        {"row_locked",
         fmt::format(
             "Claims skip the row, because it is locked by {}{}.", holder_name(*lock),
             may_be_worker ? "; that may be a worker that is running it" : ""),
         or_terminate(*lock, "Wait for that transaction to end"), holder_evidence(*lock)});
}

void add_key_lock(const Situation& at, Reasons& reasons) {
    const auto& lock = at.facts.key_lock;
    if (!lock) return;
    const auto key = at.facts.columns.lock_key.value_or("");
    const auto evidence = holder_evidence(*lock, {{"key", key}});
    const auto& peer = at.facts.running_with_lock_key;
    if (const auto* running = peer ? at.heartbeat_of(*peer) : nullptr)
        return reasons.push_back(
            {"key_held",
             fmt::format(
                 "Its lock key {} is held by {}, which is running job {}.", key, running->worker,
                 rowq::to_string(*peer)),
             fmt::format("Wait for that job, or stop it with {}.", at.command("cancel", *peer)),
             evidence, peer});
    reasons.push_back(
        {"key_held",
         fmt::format(
             "Its lock key {} is held by {}, which may be running this job or another with that key.",
             key, holder_name(*lock)),
         or_terminate(*lock, "Wait for the holder to release the key"), evidence});
}

} // namespace rowq::detail::admin

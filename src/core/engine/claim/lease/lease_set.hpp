// Renews the leases of a subscription in batches, and reports leases that expire anyway.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/engine/claim/lease/lease_table.hpp"
#include "core/engine/claim/queue.hpp"
#include "core/foundation/runtime/service.hpp"
#include "core/foundation/runtime/thread_pool.hpp"

#include <condition_variable>
#include <functional>
#include <map>
#include <memory>
#include <memory_resource>
#include <mutex>
#include <set>
#include <span>
#include <vector>

namespace rowq::detail::claim {

// No claim can take a locked row. But if its lease expires meanwhile, a claim could beat the next
// renewal once the lock ends. So the worker takes an advisory lock on the job, its guard, and claims
// leave a guarded lease alone. Unlike a renewal that waits for the row, a guard cannot deadlock with
// the handler, and one connection serves any number of jobs.
//
// A guard is itself a lease: the server ends its session unless hold() is called once per lease
// length, so a frozen worker loses its jobs as usual. The connection is not taken from the pool,
// and is open only while it is needed.
//
// Not thread safe.
class LeaseGuard {
public:
    explicit LeaseGuard(const Queue& queue) noexcept : queue_(queue) {}

    // Guards the jobs `ids` and no others, and returns those that are guarded. A job that is missing
    // from one result was unguarded for a while, even if the next result has it again. Returns none
    // after an error, and where there are no advisory locks.
    [[nodiscard]] std::set<Id> hold(const std::set<Id>& ids, const db::RunOptions& limits);
    [[nodiscard]] bool empty() const noexcept { return session_ == nullptr; }

private:
    void change_locks(
        const sql::LeasePlan::Guard& plan, const std::set<Id>& ids, const db::RunOptions& limits);
    void change_pooled_locks(
        const sql::LeasePlan::Guard& plan, const std::set<Id>& ids, const db::RunOptions& limits);
    [[nodiscard]] std::pair<db::Results, db::Results> begin_next_transaction(
        std::span<const db::Call> ending, std::span<const db::Call> next,
        const db::RunOptions& limits);

    const Queue& queue_;
    std::unique_ptr<db::Connection> session_;
    std::map<Id, Value> locks_;
};

// Renewing, guarding and noticing expiries are separate services, and callbacks have threads of
// their own, so a renewal waits for none of those and for no other subscription. Thread safe.
class LeaseSet {
public:
    LeaseSet(const runtime::Runtime& runtime, const Queue& queue, ClaimCallbacks callbacks);
    ~LeaseSet();
    LeaseSet(const LeaseSet&) = delete;
    LeaseSet& operator=(const LeaseSet&) = delete;

    LeaseTable::Number add(const Id& id, Timestamp token, std::shared_ptr<Cancellation> signal);
    void remove(LeaseTable::Number number) noexcept;
    [[nodiscard]] bool ended(LeaseTable::Number number, Timestamp now);
    // Like ended(), but false while a lock on the table keeps other workers from claiming the job.
    [[nodiscard]] bool may_be_taken(LeaseTable::Number number, Timestamp now);
    [[nodiscard]] Timestamp oldest_expiry(); // see Filter::oldest_lease

    // Waits for any running renewal, suspends renewal of the lease and returns its tokens.
    [[nodiscard]] LeaseTable::Tokens begin_settling(LeaseTable::Number number);

    // Like begin_settling(), but returns no tokens instead of waiting.
    [[nodiscard]] LeaseTable::Tokens try_begin_settling(LeaseTable::Number number);
    // Resumes renewal of a lease whose settlement will be retried.
    void resume(LeaseTable::Number number);

    // Renews leases whose jobs are being settled, for their length plus `extra`, on
    // the calling thread. Skips rows that are locked or no longer ours. Returns whether the database has
    // answered. Throws Error.
    bool extend(std::span<const LeaseTable::Number> numbers, std::chrono::milliseconds extra);

    // Stops all renewals permanently.
    void abandon() noexcept;

private:
    using Lock = std::unique_lock<std::mutex>;
    using Round = std::vector<LeaseTable::Renewal>;

    // What one round has found.
    struct Report {
        std::size_t renewed = 0;
        std::vector<LeaseTable::Holder> lost;
        std::optional<Error> error;
        bool answered = true;
        bool met_lock = false;
    };
    // A service that is due at a time of the queue's clock. The mutex guards `due`.
    struct Task {
        Timestamp due;
        runtime::Service service;
    };

    [[nodiscard]] runtime::Time run_if_due(Task& task, void (LeaseSet::*work)());
    [[nodiscard]] runtime::Time wake_time(Timestamp due) const;
    void call_back(const std::function<void()>& calls);
    void schedule(Task& task, std::optional<Timestamp> at);
    void schedule_tasks();
    void report_expiries();
    void renew();
    runtime::Time guard_blocked_leases();
    [[nodiscard]] std::map<Id, Timestamp> send(
        const Round& round, Timestamp& expiry, std::chrono::milliseconds extra = {}) const;
    [[nodiscard]] db::Results renew_returning(
        const Round& round, db::Transaction& transaction, Timestamp expiry,
        std::map<Id, Timestamp>& tokens) const;
    [[nodiscard]] db::Results lock_and_renew(
        const Round& round, db::Transaction& transaction, Inputs inputs,
        std::map<Id, Timestamp>& tokens) const;
    [[nodiscard]] std::map<Id, Timestamp> send_custom(const Round& round, Timestamp expiry) const;
    [[nodiscard]] std::map<Id, Timestamp> renew_with_custom_sql(
        const Round& round, Timestamp expiry) const;
    void throw_if_table_is_locked(const Round& round) const;
    [[nodiscard]] Inputs inputs_of(const Round& round) const;
    [[nodiscard]] db::RunOptions limits() const;
    [[nodiscard]] std::chrono::milliseconds max_lock_wait() const;
    [[nodiscard]] std::vector<Id> lock_renewable(
        const Round& round, db::Transaction& transaction, const Inputs& inputs) const;
    [[nodiscard]] static std::map<Id, Timestamp> read_tokens(
        const sql::Statement& statement, db::Result& result);
    [[nodiscard]] Report renew_round(Lock& lock, const Round& round);
    void apply_results(const Round& round, const std::map<Id, Timestamp>& tokens, Report& report);
    void failed(const Round& round, const Error& error, Timestamp expiry, Report& report);
    void announce(const Report& report) const;

    const Queue& queue_;
    const ClaimCallbacks callbacks_;
    std::mutex mutex_;
    std::condition_variable round_ended_;
    std::pmr::unsynchronized_pool_resource entries_;
    LeaseTable lease_table_;
    LeaseGuard guard_{queue_}; // used only by the step of guarding_
    bool has_guards_ = false;
    bool abandoned_ = false;
    // When the first round began that the database has not answered. Only an expiry after that
    // is blamed on an outage: a handler can cause the others, so they use an attempt.
    Timestamp unanswered_since_ = Timestamp::max();
    bool was_locked_ = false; // the table, in the last round that was answered
    // A lock on the table blocks claims as it does renewals, so no expiry is reported before this time. By then
    // a round has shown whether the table is locked, or is still locked.
    Timestamp locked_out_until_ = Timestamp::min();

    ThreadPool callback_threads_{"rowq-callback"};
    runtime::Service guarding_;
    Task expiring_;
    Task renewing_;
};

} // namespace rowq::detail::claim

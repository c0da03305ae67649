// Renews the leases of a broker's subscriptions, in one batch per subscription, and reports leases
// that expire anyway.
#pragma once

#include "claim/claims.hpp"
#include "claim/lease/lease_guard.hpp"
#include "claim/lease/lease_table.hpp"

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <memory_resource>
#include <mutex>
#include <set>
#include <span>
#include <thread>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

// A timer thread sleeps until a LeaseSet has a task due, then runs the task on a
// separate thread. Tasks can block on a locked table or in a lease-loss callback, and must
// not delay other subscriptions. Thread safe.
class LeaseRenewer {
    // The work to do on a LeaseSet: renew its leases, or report those that have expired.
    enum class Task : std::uint8_t { renew, report_expiries };

public:
    // The leases of one subscription. Each set has its own mutex because it is accessed several
    // times per job; the renewer's mutex is needed only to reschedule a task. Lock order: the set's
    // mutex first, then the renewer's.
    class LeaseSet {
    public:
        LeaseSet(LeaseRenewer& renewer, const Queue& queue, ClaimCallbacks callbacks);
        ~LeaseSet();
        LeaseSet(const LeaseSet&) = delete;
        LeaseSet& operator=(const LeaseSet&) = delete;

        LeaseTable::Number add(
            const Id& id, Timestamp token, std::shared_ptr<Cancellation> signal, Bucket bucket = 0);
        void remove(LeaseTable::Number number) noexcept;
        [[nodiscard]] bool ended(LeaseTable::Number number, Timestamp now);
        [[nodiscard]] Timestamp oldest_expiry(); // see Scope::oldest_lease

        // Waits for any running renewal, suspends renewal of the lease and returns its tokens.
        [[nodiscard]] LeaseTable::Tokens begin_settling(LeaseTable::Number number);

        // Resumes renewal of a lease whose settlement will be retried.
        void resume(LeaseTable::Number number);

        // Renews leases whose jobs are being settled, for the lease length plus `extra`, on the
        // calling thread. Skips rows that are locked or no longer ours. Throws Error.
        void extend(std::span<const LeaseTable::Number> numbers, std::chrono::milliseconds extra);

        // Stops all renewals permanently.
        void abandon() noexcept;

    private:
        friend class LeaseRenewer;
        using Lock = std::unique_lock<std::mutex>;
        using Round = std::vector<LeaseTable::Renewal>;

        void schedule(Task task, std::optional<Timestamp> at);
        void schedule_tasks();
        void report_expiries();
        void renew();
        void guard_blocked_leases();
        [[nodiscard]] std::map<Id, Timestamp> send(
            const Round& round, Timestamp& expiry, std::chrono::milliseconds extra = {}) const;
        [[nodiscard]] db::Results renew_returning(
            const Round& round, db::Transaction& transaction, Timestamp expiry,
            std::map<Id, Timestamp>& tokens) const;
        [[nodiscard]] db::Results lock_and_renew(
            const Round& round, db::Transaction& transaction, Inputs inputs,
            std::map<Id, Timestamp>& tokens) const;
        [[nodiscard]] std::map<Id, Timestamp> send_custom(
            const Round& round, Timestamp expiry) const;
        [[nodiscard]] std::map<Id, Timestamp> renew_with_custom_sql(
            const Round& round, Timestamp expiry) const;
        [[nodiscard]] Inputs inputs_of(const Round& round) const;
        [[nodiscard]] db::Limits limits() const;
        [[nodiscard]] std::vector<Id> lock_renewable(
            const Round& round, db::Transaction& transaction, const Inputs& inputs) const;
        [[nodiscard]] static std::map<Id, Timestamp> read_tokens(
            const sql::Statement& statement, db::Result& result);
        void apply_results(Lock& lock, const Round& round, const std::map<Id, Timestamp>& tokens);
        void failed(Lock& lock, const Round& round, const Error& error, Timestamp expiry);
        void end_round();

        LeaseRenewer& renewer_;
        const Queue& queue_;
        const ClaimCallbacks callbacks_;
        std::mutex mutex_;
        std::condition_variable round_ended_;
        std::pmr::unsynchronized_pool_resource entries_;
        LeaseTable lease_table_;
        LeaseGuard guard_{queue_}; // used without the mutex by the thread that set guarding_
        bool guarding_ = false;
        bool abandoned_ = false;
        // When the first round began that the database has not answered. Only an expiry after that
        // is blamed on an outage: a handler can cause the others, so they use an attempt.
        Timestamp unanswered_since_ = Timestamp::max();

        // When each Task is scheduled in the renewer; max() if it is not. Written under
        // the renewer's mutex.
        std::array<std::atomic<Timestamp>, 2> scheduled_at_{Timestamp::max(), Timestamp::max()};
        int running_tasks_ = 0; // number of tasks running on this set
    };

    explicit LeaseRenewer(const Clock& clock);
    ~LeaseRenewer();
    LeaseRenewer(const LeaseRenewer&) = delete;
    LeaseRenewer& operator=(const LeaseRenewer&) = delete;

private:
    using Lock = std::unique_lock<std::mutex>;

    void add_set(const LeaseSet& leases);
    void schedule(LeaseSet& leases, Task task, Timestamp at);
    void unschedule(LeaseSet& leases) noexcept;
    void wait_for_tasks(LeaseSet& leases) noexcept;

    void run();
    void start_task_thread(Task task, LeaseSet* leases, Lock& lock);
    void run_tasks(Task task, LeaseSet* leases);
    [[nodiscard]] LeaseSet* take_due(Task task);
    void sleep_until(Lock& lock, Timestamp instant);

    // The schedule for one Task. An entry may be earlier than its LeaseTable requires, never later.
    struct Timers {
        std::set<std::pair<Timestamp, LeaseSet*>> due_times;
        std::size_t threads = 0; // number of threads running this task

        [[nodiscard]] Timestamp next() const {
            return due_times.empty() ? Timestamp::max() : due_times.begin()->first;
        }
    };
    [[nodiscard]] Timers& timers(Task task) { return timers_[static_cast<std::size_t>(task)]; }

    const Clock& clock_;
    std::mutex mutex_;
    std::condition_variable changed_;
    std::condition_variable task_finished_;
    std::array<Timers, 2> timers_; // indexed by Task
    std::chrono::microseconds max_sleep_ = std::chrono::hours(1);
    bool stopping_ = false;
    std::vector<std::future<void>> task_threads_; // task threads, including finished ones
    std::jthread thread_;                         // declared last: it uses the other members
};

} // namespace rowq::detail::claim

// The one writer of a database: commits what has queued up together.
#pragma once

#include "db/pooled_transaction.hpp"
#include "db/sqlite/connection.hpp"

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <exception>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <thread>
#include <vector>

namespace rowq::detail::db {

// SQLite lets one session write at a time and makes each commit wait for the disk. So all writes of a process go to one thread, which
// takes whatever waits, runs each job in a savepoint of one transaction, commits once and answers all: the disk is waited for once, and
// no thread of the process ever meets another's lock. The more callers, the more jobs a commit.
//
// A job that fails is undone alone. When SQLite has rolled back the whole transaction (disk full, a trigger that says so, a statement
// that ran too long), each job runs again in a transaction of its own: a job is answered with success only after the commit that holds
// it. Safe to use from any thread.
class SqliteWriter {
public:
    using clock = SqliteWait::clock;
    using Work = std::function<Results(SqliteConnection&)>;
    using End = std::atomic<clock::time_point>; // max(): none

    // Keeps latency bounded: what comes later waits for the next commit.
    static constexpr std::size_t most_jobs = 256;

    // While the lock or the session is in other hands, the queue and those who gave up are looked at so often.
    static constexpr std::chrono::milliseconds between_looks{100};

    explicit SqliteWriter(std::unique_ptr<SqliteConnection> connection, bool shared_with_processes);
    ~SqliteWriter(); // runs what is still queued
    SqliteWriter(const SqliteWriter&) = delete;
    SqliteWriter& operator=(const SqliteWriter&) = delete;

    // Waits until the work is committed; it may run more than once. `owner` is whoever may give up with cancel().
    Results write(const void* owner, Work work, SqliteLimits limits);

    // Work that changes nothing, on the writer's session between two commits: for databases that have no other session.
    Results read(const void* owner, const Work& work, SqliteLimits limits);

    // The session within its transaction, for whoever calls: a job whose work is done by another thread. Committed with other loans, and after all
    // other jobs: how long it takes is its borrower's affair. Those who come meanwhile wait no longer than for any lock, other borrowers until `end`,
    // which may change and lives as long as the owner.
    [[nodiscard]] std::unique_ptr<PooledTransaction> lend(
        const void* owner, SqliteLimits limits, const End& end);

    // Answers the owner's jobs that have not begun with `closed`.
    void cancel(const void* owner) noexcept;

    // Durability is that of the strictest of all who share the writer. Empty: SQLite's own default.
    // Throws `invalid_config` to who has borrowed the session.
    void check_may_wait() const;

    void require_synchronous(std::optional<int> level);

    // When the last loan ended; max() during a loan.
    [[nodiscard]] clock::time_point lent_until() const noexcept { return lent_until_; }

    // Jobs that have not begun.
    [[nodiscard]] std::size_t waiting();

    [[nodiscard]] std::int64_t commits() const noexcept { return connection_->commits(); }

private:
    struct Job {
        const void* owner = nullptr;
        Work work;
        bool writes = false;
        bool lends = false;
        SqliteLimits limits;
        clock::time_point give_up;
        const End* end = nullptr; // of a loan's wait for others
        bool cancelled = false;   // under the writer's mutex
        Results results;          // kept until the commit
        std::exception_ptr error; // its own, kept until the commit
        static constexpr int done = 1, lent = 2;
        std::atomic<int> answered{
            0}; // done: all is the caller's. An int is what the kernel can wait for

        void succeed();
        void fail(const std::exception_ptr& why); // unless it is answered
    };
    using JobPtr = std::shared_ptr<Job>;
    using Batch = std::vector<JobPtr>;
    enum class Ran { in_place, transaction_gone };

    class Lent;

    void post(const JobPtr& job);
    Results submit(JobPtr job);
    void loop();
    void wait_for_jobs(Batch& batch);
    void serve(const Batch& batch);
    void run_read(Job& job);
    void commit_together(Batch& batch, bool may_grow);
    [[nodiscard]] bool begin(Batch& batch, bool may_grow);
    void watch(Batch* batch);
    void apply_synchronous();
    void take_more(Batch& batch, bool loans, bool foreign_keys);
    void drop_cancelled(Batch& batch);
    void drop_expired(Batch& batch);
    [[nodiscard]] Ran run_job(Job& job, bool alone);
    void run_each_alone(const Batch& batch);
    void commit(const Batch& batch);
    void fail_all(const Batch& batch, const std::exception_ptr& why);
    void fail_locked(const Batch& expired);
    void answer_while_lent();
    void leave_gap();

    std::unique_ptr<SqliteConnection> connection_; // the thread's; commits() apart
    const bool shared_;
    std::atomic<std::thread::id> borrower_{}; // of the session
    std::atomic<clock::time_point> lent_until_{clock::time_point::min()};
    std::mutex mutex_;
    std::condition_variable arrived_;
    std::deque<JobPtr> queue_;
    Batch writes_; // both the thread's, kept for their memory
    Batch loans_;
    Batch* beginning_ =
        nullptr; // what waits for another process's lock; changed and read under mutex_
    bool stopping_ = false;
    int synchronous_;              // the strictest so far; under mutex_
    bool new_synchronous_ = false; // not yet applied; under mutex_
    clock::time_point last_gap_ = clock::now();
    std::jthread thread_; // last: it uses all of the above
};

} // namespace rowq::detail::db

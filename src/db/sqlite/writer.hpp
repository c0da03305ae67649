// The single writer thread of an SQLite database, with group commit.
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
#include <thread>
#include <vector>

namespace rowq::detail::db {

// SQLite allows one writer at a time, and each commit waits for the disk. All writes of a process
// therefore go to one thread, which runs each queued request in a savepoint of one transaction and
// commits once. This amortizes the disk sync and avoids lock contention between threads.
//
// A failed request is rolled back without affecting the others. If SQLite rolls back the whole
// transaction (disk full, RAISE(ROLLBACK), statement timeout), each request is rerun in its own
// transaction. Success is reported only after the commit.
//
// Thread safe.
class SqliteWriter {
public:
    using clock = SqliteWait::clock;
    using Work = std::function<Results(SqliteConnection&)>;
    using End = std::atomic<clock::time_point>; // a deadline; max() means none

    // The maximum number of requests per commit, to bound latency.
    static constexpr std::size_t most_jobs = 256;

    // How often to check for cancelled and timed-out requests while another process has the write
    // lock or the connection is lent.
    static constexpr std::chrono::milliseconds between_looks{100};

    explicit SqliteWriter(std::unique_ptr<SqliteConnection> connection, bool shared_with_processes);
    ~SqliteWriter(); // finishes the queued requests
    SqliteWriter(const SqliteWriter&) = delete;
    SqliteWriter& operator=(const SqliteWriter&) = delete;

    // Blocks until `work` is committed. It may run more than once. `owner` identifies the caller
    // for cancel().
    Results write(const void* owner, Work work, SqliteLimits limits) {
        return submit(owner, std::move(work), limits, true);
    }

    // Runs read-only work on the writer's connection between transactions. For in-memory databases,
    // which have no other connection.
    Results read(const void* owner, Work work, SqliteLimits limits) {
        return submit(owner, std::move(work), limits, false);
    }

    // Lends the writer's connection, inside a transaction, to the calling thread. Such a loan can
    // last arbitrarily long, so a batch commits its ordinary writes first and then its loans
    // together. During a loan, ordinary writes wait up to their lock timeout, and other lend()
    // calls until their `end`. `end` may change and must live as long as `owner`.
    [[nodiscard]] std::unique_ptr<PooledTransaction> lend(
        const void* owner, SqliteLimits limits, const End& end);

    // Fails the requests of `owner` that have not started with `closed`.
    void cancel(const void* owner) noexcept;

    // Throws `invalid_config` if this thread has the connection from lend(), because waiting for
    // the writer would deadlock.
    void check_may_wait() const;

    // Raises PRAGMA synchronous to at least `level` (empty: SQLite's default), so the strictest
    // setting among the writer's users applies.
    void require_synchronous(std::optional<int> level);

    // When the connection was last returned after lend(); max() while it is lent.
    [[nodiscard]] clock::time_point lent_until() const noexcept { return lent_until_; }

    // The number of requests that have not started.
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
        const End* end = nullptr; // for lend(): deadline for waiting behind another loan
        bool cancelled = false;   // guarded by the writer's mutex
        Results results;          // kept until the commit
        std::exception_ptr error; // this request's failure, kept until the commit
        static constexpr int done = 1, lent = 2;
        // 0 while pending. Once it is `done`, the caller may read `results` and `error`. An int, so
        // that wait() can use a futex directly.
        std::atomic<int> answered{0};

        void finish();                            // reports `results` or `error`
        void fail(const std::exception_ptr& why); // does nothing if already done
    };
    using JobPtr = std::shared_ptr<Job>;
    using Batch = std::vector<JobPtr>;

    class Lent;

    void post(const JobPtr& job);
    Results submit(const void* owner, Work work, SqliteLimits limits, bool writes);
    void loop();
    void wait_for_jobs(Batch& batch);
    void serve(const Batch& batch);
    void run_read(Job& job);
    void commit_together(Batch& batch, bool may_grow);
    [[nodiscard]] bool begin(Batch& batch, bool may_grow);
    void watch(Batch* batch);
    void take_more(Batch& batch, bool loans, bool foreign_keys);
    template <class Requests, class Predicate>
    [[nodiscard]] Batch extract_if(Requests& from, Predicate matches);
    void drop_cancelled(Batch& batch);
    [[nodiscard]] bool run_job(Job& job, bool alone);
    void run_each_alone(const Batch& batch);
    void commit(const Batch& batch);
    void fail_all(const Batch& batch, const std::exception_ptr& why);
    void fail_locked(const Batch& expired);
    void answer_while_lent();
    void leave_gap();

    // Runs statements only on the writer thread, or on the borrower's thread while lent.
    std::unique_ptr<SqliteConnection> connection_;
    const bool shared_;
    std::atomic<std::thread::id> borrower_{}; // the thread that has the connection from lend()
    std::atomic<clock::time_point> lent_until_{clock::time_point::min()};
    std::mutex mutex_;
    std::condition_variable arrived_;
    std::deque<JobPtr> queue_;
    // The current batch's ordinary writes and lend() requests. Writer thread only; reused to avoid
    // allocations.
    Batch writes_;
    Batch loans_;
    // The batch that is waiting for the write lock. Guarded by mutex_.
    Batch* beginning_ = nullptr;
    bool stopping_ = false;
    std::atomic<int> synchronous_; // the strictest level requested; written under mutex_
    clock::time_point last_gap_ = clock::now();
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::db

// The single writer thread of an SQLite database, with group commit.
#pragma once

#include "core/storage/db/database.hpp"
#include "core/storage/db/sqlite/connection.hpp"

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
// transaction, except one that timed out or an interactive one that has already run: those fail.
// Success is reported only after the commit.
//
// Thread safe.
class SqliteWriter {
public:
    using clock = SqliteTimeouts::clock;
    using Work = std::function<Results(SqliteConnection&)>;
    using SharedDeadline = std::atomic<clock::time_point>; // a deadline; max() means none

    // The maximum number of requests per commit, to bound latency.
    static constexpr std::size_t max_batch = 256;

    // How often to check for cancelled and timed-out requests while another process has the write
    // lock or the connection is checked out.
    static constexpr std::chrono::milliseconds poll_interval{100};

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

    // Checks out the writer's connection, inside a transaction, to the calling thread. Such an
    // interactive transaction can last arbitrarily long, so a batch commits its ordinary writes
    // first. Meanwhile, ordinary writes wait up to their lock timeout, and other interactive ones
    // until their `end`. `end` may change and must live as long as `owner`.
    [[nodiscard]] std::unique_ptr<PooledTransaction> open_transaction(
        const void* owner, SqliteLimits limits, const SharedDeadline& end);

    // Fails with `closed` the writes of `owner` that are queued or waiting for the write lock.
    void cancel(const void* owner) noexcept;

    // Throws `invalid_config` if this thread has the connection checked out, because waiting for
    // the writer would deadlock.
    void check_may_wait() const;

    // Raises PRAGMA synchronous to at least `level` (empty: SQLite's default), so the strictest
    // setting among the writer's users applies.
    void require_synchronous(std::optional<int> level);

    // Whether a handler has the connection.
    [[nodiscard]] bool is_checked_out() const noexcept { return is_checked_out_; }

    // The number of requests that have not started.
    [[nodiscard]] std::size_t waiting();

    [[nodiscard]] std::int64_t commits() const noexcept { return connection_->commits(); }

private:
    struct Request {
        const void* owner = nullptr;
        Work work;
        bool writes = false;
        bool interactive = false;
        SqliteLimits limits;
        clock::time_point lock_deadline;
        const SharedDeadline* end = nullptr; // shutdown deadline; set by open_transaction() only
        bool cancelled = false;              // guarded by the writer's mutex
        Results results;                     // kept until the commit
        std::exception_ptr error;            // this request's failure, kept until the commit
        static constexpr int done = 1, checked_out = 2;
        // 0 while pending. Once it is `done`, the caller may read `results` and `error`. An int, so
        // that wait() can use a futex directly.
        std::atomic<int> state{0};

        void finish();                            // reports `results` or `error`
        void fail(const std::exception_ptr& why); // does nothing if already done
    };
    using RequestPtr = std::shared_ptr<Request>;
    using Batch = std::vector<RequestPtr>;

    class InteractiveTransaction;

    void post(const RequestPtr& request);
    Results submit(const void* owner, Work work, SqliteLimits limits, bool writes);
    void loop();
    void wait_for_requests(Batch& batch);
    void run_batch(const Batch& batch);
    void run_read(Request& request);
    void group_commit(Batch& batch, bool may_grow);
    [[nodiscard]] bool begin(Batch& batch, bool may_grow);
    void set_waiting_batch(Batch* batch);
    void take_more(Batch& batch, bool interactive, bool foreign_keys, bool skips_sync);
    template <class Requests, class Predicate>
    [[nodiscard]] Batch extract_if(Requests& from, Predicate matches);
    void drop_cancelled(Batch& batch);
    [[nodiscard]] bool run_request(Request& request, bool alone);
    void run_each_alone(const Batch& batch);
    void commit(const Batch& batch);
    void fail_all(const Batch& batch, const std::exception_ptr& why);
    void fail_locked(const Batch& expired);
    void fail_overdue_requests();
    void yield_write_lock();

    // Runs statements only on the writer thread, or on the holder's thread while checked out.
    std::unique_ptr<SqliteConnection> connection_;
    const bool shared_;
    std::atomic<std::thread::id> holder_{}; // the thread that has the connection checked out
    std::atomic<bool> is_checked_out_ = false;
    std::mutex mutex_;
    std::condition_variable arrived_;
    std::deque<RequestPtr> queue_;
    // The current batch's ordinary writes and interactive requests. Writer thread only; reused to
    // avoid allocations.
    Batch writes_;
    Batch interactive_;
    // The batch that is waiting for the write lock. Guarded by mutex_.
    Batch* waiting_batch_ = nullptr;
    bool stopping_ = false;
    std::atomic<int> synchronous_; // the strictest level requested; written under mutex_
    clock::time_point last_gap_ = clock::now();
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::db

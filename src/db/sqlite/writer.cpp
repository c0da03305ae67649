// The single writer thread of an SQLite database, with group commit.
#include "db/sqlite/writer.hpp"

#include <rowq/error.hpp>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <memory>
#include <semaphore>
#include <thread>
#include <utility>

namespace rowq::detail::db {

namespace {

using namespace std::chrono_literals;

// A busy writer leaves the write lock free for `gap` every `between_gaps`. The gap exceeds
// SqliteWait::max_pause, so waiting processes retry during it.
constexpr auto between_gaps = 200ms;
constexpr auto gap = SqliteWait::max_pause + 500us;

bool ran_out_of_time(const std::exception_ptr& thrown) {
    try {
        std::rethrow_exception(thrown);
    } catch (const Error& error) {
        return error.cause() == ErrorCause::timeout;
    } catch (...) {
        return false;
    }
}

} // namespace

SqliteWriter::SqliteWriter(std::unique_ptr<SqliteConnection> connection, bool shared_with_processes)
    : connection_(std::move(connection)),
      shared_(shared_with_processes),
      synchronous_(connection_->synchronous()),
      thread_([this] { loop(); }) {}

SqliteWriter::~SqliteWriter() {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    arrived_.notify_one();
}

void SqliteWriter::check_may_wait() const {
    if (borrower_.load() == std::this_thread::get_id())
        throw Error(
            ErrorCode::invalid_config,
            "this thread has a transaction open, and SQLite allows only one writer at a "
            "time; write through the transaction");
}

void SqliteWriter::post(const JobPtr& job) {
    check_may_wait();
    job->give_up = clock::now() + job->limits.lock;
    const std::lock_guard lock(mutex_);
    queue_.push_back(job);
    arrived_.notify_one();
}

// Queues the request and waits for its result. The caller and the writer thread share ownership of
// it; data that it refers to stays valid because the caller blocks.
Results SqliteWriter::submit(const void* owner, Work work, SqliteLimits limits, bool writes) {
    const auto job = std::make_shared<Job>();
    job->owner = owner;
    job->work = std::move(work);
    job->writes = writes;
    job->limits = limits;
    post(job);
    job->answered.wait(0);
    if (job->error != nullptr) std::rethrow_exception(job->error);
    return std::move(job->results);
}

// Only marks the requests. The writer thread fails them between attempts to take the lock.
void SqliteWriter::cancel(const void* owner) noexcept {
    const std::lock_guard lock(mutex_);
    for (const JobPtr& job : queue_) job->cancelled |= job->owner == owner;
    if (beginning_ == nullptr) return;
    for (const JobPtr& job : *beginning_) job->cancelled |= job->owner == owner;
}

void SqliteWriter::require_synchronous(std::optional<int> level) {
    const std::lock_guard lock(mutex_);
    const int wanted = level.value_or(connection_->default_synchronous());
    if (wanted > synchronous_) synchronous_ = wanted;
}

std::size_t SqliteWriter::waiting() {
    const std::lock_guard lock(mutex_);
    return queue_.size() + (beginning_ != nullptr ? beginning_->size() : 0);
}

void SqliteWriter::Job::finish() {
    answered = done;
    answered.notify_one();
}

void SqliteWriter::Job::fail(const std::exception_ptr& why) {
    if (answered == done) return;
    error = why;
    finish();
}

void SqliteWriter::loop() {
    Batch batch; // reused to avoid allocations
    for (wait_for_jobs(batch); !batch.empty(); wait_for_jobs(batch)) {
        serve(batch);
        batch.clear();
        leave_gap();
    }
}

void SqliteWriter::wait_for_jobs(Batch& batch) {
    const clock::time_point since = clock::now();
    std::unique_lock lock(mutex_);
    arrived_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    if (const clock::time_point now = clock::now(); now - since >= gap) last_gap_ = now;
    const std::size_t count = std::min(queue_.size(), most_jobs);
    // Foreign key enforcement cannot change within a transaction.
    const auto end = std::find_if(
        queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(count),
        [this](const JobPtr& job) {
            return job->limits.foreign_keys != queue_.front()->limits.foreign_keys;
        });
    batch.assign(std::make_move_iterator(queue_.begin()), std::make_move_iterator(end));
    queue_.erase(queue_.begin(), end);
}

// Runs reads first, so that they see only committed data.
void SqliteWriter::serve(const Batch& batch) {
    for (const JobPtr& job : batch) {
        if (job->writes)
            (job->lends ? loans_ : writes_).push_back(job);
        else
            run_read(*job);
    }
    for (Batch* const jobs : {&writes_, &loans_}) {
        if (!jobs->empty()) commit_together(*jobs, true);
        jobs->clear();
    }
}

void SqliteWriter::run_read(Job& job) {
    connection_->set_limits(job.limits);
    try {
        job.results = job.work(*connection_);
    } catch (...) {
        job.error = std::current_exception();
    }
    job.finish();
}

void SqliteWriter::commit_together(Batch& batch, bool may_grow) {
    try {
        if (!begin(batch, may_grow)) return;
        const bool alone = batch.size() == 1;
        for (const JobPtr& job : batch) {
            if (run_job(*job, alone)) continue;
            if (alone)
                job->finish();
            else
                run_each_alone(batch);
            return;
        }
        commit(batch);
    } catch (...) { // out of memory, or a savepoint command or the commit failed
        connection_->rollback();
        fail_all(batch, std::current_exception());
    }
}

// Takes the write lock. Returns false if every request failed, timed out or was cancelled first.
// With `may_grow`, requests that arrive during the wait join the batch.
bool SqliteWriter::begin(Batch& batch, bool may_grow) {
    if (const int level = synchronous_; level != connection_->synchronous())
        connection_->set_synchronous(level);
    const bool foreign_keys = batch.front()->limits.foreign_keys;
    connection_->enforce_foreign_keys(foreign_keys);
    watch(&batch);
    const bool loans = batch.front()->lends;
    bool locked = false;
    for (;;) {
        drop_cancelled(batch);
        if (batch.empty()) break;
        clock::time_point until = clock::now() + between_looks;
        for (const JobPtr& job : batch) until = std::min(until, job->give_up);
        try {
            locked = connection_->try_begin(until);
        } catch (...) {
            fail_all(batch, std::current_exception());
            break;
        }
        // Checked after the attempt, so that even a request that expired in the queue gets one.
        const auto expired = [now = clock::now()](const JobPtr& job) {
            return job->give_up <= now;
        };
        if (!locked) fail_locked(extract_if(batch, expired));
        if (may_grow) take_more(batch, loans, foreign_keys);
        if (locked) break;
    }
    watch(nullptr);
    return locked;
}

void SqliteWriter::watch(Batch* batch) {
    const std::lock_guard lock(mutex_);
    beginning_ = batch;
}

void SqliteWriter::take_more(Batch& batch, bool loans, bool foreign_keys) {
    const std::lock_guard lock(mutex_);
    // Stop at a read, which waits for the next batch. Reads are normally queued only for in-memory
    // databases, which no other process can lock.
    while (batch.size() < most_jobs && !queue_.empty() && queue_.front()->writes &&
           queue_.front()->lends == loans && queue_.front()->limits.foreign_keys == foreign_keys) {
        batch.push_back(std::move(queue_.front()));
        queue_.pop_front();
    }
}

// Removes the matching requests and returns them.
template <class Requests, class Predicate>
SqliteWriter::Batch SqliteWriter::extract_if(Requests& from, Predicate matches) {
    Batch extracted;
    const std::lock_guard lock(mutex_);
    std::ranges::copy_if(from, std::back_inserter(extracted), matches);
    std::erase_if(from, matches);
    return extracted;
}

void SqliteWriter::drop_cancelled(Batch& batch) {
    const auto cancelled = [](const JobPtr& job) { return job->cancelled; };
    for (const Batch& dropped : {extract_if(batch, cancelled), extract_if(queue_, cancelled)}) {
        if (dropped.empty()) continue;
        fail_all(
            dropped, std::make_exception_ptr(Error(ErrorCode::closed, "the database was closed")));
    }
}

void SqliteWriter::fail_locked(const Batch& expired) {
    for (const JobPtr& job : expired)
        job->fail(std::make_exception_ptr(connection_->locked(job->limits.lock)));
}

// Fails cancelled and timed-out requests while the connection is lent. Other lend() requests come
// from handlers too, so they wait until their shutdown deadline instead of timing out.
void SqliteWriter::answer_while_lent() {
    Batch none;
    drop_cancelled(none);
    const auto is_over = [now = clock::now()](const JobPtr& job) {
        return (job->lends ? job->end->load() : job->give_up) <= now;
    };
    Batch expired;
    std::ranges::copy_if(loans_, std::back_inserter(expired), [&](const JobPtr& job) {
        return job->answered == 0 && is_over(job);
    });
    fail_locked(expired);
    fail_locked(extract_if(queue_, is_over));
}

// Runs one request. Its error is not reported until the commit, because the cause may be another
// request's write that is later rolled back.
// Returns false if SQLite has rolled back the whole transaction.
bool SqliteWriter::run_job(Job& job, bool alone) {
    // Skip a request that timed out while the connection was lent.
    if (job.answered == Job::done) return true;
    connection_->set_limits(job.limits);
    job.error = nullptr;
    job.results.clear();
    if (!alone) connection_->savepoint();
    try {
        job.results = job.work(*connection_);
        // At the commit, a violation would also fail the other requests of the batch.
        connection_->check_deferred_foreign_keys();
    } catch (...) {
        job.error = std::current_exception();
    }
    if (!connection_->in_transaction()) return false;
    if (alone) return true;
    if (job.error != nullptr)
        connection_->rollback_to_savepoint();
    else
        connection_->release_savepoint();
    return true;
}

void SqliteWriter::run_each_alone(const Batch& batch) {
    for (const JobPtr& job : batch) {
        if (job->error != nullptr && ran_out_of_time(job->error)) {
            job->finish(); // a rerun would block all writes for another timeout
            continue;
        }
        Batch single{job};
        commit_together(single, false);
    }
}

void SqliteWriter::commit(const Batch& batch) {
    std::chrono::milliseconds timeout{0};
    for (const JobPtr& job : batch) timeout = std::max(timeout, job->limits.lock);
    if (std::ranges::all_of(batch, [](const JobPtr& job) { return job->error != nullptr; })) {
        connection_->rollback(); // nothing to commit
    } else if (!connection_->try_commit(clock::now() + timeout)) {
        connection_
            ->rollback(); // first, so that the error does not name this process as the holder
        throw connection_->locked(batch.front()->limits.lock);
    }
    for (const JobPtr& job : batch) job->finish();
}

void SqliteWriter::fail_all(const Batch& batch, const std::exception_ptr& why) {
    for (const JobPtr& job : batch) job->fail(why);
}

// Pauses periodically so that a busy writer cannot starve other processes. SQLite's write lock has
// no wait queue.
void SqliteWriter::leave_gap() {
    const clock::time_point now = clock::now();
    if (!shared_ || now - last_gap_ < between_gaps) return;
    std::this_thread::sleep_for(gap);
    last_gap_ = clock::now();
}

class SqliteWriter::Lent final : public PooledTransaction {
public:
    Lent(SqliteWriter& writer, const void* owner, SqliteLimits limits, const End& end)
        : writer_(writer) {
        Job& job = desk_->job;
        job.owner = owner;
        job.writes = job.lends = true;
        job.limits = limits;
        job.end = &end;
        job.work = [&writer, desk = desk_.get()](SqliteConnection& session) {
            return desk->lend(writer, session);
        };
        writer_.post({desk_, &job});
        job.answered.wait(0);
        if (job.answered == Job::done) std::rethrow_exception(job.error);
        writer_.borrower_ = std::this_thread::get_id();
    }
    ~Lent() override {
        if (!returned_) release(false);
    }

    Connection& session() override { return *desk_->session; }

    void commit() override {
        release(true);
        desk_->job.answered.wait(Job::lent);
        if (desk_->job.error != nullptr) std::rethrow_exception(desk_->job.error);
    }

private:
    struct Desk {
        // Runs on the writer thread and blocks until the borrower returns the connection. A second
        // call means that SQLite rolled back the whole batch and the borrower's writes are lost.
        Results lend(SqliteWriter& writer, SqliteConnection& writers) {
            if (session != nullptr) {
                throw Error(
                    ErrorCode::database,
                    "SQLite rolled back the transaction after a failure in the same group commit",
                    {.retryable = true, .cause = ErrorCause::conflict});
            }
            session = &writers;
            session->lend(true);
            writer.lent_until_ = clock::time_point::max();
            job.answered = Job::lent;
            job.answered.notify_one();
            while (!back.try_acquire_for(between_looks)) writer.answer_while_lent();
            writer.lent_until_ = clock::now();
            session->lend(false);
            if (!keeps)
                throw Error(ErrorCode::database, "the transaction was rolled back by its caller");
            return {};
        }

        Job job;
        SqliteConnection* session = nullptr;
        bool keeps = false; // commit the writes; set before `back` is released
        std::binary_semaphore back{0};
    };

    void release(bool keeps) {
        returned_ = true;
        writer_.borrower_ = std::thread::id{};
        desk_->keeps = keeps;
        desk_->back.release();
    }

    SqliteWriter& writer_;
    // Shared with the writer thread, which may use the request after this object is destroyed.
    std::shared_ptr<Desk> desk_ = std::make_shared<Desk>();
    bool returned_ = false;
};

std::unique_ptr<PooledTransaction> SqliteWriter::lend(
    const void* owner, SqliteLimits limits, const End& end) {
    return std::make_unique<Lent>(*this, owner, limits, end);
}

} // namespace rowq::detail::db

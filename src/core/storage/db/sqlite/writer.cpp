#include "core/storage/db/sqlite/writer.hpp"

#include "core/foundation/platform/threads.hpp"

#include <rowq/error.hpp>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <semaphore>
#include <utility>

namespace rowq::detail::db {

namespace {

using namespace std::chrono_literals;

// A busy writer leaves the write lock free for `gap` every `gap_interval`. The gap exceeds
// SqliteTimeouts::max_pause, so waiting processes retry during it.
constexpr auto gap_interval = 200ms;
constexpr auto gap = SqliteTimeouts::max_pause + 500us;

bool is_statement_timeout(const std::exception_ptr& thrown) {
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
      synchronous_(connection_->handle().synchronous()),
      thread_(platform::start_thread("rowq-sqlite", [this] { loop(); })) {}

SqliteWriter::~SqliteWriter() {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    arrived_.notify_one();
}

void SqliteWriter::check_may_wait() const {
    if (holder_.load() == std::this_thread::get_id())
        throw Error(
            ErrorCode::invalid_config,
            "this thread has a transaction open, and SQLite allows only one writer at a "
            "time; write through the transaction (the handler's Tx) to avoid a deadlock");
}

void SqliteWriter::post(const RequestPtr& request) {
    check_may_wait();
    request->lock_deadline = clock::now() + request->limits.lock;
    const std::lock_guard lock(mutex_);
    queue_.push_back(request);
    arrived_.notify_one();
}

// Queues the request and waits for its result. The caller and the writer thread share ownership of
// it; data that it refers to stays valid because the caller blocks.
Results SqliteWriter::submit(const void* owner, Work work, SqliteLimits limits, bool writes) {
    const auto request = std::make_shared<Request>();
    request->owner = owner;
    request->work = std::move(work);
    request->writes = writes;
    request->limits = limits;
    post(request);
    request->state.wait(0);
    if (request->error != nullptr) std::rethrow_exception(request->error);
    return std::move(request->results);
}

// Only marks the requests. The writer thread fails them between attempts to take the lock.
void SqliteWriter::cancel(const void* owner) noexcept {
    const std::lock_guard lock(mutex_);
    for (const RequestPtr& request : queue_) request->cancelled |= request->owner == owner;
    if (waiting_batch_ == nullptr) return;
    for (const RequestPtr& request : *waiting_batch_) request->cancelled |= request->owner == owner;
}

void SqliteWriter::require_synchronous(std::optional<int> level) {
    const std::lock_guard lock(mutex_);
    const int wanted = level.value_or(connection_->handle().default_synchronous());
    if (wanted > synchronous_) synchronous_ = wanted;
}

std::size_t SqliteWriter::waiting() {
    const std::lock_guard lock(mutex_);
    return queue_.size() + (waiting_batch_ != nullptr ? waiting_batch_->size() : 0);
}

void SqliteWriter::Request::finish() {
    state = done;
    state.notify_one();
}

void SqliteWriter::Request::fail(const std::exception_ptr& why) {
    if (state == done) return;
    error = why;
    finish();
}

void SqliteWriter::loop() {
    Batch batch; // reused to avoid allocations
    for (wait_for_requests(batch); !batch.empty(); wait_for_requests(batch)) {
        run_batch(batch);
        batch.clear();
        yield_write_lock();
    }
}

void SqliteWriter::wait_for_requests(Batch& batch) {
    const clock::time_point since = clock::now();
    std::unique_lock lock(mutex_);
    arrived_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    if (const clock::time_point now = clock::now(); now - since >= gap) last_gap_ = now;
    const std::size_t count = std::min(queue_.size(), max_batch);
    // Foreign key enforcement cannot change within a transaction.
    const auto end = std::find_if(
        queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(count),
        [this](const RequestPtr& request) {
            return request->limits.foreign_keys != queue_.front()->limits.foreign_keys;
        });
    batch.assign(std::make_move_iterator(queue_.begin()), std::make_move_iterator(end));
    queue_.erase(queue_.begin(), end);
}

// Runs reads first, so that they see only committed data.
void SqliteWriter::run_batch(const Batch& batch) {
    for (const RequestPtr& request : batch) {
        if (request->writes)
            (request->interactive ? interactive_ : writes_).push_back(request);
        else
            run_read(*request);
    }
    for (Batch* const requests : {&writes_, &interactive_}) {
        if (!requests->empty()) group_commit(*requests, true);
        requests->clear();
    }
}

void SqliteWriter::run_read(Request& request) {
    connection_->handle().set_limits(request.limits);
    try {
        connection_->handle().skip_syncs(false); // an on-connect hook may set the level
        request.results = request.work(*connection_);
    } catch (...) {
        request.error = std::current_exception();
    }
    request.finish();
}

void SqliteWriter::group_commit(Batch& batch, bool may_grow) {
    try {
        if (!begin(batch, may_grow)) return;
        const bool alone = batch.size() == 1;
        for (const RequestPtr& request : batch) {
            if (run_request(*request, alone)) continue;
            if (alone)
                request->finish();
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
    if (const int level = synchronous_; level != connection_->handle().synchronous())
        connection_->handle().set_synchronous(level);
    const bool skips_sync = std::ranges::all_of(
        batch, [](const RequestPtr& request) { return request->limits.may_be_lost; });
    connection_->handle().skip_syncs(skips_sync);
    const bool foreign_keys = batch.front()->limits.foreign_keys;
    connection_->handle().enforce_foreign_keys(foreign_keys);
    set_waiting_batch(&batch);
    const bool interactive = batch.front()->interactive;
    bool locked = false;
    for (;;) {
        drop_cancelled(batch);
        if (batch.empty()) break;
        clock::time_point until = clock::now() + poll_interval;
        for (const RequestPtr& request : batch) until = std::min(until, request->lock_deadline);
        try {
            locked = connection_->try_begin(until);
        } catch (...) {
            fail_all(batch, std::current_exception());
            break;
        }
        // Check deadlines after trying the lock, so that every request gets at least one attempt.
        const auto expired = [now = clock::now()](const RequestPtr& request) {
            return request->lock_deadline <= now;
        };
        if (!locked) fail_locked(extract_if(batch, expired));
        if (may_grow) take_more(batch, interactive, foreign_keys, skips_sync);
        if (locked) break;
    }
    set_waiting_batch(nullptr);
    return locked;
}

void SqliteWriter::set_waiting_batch(Batch* batch) {
    const std::lock_guard lock(mutex_);
    waiting_batch_ = batch;
}

void SqliteWriter::take_more(Batch& batch, bool interactive, bool foreign_keys, bool skips_sync) {
    const std::lock_guard lock(mutex_);
    // Stop at a read, which waits for the next batch. Reads are normally queued only for in-memory
    // databases, which no other process can lock.
    while (batch.size() < max_batch && !queue_.empty() && queue_.front()->writes &&
           queue_.front()->interactive == interactive &&
           queue_.front()->limits.foreign_keys == foreign_keys &&
           (!skips_sync || queue_.front()->limits.may_be_lost)) {
        batch.push_back(std::move(queue_.front()));
        queue_.pop_front();
    }
}

template <class Requests, class Predicate>
SqliteWriter::Batch SqliteWriter::extract_if(Requests& from, Predicate matches) {
    Batch extracted;
    const std::lock_guard lock(mutex_);
    std::ranges::copy_if(from, std::back_inserter(extracted), matches);
    std::erase_if(from, matches);
    return extracted;
}

void SqliteWriter::drop_cancelled(Batch& batch) {
    const auto cancelled = [](const RequestPtr& request) { return request->cancelled; };
    for (const Batch& dropped : {extract_if(batch, cancelled), extract_if(queue_, cancelled)}) {
        for (const RequestPtr& request : dropped) // each thread gets an exception of its own
            request->fail(std::make_exception_ptr(
                Error(ErrorCode::closed, "request cancelled: rowq has closed the database")));
    }
}

void SqliteWriter::fail_locked(const Batch& expired) {
    for (const RequestPtr& request : expired)
        request->fail(
            std::make_exception_ptr(connection_->lock_timeout_error(request->limits.lock)));
}

// Fails cancelled and timed-out requests while a handler is using the writer's connection. Requests
// from open_transaction() have no lock timeout here: they wait until their shutdown deadline.
void SqliteWriter::fail_overdue_requests() {
    Batch none;
    drop_cancelled(none);
    const auto is_overdue = [now = clock::now()](const RequestPtr& request) {
        return (request->interactive ? request->end->load() : request->lock_deadline) <= now;
    };
    Batch expired;
    std::ranges::copy_if(interactive_, std::back_inserter(expired), [&](const RequestPtr& request) {
        return request->state == 0 && is_overdue(request);
    });
    fail_locked(expired);
    fail_locked(extract_if(queue_, is_overdue));
}

// Runs one request. Its error is not reported until the commit, because the cause may be another
// request's write that is later rolled back. Returns false if SQLite has ended the transaction.
bool SqliteWriter::run_request(Request& request, bool alone) {
    // Skip a request that timed out while the connection was checked out.
    if (request.state == Request::done) return true;
    connection_->handle().set_limits(request.limits);
    request.error = nullptr;
    request.results.clear();
    if (!alone) connection_->savepoint();
    try {
        request.results = request.work(*connection_);
        // Check deferred foreign keys now: at COMMIT, a violation would fail the whole batch.
        connection_->check_deferred_foreign_keys();
    } catch (...) {
        request.error = std::current_exception();
    }
    if (!connection_->in_transaction()) return false;
    if (alone) return true;
    if (request.error != nullptr)
        connection_->rollback_to_savepoint();
    else
        connection_->release_savepoint();
    return true;
}

void SqliteWriter::run_each_alone(const Batch& batch) {
    for (const RequestPtr& request : batch) {
        if (request->error != nullptr && is_statement_timeout(request->error)) {
            request->finish(); // a rerun would block all writes for another timeout
            continue;
        }
        Batch single{request};
        group_commit(single, false);
    }
}

void SqliteWriter::commit(const Batch& batch) {
    std::chrono::milliseconds timeout{0};
    for (const RequestPtr& request : batch) timeout = std::max(timeout, request->limits.lock);
    if (std::ranges::all_of(
            batch, [](const RequestPtr& request) { return request->error != nullptr; })) {
        connection_->rollback(); // nothing to commit
    } else if (!connection_->try_commit(clock::now() + timeout)) {
        connection_->rollback(); // unlock first, or the error would blame this process
        throw connection_->lock_timeout_error(batch.front()->limits.lock);
    }
    for (const RequestPtr& request : batch) request->finish();
}

void SqliteWriter::fail_all(const Batch& batch, const std::exception_ptr& why) {
    for (const RequestPtr& request : batch) request->fail(why);
}

// Pauses periodically so that a busy writer cannot starve other processes. SQLite's write lock has
// no wait queue.
void SqliteWriter::yield_write_lock() {
    const clock::time_point now = clock::now();
    if (!shared_ || now - last_gap_ < gap_interval) return;
    std::this_thread::sleep_for(gap);
    last_gap_ = clock::now();
}

class SqliteWriter::InteractiveTransaction final : public PooledTransaction {
public:
    InteractiveTransaction(
        SqliteWriter& writer, const void* owner, SqliteLimits limits, const SharedDeadline& end)
        : writer_(writer) {
        Request& request = handover_->request;
        request.owner = owner;
        request.writes = request.interactive = true;
        request.limits = limits;
        request.end = &end;
        request.work = [&writer, handover = handover_.get()](SqliteConnection& session) {
            return handover->hand_over(writer, session);
        };
        writer_.post({handover_, &request});
        request.state.wait(0);
        if (request.state == Request::done) std::rethrow_exception(request.error);
        writer_.holder_ = std::this_thread::get_id();
    }
    ~InteractiveTransaction() override {
        if (!returned_) release(false);
    }

    Connection& session() override { return *handover_->session; }

    void commit() override {
        release(true);
        handover_->request.state.wait(Request::checked_out);
        if (handover_->request.error != nullptr) std::rethrow_exception(handover_->request.error);
    }

private:
    struct Handover {
        // Runs on the writer thread and blocks until the holder returns the connection. A second
        // call means that SQLite rolled back the whole batch and the holder's writes are lost.
        Results hand_over(SqliteWriter& writer, SqliteConnection& connection) {
            if (session != nullptr) {
                throw Error(
                    ErrorCode::database,
                    "SQLite rolled back this transaction because a write that was to be "
                    "committed together with it failed; run the transaction again",
                    {.retryable = true, .cause = ErrorCause::conflict});
            }
            session = &connection;
            session->set_handler_access(true);
            writer.is_checked_out_ = true;
            request.state = Request::checked_out;
            request.state.notify_one();
            while (!returned.try_acquire_for(poll_interval)) writer.fail_overdue_requests();
            writer.is_checked_out_ = false;
            session->set_handler_access(false);
            if (!commits_writes)
                throw Error(
                    ErrorCode::database,
                    "the transaction was rolled back because it was destroyed without commit()");
            return {};
        }

        Request request;
        SqliteConnection* session = nullptr;
        bool commits_writes = false; // commit the writes; set before `returned` is released
        std::binary_semaphore returned{0};
    };

    void release(bool commits_writes) {
        returned_ = true;
        writer_.holder_ = std::thread::id{};
        handover_->commits_writes = commits_writes;
        handover_->returned.release();
    }

    SqliteWriter& writer_;
    // Shared with the writer thread, which may use the request after this object is destroyed.
    std::shared_ptr<Handover> handover_ = std::make_shared<Handover>();
    bool returned_ = false;
};

std::unique_ptr<PooledTransaction> SqliteWriter::open_transaction(
    const void* owner, SqliteLimits limits, const SharedDeadline& end) {
    return std::make_unique<InteractiveTransaction>(*this, owner, limits, end);
}

} // namespace rowq::detail::db

// The publisher's side of a push with unique keys: transactions, wake-ups and events.
#include "db/conflict_retry.hpp"
#include "db/handler_transaction.hpp"
#include "publish/publisher_state.hpp"
#include "publish/unique_push.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail {

// Runs a UniquePush in the transaction that the caller chose, and gives it the ordinary inserts.
class PublisherCore::KeyedPush {
public:
    KeyedPush(
        State& state, const EncodeJob& encode, const PushOptions& options,
        UniquePush::Request request)
        : state_(state), encode_(encode), options_(options), request_(request) {}

    [[nodiscard]] std::vector<PushResult> execute(const Destination& to);

private:
    // Lets a Push run in a transaction that it neither begins nor ends.
    class Joined final : public db::Runner {
    public:
        explicit Joined(db::Transaction& transaction) : transaction_(transaction) {}
        db::Results run(std::span<const db::Call> calls, db::Frame) override {
            return calls.empty() ? db::Results() : transaction_.run(calls);
        }

    private:
        db::Transaction& transaction_;
    };

    void run_in_new_transaction();
    void run_in_handler(db::HandlerTransaction& transaction);
    void run_on_session(NativeSession native);
    void prepare(const control::RunCalls& read);
    db::Results work(db::Transaction& transaction);
    [[nodiscard]] std::vector<Id> insert(
        db::Transaction& transaction, std::span<const std::size_t> indexes);
    // A twin that was locked may have been passed over by a claim.
    [[nodiscard]] bool needs_wake() const noexcept {
        return inserted_ || request_.on_conflict != OnConflict::keep;
    }
    void report() const;

    State& state_;
    const EncodeJob& encode_;
    const PushOptions& options_;
    UniquePush::Request request_;
    const ColumnValues columns_ = state_.check(options_, request_.keys.size());
    const std::shared_ptr<db::Database> database_ = state_.open();
    std::shared_ptr<const control::UniqueKeys> keys_;
    std::shared_ptr<control::ClaimGuard> guard_; // refers to database_
    std::optional<db::Call> notification_;
    std::vector<PushResult> results_;
    bool inserted_ = false;
};

std::vector<PushResult> PublisherCore::KeyedPush::execute(const Destination& to) {
    // Citus commits the key before the job, so another push could take the job for finished.
    if (state_.table.bucketed())
        state_.reject(
            "unique keys are not supported on a table with buckets: keep unique jobs in a table "
            "that is not distributed");
    if (request_.keys.empty()) return {};
    try {
        if (to.tx != nullptr)
            run_in_handler(static_cast<db::HandlerTransaction&>(*to.tx));
        else if (to.session)
            run_on_session(*to.session);
        else
            run_in_new_transaction();
    } catch (const Error& error) {
        throw state_.as_failure(error);
    }
    report();
    return std::move(results_);
}

// Pushes that wait for a key must leave a connection free, because the key's holder and lease
// renewals need one. Only a push that had to wait accepts that limit: running handlers may hold all
// the connections that it allows.
void PublisherCore::KeyedPush::run_in_new_transaction() {
    prepare(control::calls_on(*database_));
    const auto push = [&](db::Limits limits) {
        db::retry_on_conflict(*database_, [&] {
            return database_->transact([&](db::Transaction& own) { return work(own); }, limits);
        });
    };
    try {
        push({.lock = std::chrono::milliseconds(250)});
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::lock_not_available || database_->pool() == nullptr) throw;
        push({.spare = true});
    }
    guard_.reset();
    if (needs_wake()) state_.wake_callback()();
}

void PublisherCore::KeyedPush::run_in_handler(db::HandlerTransaction& transaction) {
    request_.owner = UniquePush::Owner::handler;
    const auto library = db::library_of(database_->kind());
    // The handler may hold the only connection of an in-memory database.
    const auto read_in_handler = [&](std::span<const db::Call> calls) {
        return transaction.run(library, [&](db::Transaction& joined) { return joined.run(calls); });
    };
    prepare(
        database_->kind() == db::Kind::sqlite ? control::RunCalls(read_in_handler)
                                              : control::calls_on(*database_));
    transaction.run(library, [&](db::Transaction& joined) { return work(joined); });
    if (guard_) { // after a rollback, the transaction destroys the callback
        using Held = std::pair<std::shared_ptr<db::Database>, std::shared_ptr<control::ClaimGuard>>;
        transaction.after_commit([held = std::make_shared<Held>(database_, std::move(guard_))] {
            held->second.reset();
        });
    }
    if (needs_wake()) transaction.after_commit(state_.wake_callback());
}

void PublisherCore::KeyedPush::run_on_session(NativeSession native) {
    db::check_library(native.library, db::library_of(database_->kind()));
    if (native.handle == nullptr)
        throw Error(ErrorCode::invalid_config, "the connection passed to push_unique() is null");
    const auto session = database_->wrap_connection(native.handle);
    request_.owner = session->in_transaction() ? UniquePush::Owner::open_transaction
                                               : UniquePush::Owner::session;
    prepare(control::calls_on(*database_));
    const auto notifier = state_.notifier.lock();
    if (notifier) notification_ = notifier->transactional_call(state_.table.name(), state_.queue);
    const bool committed =
        db::write_atomically(*session, [&](db::Transaction& joined) { return work(joined); });
    guard_.reset();
    if (committed && needs_wake()) wake_process(state_.table.name(), state_.queue);
}

// Reads without the mutex, so concurrent first pushes may each look for the control table.
void PublisherCore::KeyedPush::prepare(const control::RunCalls& read) {
    UniquePush::check(state_.table, database_->kind(), request_);
    std::unique_lock lock(state_.keys_mutex);
    keys_ = state_.keys;
    lock.unlock();
    if (keys_) return;
    keys_ = UniquePush::open(database_->kind(), state_.table, read);
    lock.lock();
    state_.keys = keys_;
}

db::Results PublisherCore::KeyedPush::work(db::Transaction& transaction) {
    guard_.reset();
    inserted_ = false;
    UniquePush push(*database_, *keys_, *state_.clock, request_);
    results_ = push.run(
        transaction, [&](db::Transaction& in, auto indexes) { return insert(in, indexes); });
    guard_ = push.take_guard();
    if (!notification_ || !needs_wake()) return transaction.finish({});
    return transaction.finish({&*notification_, 1});
}

std::vector<Id> PublisherCore::KeyedPush::insert(
    db::Transaction& transaction, std::span<const std::size_t> indexes) {
    inserted_ = true;
    const EncodeJob encode = [&](std::size_t row) { return encode_(indexes[row]); };
    const Request request{indexes.size(), encode, options_};
    return state_.insert(
        *database_, request, columns_, [&](db::Database&, const db::Database::Work& inserts) {
            Joined session(transaction);
            db::Transaction joined(session, {});
            inserts(joined);
        });
}

void PublisherCore::KeyedPush::report() const {
    const auto observer = state_.observer.lock();
    if (!observer) return;
    for (const auto outcome :
         {PushOutcome::inserted, PushOutcome::duplicate, PushOutcome::replaced,
          PushOutcome::queued_behind}) {
        const auto count = std::ranges::count(results_, outcome, &PushResult::outcome);
        if (count == 0) continue;
        observer->on(
            {.kind = Event::Kind::unique_push,
             .subscription = state_.queue.empty() ? state_.table.name() : state_.queue,
             .table = state_.table.name(),
             .count = static_cast<std::size_t>(count),
             .text = rowq::to_string(outcome)});
    }
}

std::vector<PushResult> PublisherCore::push_unique(
    const Destination& to, std::span<const std::string> keys, const EncodeJob& encode,
    const UniqueOptions& options) {
    const UniquePush::Request request{
        state_->queue, keys, options.on_conflict, options.window, UniquePush::Owner::rowq};
    std::vector<PushResult> results;
    state_->publish(keys.size(), options.push, [&](const PushOptions& chosen) {
        results = KeyedPush(*state_, encode, chosen, request).execute(to);
        std::vector<Id> ids;
        for (const auto& result : results) ids.push_back(result.id);
        return ids;
    });
    return results;
}

} // namespace rowq::detail

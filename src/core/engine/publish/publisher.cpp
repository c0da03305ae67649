// The publisher: inserts all jobs of one push in a single transaction.
#include "core/engine/notify/notifier.hpp"
#include "core/engine/preflight/registration_check.hpp"
#include "core/engine/publish/plain_push.hpp"
#include "core/engine/publish/push_checks.hpp"
#include "core/engine/publish/push_hooks.hpp"
#include "core/engine/publish/push_plan.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/db/fork.hpp"
#include "core/storage/db/handler_transaction.hpp"

#include <rowq/publisher.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <set>
#include <utility>

namespace rowq::detail {

struct PublisherCore::State {
    [[nodiscard]] Error with_context(const Error& error, const std::string& to) const {
        return error.at(table.name(), to.empty() ? table.name() : to);
    }
    [[nodiscard]] Error with_context(const Error& error) const {
        return with_context(error, queue);
    }
    [[noreturn]] void reject(std::string_view text) const {
        throw with_context({ErrorCode::invalid_config, text});
    }
    [[nodiscard]] std::shared_ptr<db::Database> open() const;
    [[nodiscard]] PushOptions with_own_queue(PushOptions options) const {
        if (options.queue.empty()) options.queue = queue;
        return options;
    }
    [[nodiscard]] Inserts::Settings check(const PushOptions& options, std::size_t jobs) const;
    [[nodiscard]] std::function<void()> wake_callback(const std::string& woken) const;

    // Returns send(options), called inside the middleware if there is any.
    using Send = std::function<PushResults(const PushOptions&)>;
    PushResults publish(const Jobs& jobs, const PushOptions& options, const Send& send) const;
    void call_middleware(std::size_t index, PublishCall& call, const Middleware::Next& last) const;

    // A publisher may outlive its broker, and middleware may own a publisher.
    std::weak_ptr<db::Database> broker_database;
    std::shared_ptr<const Clock> clock;
    std::weak_ptr<notify::Notifier> notifier;
    TableSpec table;
    std::string queue;
    std::weak_ptr<Observer> observer;
    std::vector<std::weak_ptr<Middleware>> middleware = {};
    PushHooks hooks = {};
    // Set once a push has shown that the server reports ids. Until then, ids are checked before the
    // commit.
    std::atomic<bool> returns_ids{false};
    std::atomic<bool> is_order_checked{false};
    InsertCache inserts = {};
    db::OwningProcess process = {};
};

std::shared_ptr<db::Database> PublisherCore::State::open() const {
    process.check("publisher");
    if (auto database = broker_database.lock()) return database;
    throw with_context(
        {ErrorCode::closed, "the publisher's broker was destroyed; nothing was written"});
}

Inserts::Settings PublisherCore::State::check(const PushOptions& options, std::size_t jobs) const {
    const auto& dialect = sql::dialect_for(open()->kind());
    try {
        check_new_queue_name(options.queue);
        return checked_settings(dialect, table, options.queue, options, jobs, *clock);
    } catch (const Error& error) {
        throw with_context(error, options.queue);
    }
}

void PublisherCore::State::call_middleware(
    std::size_t index, PublishCall& call, const Middleware::Next& last) const {
    if (index == middleware.size()) return last();
    const auto next = middleware[index].lock();
    if (!next)
        throw with_context(
            {ErrorCode::closed, "the publisher's broker was destroyed; nothing was written"});
    bool called = false;
    next->publish(call, [&] {
        if (std::exchange(called, true))
            reject("middleware called next twice: to retry a push, call push() again");
        call_middleware(index + 1, call, last);
    });
}

PushResults PublisherCore::State::publish(
    const Jobs& jobs, const PushOptions& options, const Send& send) const {
    if (middleware.empty()) return send(options);
    const auto first = options_of(jobs.describe(0), options, table);
    const std::string kind = first.kind.value_or("");
    PublishCall call{table.name(), first.queue, jobs.count, table.has(Role::headers),
                     options,      {},          kind};
    std::optional<PushResults> results; // not call.ids, which middleware may change
    std::optional<Error> failure;
    call_middleware(0, call, [&] {
        try {
            call.ids = results.emplace(send(call.options)).ids;
        } catch (const Error& error) {
            failure = error;
            throw;
        }
    });
    if (results) return std::move(*results);
    // The details tell the caller whether the insert may have been committed after all.
    if (failure) throw Error(ErrorCode::publish, failure->text(), failure->details());
    throw with_context(
        {ErrorCode::publish,
         "nothing was written, because middleware returned without a successful call of next"});
}

// Executes one push in the transaction that the caller chose, and wakes its queues.
class PublisherCore::Push {
public:
    Push(
        State& state, const SessionTarget& to, const EncodeJob& encode,
        std::vector<Inserts::Settings> settings)
        : state_(state),
          to_(to),
          inserts_{
              {sql::dialect_for(database_->kind()), state.table},
              state.inserts,
              *state.clock,
              encode,
              std::move(settings)} {
        for (const auto& one : inserts_.settings) ++queues_[one.queue];
        db::inspect_for_client(
            to_.client, database_->kind(), schema_reader(),
            [this](const auto& read) { effects_ = state_.hooks.effects(inserts_.settings, read); });
    }

    [[nodiscard]] PushResults plain(std::size_t count, const IdSink& sink);
    [[nodiscard]] PushResults unique(std::span<const std::string> keys);

private:
    [[nodiscard]] const std::string& first_queue() const { return inserts_.settings.front().queue; }
    [[nodiscard]] Error as_failure(const Error& failure) const;
    void open_session();
    [[nodiscard]] PushEffects::Read schema_reader() const;
    void transact(const db::Database::Work& work, db::RunOptions limits);
    void check_order();
    void wake() const;
    void report_pushed(const std::string& queue, std::size_t count) const;

    State& state_;
    const SessionTarget& to_;
    const std::shared_ptr<db::Database> database_ = state_.open();
    // HandlerTransaction is the only implementation of TxState.
    db::HandlerTransaction* const handler_ = static_cast<db::HandlerTransaction*>(to_.tx);
    Inserts inserts_;
    std::shared_ptr<PushEffects> effects_;
    std::map<std::string, std::size_t> queues_; // with the number of settings that name each
    std::shared_ptr<notify::Notifier>
        notifier_; // owns the statement of the session's notifications
    std::unique_ptr<db::UserSession> session_;
};

void PublisherCore::Push::open_session() {
    check_order();
    session_ = db::open_user_session(*database_, to_);
    if (session_) notifier_ = state_.notifier.lock();
    if (!notifier_) return;
    for (const auto& [queue, jobs] : queues_) {
        if (auto call = notifier_->transactional_call(state_.table.name(), queue))
            session_->notifications.push_back(std::move(*call));
    }
}

// `limits` apply only to a transaction of rowq's own. Pushes that wait for a unique key must leave a
// connection free, because the key's holder and lease renewals need one. Only a push that had to
// wait accepts that limit: running handlers may hold all the connections that it allows.
void PublisherCore::Push::transact(const db::Database::Work& work, db::RunOptions limits) {
    if (session_) return db::write_atomically(*session_, work);
    if (handler_ != nullptr)
        return static_cast<void>(handler_->run(db::library_of(database_->kind()), work));
    try {
        db::retry_on_conflict(*database_, [&] { return database_->transact(work, limits); });
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::lock_not_available || limits.lock.count() == 0 ||
            sql::capabilities_of(database_->kind()).single_writer)
            throw;
        transact(work, {.use = db::Use::held});
    }
}

// The check reads through the broker, which a push on the application's connection does not need.
void PublisherCore::Push::check_order() {
    if (state_.is_order_checked || to_.client != nullptr || to_.native) return;
    if (handler_ != nullptr) // a transaction of another kind of database is refused first
        handler_->run(db::library_of(database_->kind()), [](auto&) { return db::Results(); });
    preflight::check_order_on_citus(*database_, state_.table);
    state_.is_order_checked = true;
}

void PublisherCore::Push::wake() const {
    if (effects_ && handler_ != nullptr)
        handler_->after_commit([effects = effects_] { effects->committed(); });
    else if (effects_ && !(session_ && session_->in_transaction()))
        effects_->committed();
    for (const auto& [queue, jobs] : queues_) {
        if (handler_ != nullptr)
            handler_->after_commit(state_.wake_callback(queue));
        else if (!session_)
            state_.wake_callback(queue)();
        else if (!session_->in_transaction())
            wake_process(state_.table.name(), queue);
    }
}

void PublisherCore::Push::report_pushed(const std::string& queue, std::size_t count) const {
    auto report = [weak = state_.observer, table = state_.table.name(), queue, count] {
        if (const auto observer = weak.lock())
            observer->on(
                {.type = BrokerEvent::Type::pushed,
                 .subscription = queue.empty() ? table : queue,
                 .table = table,
                 .count = count});
    };
    if (handler_ != nullptr)
        handler_->after_commit(std::move(report));
    else
        report();
}

PushResults PublisherCore::Push::plain(std::size_t count, const IdSink& sink) try {
    std::vector<Id> ids;
    const IdSink collect = [&](std::size_t, const Id& id) { ids.push_back(id); };
    PlainPush push(inserts_, count, effects_.get(), sink ? sink : collect);
    const auto work = [&](db::Transaction& transaction) {
        ids.clear();
        // Read the ids before the commit if that step can fail: a trigger may suppress some of the
        // rows, and a sink may throw.
        const bool at_once =
            !sink && !effects_ &&
            (inserts_.t.dialect.capabilities().insert_returning ? count == 1
                                                                : state_.returns_ids.load());
        push.run(
            transaction, at_once ? PlainPush::Commit::with_insert : PlainPush::Commit::after_ids);
        state_.returns_ids = true;
        return db::Results();
    };
    open_session();
    transact(work, {.use = db::Use::application});
    wake();
    for (const auto& [queue, jobs] : queues_)
        report_pushed(queue, queues_.size() == 1 ? count : jobs);
    std::vector outcomes(ids.size(), PushOutcome::inserted);
    return {std::move(ids), std::move(outcomes)};
} catch (const Error& error) {
    throw as_failure(error);
}

PushEffects::Read PublisherCore::Push::schema_reader() const {
    return [this](const std::string& text) {
        const db::Query query(text);
        const std::array calls{db::make_call(query)};
        if (handler_ == nullptr || !sql::capabilities_of(database_->kind()).single_writer)
            return database_->read(calls).front();
        // The handler may hold the only connection of an in-memory database.
        return handler_->run("sqlite3", [&](db::Transaction& in) { return in.run(calls); }).front();
    };
}

PushResults PublisherCore::Push::unique(std::span<const std::string> keys) try {
    open_session();
    const PushTransaction transaction{
        [&](const auto& work) {
            transact(work, {.lock = std::chrono::milliseconds(250), .use = db::Use::application});
        },
        [&](const auto& inspect) {
            db::inspect_for_client(to_.client, database_->kind(), schema_reader(), inspect);
        },
        handler_ != nullptr || session_,
        handler_ != nullptr || (session_ && session_->in_transaction()),
        to_.native.has_value(),
        effects_.get(),
        state_.hooks.transition_effects};
    auto results = state_.hooks.keyed->push(*database_, transaction, inserts_, keys);
    std::map<PushOutcome, std::size_t> counts;
    for (const auto outcome : results.outcomes) ++counts[outcome];
    const auto policy = inserts_.settings.front().options.on_conflict.value_or(OnConflict::keep);
    // A claim may have passed over an existing job while the push had locked it.
    if (counts.contains(PushOutcome::inserted) || policy != OnConflict::keep) wake();
    for (const auto& [outcome, count] : counts) {
        if (outcome != PushOutcome::duplicate) report_pushed(first_queue(), count);
        if (const auto observer = state_.observer.lock())
            observer->on(
                {.type = BrokerEvent::Type::unique_push,
                 .subscription = first_queue().empty() ? state_.table.name() : first_queue(),
                 .table = state_.table.name(),
                 .count = count,
                 .text = rowq::to_string(outcome)});
    }
    return results;
} catch (const Error& error) {
    throw as_failure(error);
}

Error PublisherCore::Push::as_failure(const Error& failure) const {
    const Error error = (effects_ ? effects_->explain(failure) : std::nullopt).value_or(failure);
    const auto code = error.code() == ErrorCode::database ? ErrorCode::publish : error.code();
    const auto text =
        error.cause() == ErrorCause::missing_value
            ? "a NOT NULL column has no value; give the push a partition key (--partition-key) if the "
              "table is ordered by key, or else the column's value (PushOptions::columns, --column)"
            : error.text();
    return state_.with_context(
        {code, "publishing failed: " + text, error.details()}, first_queue());
}

std::function<void()> PublisherCore::State::wake_callback(const std::string& woken) const {
    return [name = table.name(), queue_name = woken, weak_notifier = notifier] {
        wake_process(name, queue_name);
        if (const auto open = weak_notifier.lock()) open->schedule(name, queue_name);
    };
}

PublisherCore::PublisherCore(
    Broker& broker, const Description& description, std::string_view queue, bool row_mode)
    : state_(
          new State{
              database_of(broker), clock_of(broker), notifier_of(broker), TableSpec(description),
              std::string(queue), observer_of(broker)},
          [](State* last) {
              std::unique_ptr<State> owned(last);
              if (!owned->process.is_current()) db::leak_inherited(owned);
          }) {
    for (const auto& one : middleware_of(broker)) state_->middleware.emplace_back(one);
    const TableSpec& table = state_->table;
    try {
        state_->hooks = push_hooks_of(broker, table);
        if (!queue.empty()) check_queue_name(table, queue);
        check_destination(table, row_mode);
    } catch (const Error& error) {
        throw state_->with_context(error);
    }
}

PushResults PublisherCore::push(
    const SessionTarget& to, const Jobs& jobs, const PushOptions& options) const {
    static_cast<void>(state_->open()); // middleware is not called once its broker is gone
    if (jobs.count == 0) return {};
    return state_->publish(jobs, state_->with_own_queue(options), [&](const PushOptions& chosen) {
        PushPlan plan;
        try {
            plan = plan_push(jobs, chosen, state_->table);
            if (!plan.unique_keys.empty()) state_->hooks.keyed->check(plan, jobs.count);
        } catch (const Error& error) {
            throw state_->with_context(error, chosen.queue);
        }
        for (std::size_t i = 0; i < plan.options.size(); ++i)
            state_->hooks.types->add(
                state_->table.name(), plan.options[i].queue, jobs.describe(i).type);
        std::vector<Inserts::Settings> settings;
        for (const auto& one : plan.options)
            settings.push_back(state_->check(one, plan.options.size() == 1 ? jobs.count : 1));
        Push push(*state_, to, jobs.encode, std::move(settings));
        return plan.unique_keys.empty() ? push.plain(jobs.count, jobs.sink)
                                        : push.unique(plan.unique_keys);
    });
}

void PublisherCore::wake() const {
    if (state_->process.is_current()) state_->wake_callback(state_->queue)();
}

InsertStatement PublisherCore::insert_statement(
    const PushOptions& given, const DeclaredType* type) const {
    const auto options = options_of({.type = type}, state_->with_own_queue(given), state_->table);
    if (options.unique_key || needs_effects(options))
        state_->reject(
            "one statement cannot push a job with a unique key, a result, parents, a job group, run_anyway or a deadline: push it through a ClientSession");
    const auto shape = state_->check(options, 1).columns.shape();
    const auto& dialect = sql::dialect_for(state_->open()->kind());
    InsertStatement text{
        dialect.with_native_placeholders(
            sql::insert_jobs({dialect, state_->table}, shape, 1).text()),
        {}};
    for (const auto& column : sql::written_columns(state_->table, shape))
        text.columns.emplace_back(column.name);
    return text;
}

} // namespace rowq::detail

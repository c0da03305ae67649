// Runs subscriptions on one database.
#pragma once

#include <rowq/clock.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/detail/batch_handler.hpp>
#include <rowq/health.hpp>
#include <rowq/kinds.hpp>
#include <rowq/middleware.hpp>
#include <rowq/new_connection.hpp>
#include <rowq/observer.hpp>
#include <rowq/routes.hpp>
#include <rowq/subscription.hpp>
#include <rowq/table.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace rowq {

namespace detail {
struct BrokerConfig {
    std::chrono::milliseconds lease{30'000};
    std::chrono::milliseconds grace{20'000};
    std::size_t pool_size = 0;
    std::chrono::milliseconds connect_timeout{10'000};
    std::chrono::milliseconds statement_timeout{30'000};
    std::shared_ptr<Observer> observer;
    std::shared_ptr<const Clock> clock;
    bool uses_database_clock = false;
    std::function<void(NewConnection&)> on_connect;
    std::function<std::string()> password;
    std::vector<std::shared_ptr<Middleware>> middleware;
    bool use_control_tables = true;
    bool poll_only = false;
};
} // namespace detail

/// Configures a Broker, which copies the options. Every option has a default.
class BrokerOptions {
public:
    /// Sets the default for Subscription::lease().
    /// @param length At least 1 s. Default: 30 s.
    BrokerOptions& lease(std::chrono::milliseconds length) {
        config_.lease = length;
        return *this;
    }
    /// Sets how long running handlers may continue after shutdown begins. Default: 20 s.
    BrokerOptions& grace(std::chrono::milliseconds period) {
        config_.grace = period;
        return *this;
    }
    /// Sets the maximum number of connections (on SQLite, read connections), apart from PostgreSQL's LISTEN.
    ///
    /// Connections open on demand, and close after 10 to 20 s without use. Running jobs never hold the last one.
    /// From a size of 3, a broker with leases also keeps one for their renewal.
    ///
    /// @param connections At least 2. Default: 0, which is automatic: two for all claims, settlements and
    ///   background work, LISTEN included, and one for each job with a row lock, an advisory lock or a Tx.
    ///   Concurrent pushes and steps add up to 16. A renewal opens one more rather than wait, and so does
    ///   work behind a statement that has been blocked for 0.3 s.
    BrokerOptions& pool_size(std::size_t connections) {
        config_.pool_size = connections;
        return *this;
    }
    /// Sets the timeout for connecting, across all hosts in the connection URL. Default: 10 s.
    ///
    /// A `connect_timeout` in a PostgreSQL URL (seconds per host) takes precedence.
    BrokerOptions& connect_timeout(std::chrono::milliseconds limit) {
        config_.connect_timeout = limit;
        return *this;
    }
    /// Sets the timeout for one database operation: a claim, a settlement or a push. A large
    /// `push_many()` gets it for each chunk. Default: 30 s.
    ///
    /// On timeout, a server connection is closed and a SQLite statement is interrupted. SQLite also
    /// waits this long for another process's lock, unless the URL sets `busy_timeout`. A settlement
    /// that is blocked by a lock keeps waiting beyond this limit.
    BrokerOptions& statement_timeout(std::chrono::milliseconds limit) {
        config_.statement_timeout = limit;
        return *this;
    }
    /// Sets the observer that receives the broker's events. Default: log_observer().
    BrokerOptions& observer(std::shared_ptr<Observer> observer) {
        config_.observer = std::move(observer);
        return *this;
    }
    /// Adds middleware around every handler call and push. The first one added is the outermost.
    /// @throws Error `invalid_config` from Broker's constructor if `middleware` is null.
    /// @provisional
    BrokerOptions& middleware(std::shared_ptr<Middleware> middleware) {
        config_.middleware.push_back(std::move(middleware));
        return *this;
    }
    /// Sets whether the running broker uses the control tables, if they exist. Default: on.
    ///
    /// If off, it ignores pauses, limits and cancel requests, runs no schedules, and writes no
    /// heartbeats or counters, so Admin does not see it. The registration is checked either way.
    /// With rowq::core, start() throws `invalid_config` if they exist, unless this is off.
    BrokerOptions& use_control_tables(bool on) {
        config_.use_control_tables = on;
        return *this;
    }
    /// Sets whether the broker does without PostgreSQL's notifications. Default: off.
    ///
    /// If on, its pushes send no NOTIFY, which takes a server-wide lock at commit and rules out
    /// PREPARE TRANSACTION. Its workers poll instead of listening, as they do behind a pooler.
    /// Other databases ignore this.
    BrokerOptions& poll_only(bool on = true) {
        config_.poll_only = on;
        return *this;
    }
    /// Sets the wall clock for leases and due times. Default: the host's system clock.
    /// Deadlines, waits, deduplication windows and retention always go by the database's clock.
    BrokerOptions& clock(std::shared_ptr<const Clock> clock) {
        config_.uses_database_clock = false;
        config_.clock = std::move(clock);
        return *this;
    }
    /// Uses the database server's clock, so that a host with a skewed clock neither runs jobs nor
    /// takes over leases early. See docs/guides/leases.md for the accuracy. SQLite uses the
    /// host's clock.
    BrokerOptions& clock(DatabaseClock) {
        config_.uses_database_clock = true;
        return *this;
    }

    /// Sets a hook that prepares every new connection, as with SET ROLE or ATTACH. Default: none.
    ///
    /// On a server, rowq repeats the hook's statements whenever it has reset a session after a
    /// handler's Tx, so they must be safe to repeat. rowq's own session settings, such as the time
    /// zone, take precedence. See docs/guides/operations/managed-databases.md.
    ///
    /// If the hook throws, connecting fails with `connect`; a running broker backs off and tries
    /// again. Behind a transaction-pooling proxy, connecting fails with `invalid_config`.
    ///
    /// @param hook Called concurrently, on any thread, until the broker is destroyed. It must not
    ///   use a broker or publisher.
    BrokerOptions& on_connect(std::function<void(NewConnection&)> hook) {
        config_.on_connect = std::move(hook);
        return *this;
    }

    /// Sets a callback that returns the password for each new connection, for short-lived
    /// credentials. It overrides the URL's password. Default: none. Not for SQLite.
    ///
    /// If it throws or returns an empty password, connecting fails with `connect`; a running broker
    /// backs off and tries again. Errors contain the exception's message but never the password.
    ///
    /// @param callback Called concurrently, on any thread, until the broker is destroyed. rowq
    ///   neither caches its result nor limits its duration. It must not use a broker or publisher.
    BrokerOptions& password(std::function<std::string()> callback) {
        config_.password = std::move(callback);
        return *this;
    }

private:
    friend struct detail::Access;

    detail::BrokerConfig config_;
};

/// What Broker::run_job() does if its job cannot be claimed. Subscriptions skip such jobs instead.
/// @provisional
enum class WaitPolicy : std::uint8_t {
    wait,   ///< wait until it can
    nowait, ///< fail at once
};

class Broker;
struct Limit;    // <rowq/limit.hpp>
struct Schedule; // <rowq/schedule.hpp>

namespace detail {
class BrokerCore;

namespace db {
class Database;
}
namespace notify {
class Notifier;
}

// Accessors for publishers, which share the broker's connections but may outlive it.
[[nodiscard]] std::weak_ptr<db::Database> database_of(Broker& broker);
[[nodiscard]] std::shared_ptr<const Clock> clock_of(Broker& broker);
[[nodiscard]] std::weak_ptr<notify::Notifier> notifier_of(Broker& broker);
[[nodiscard]] std::weak_ptr<Observer> observer_of(Broker& broker);
[[nodiscard]] const std::vector<std::shared_ptr<Middleware>>& middleware_of(Broker& broker);
// Returns a function like Broker::health() that may outlive the broker.
[[nodiscard]] ROWQ_API std::function<Health()> health_reader(const Broker& broker);
// Calls Broker::wake() on every broker in this process.
void wake_process(std::string_view table, std::string_view queue);
} // namespace detail

/// Owns the connections to one database and runs its subscriptions.
///
/// A broker and its publishers belong to the process that created them. In a forked child,
/// starting, subscribing and pushing throw `closed`, stop() and wake() do nothing, and destruction
/// is safe; create new ones there. See docs/guides/embedding.md.
///
/// @par Lifetime
/// The broker is an owner, and cannot be copied. What you create from it is a handle, which may outlive it.
/// A broker may be a static or global object, and may still run when main() returns or exit() is
/// called. What its handlers refer to must outlive it, so let them capture handles by value. See docs/guides/embedding.md.
/// @par Thread safety
/// Methods may be called from any thread. Add and configure subscriptions before start().
class ROWQ_API Broker {
public:
    /// Creates a broker without connecting yet.
    ///
    /// @param url The connection URL: `postgresql://user@host/db` (with any libpq options and
    ///   multiple hosts), `mysql://user@host/db`, `mariadb://user@host/db`, `sqlite:path` or
    ///   `sqlite::memory:`.
    /// @throws Error `connect` for a malformed URL, `missing_driver` if this build lacks the driver,
    ///   `invalid_config` for invalid options.
    explicit Broker(std::string_view url, const BrokerOptions& options = {});
    /// Moves a broker, even a running one. The source can then only be destroyed or assigned to.
    Broker(Broker&&) noexcept;
    /// Shuts this broker down as the destructor does, then takes over the other.
    Broker& operator=(Broker&&) noexcept;
    /// Stops the broker like stop(), closes its connections, and waits until every handler has returned. If one of its own
    /// handlers destroys it, as by calling exit(), it only starts the shutdown, and frees nothing.
    /// An observer or another callback of this broker must not destroy it.
    ~Broker();

    /// Subscribes a handler to one queue of a table.
    ///
    /// T is the decoded payload, or the row type in row mode. A handler takes one of:
    /// - `(const T&)` or `(const T&, const Delivery&)`, optionally followed by `Tx&`. It returns an
    ///   Outcome, or void, which acks unless it has given up; see Delivery::abort_token(). Any other
    ///   return type does not compile; a job's result is given to Delivery::set_result().
    /// - `(const T&, Delivery&&)`. It owns the delivery and returns void. It must settle the delivery
    ///   or move it elsewhere, or the job runs again at once.
    /// - `(std::span<const T>)` or `(std::span<const T>, std::span<const Delivery>)` for batches.
    ///   It returns one Outcome (or void) for all jobs, or a std::vector<Outcome> in job order. If
    ///   the vector is too short, the remaining jobs are retried. It may also take a `Tx&`, whose
    ///   writes commit only if every job is acked; see docs/guides/batches.md.
    ///
    /// Exceptions go to Subscription::on_failure(), unless the handler has already settled or moved
    /// its delivery. With std::string_view or std::span<const std::byte> as T, the payload is not
    /// copied; see DefaultCodec for its lifetime.
    ///
    /// @param handler Called concurrently by all workers of the subscription, for the kind that T declares.
    ///   If T is a struct without a JobType, it gets the jobs without a kind. If it is text, bytes, a number,
    ///   nlohmann::json or a row, it gets all. Pass Kinds to have a handler for each kind.
    /// @param codec Decodes the payload. Default: DefaultCodec<T>.
    /// @throws Error `invalid_config` if `queue` is missing, is given for a table without a queue
    ///   column, or the payload column is missing; `already_subscribed` for a second subscription
    ///   to the queue; `closed` if the broker has started.
    template <TableDescription TableType, class F, class C = std::nullptr_t>
    Subscription subscribe(
        const TableType& table, std::string_view queue, F handler, C codec = {}) {
        return add(
            detail::Access::description(table), std::string(queue), detail::is_row_mode(table),
            detail::make_handler(table, std::move(handler), std::move(codec)));
    }

    /// Subscribes to every queue of a table, including queues created later.
    ///
    /// Each FIFO group runs in order. Workers serve them round-robin, so none starves. The
    /// dead-letter queue is skipped. Delivery::queue() returns a job's group.
    ///
    /// @throws Error as for a single queue. start() throws `invalid_config` without order by queue.
    template <TableDescription TableType, class F, class C = std::nullptr_t>
    Subscription subscribe(const TableType& table, AllQueues, F handler, C codec = {}) {
        return add_all_fifo_groups(
            detail::Access::description(table), detail::is_row_mode(table),
            detail::make_handler(table, std::move(handler), std::move(codec)));
    }

    /// Subscribes to the queue that the handler's JobType declares, or to a table without a queue column.
    /// @throws Error `invalid_config` if the types of several Kinds declare different queues; otherwise as for a
    ///   named queue.
    template <TableDescription TableType, class F, class C = std::nullptr_t>
    requires(!std::convertible_to<F, std::string_view>) Subscription
        subscribe(const TableType& table, F handler, C codec = {}) {
        return add(
            detail::Access::description(table), {}, detail::is_row_mode(table),
            detail::make_handler(table, std::move(handler), std::move(codec)));
    }

    /// Subscribes to a route's queue: `broker.subscribe(routes.find("orders.created"), handler)`.
    /// @throws Error `invalid_config` if the job type does not fit the route's table (see
    ///   AnyTable); otherwise as for a table and queue.
    /// @provisional
    template <class F, class C = std::nullptr_t>
    Subscription subscribe(const Route& route, F handler, C codec = {}) {
        return subscribe(route.table, route.queue, std::move(handler), std::move(codec));
    }

    /// Declares a schedule, which start() stores. It keeps its pause and its due runs, also if only
    /// its name has changed. Only brokers that declare it run it, so it stops with the last of them.
    /// If they disagree, the most recently started live broker wins. Admin::add_schedule() overrides all.
    ///
    /// A running broker also enqueues the jobs of Admin::add_schedule() for the tables that it
    /// subscribes to or declares a schedule for. It enqueues none if one of its subscriptions drains.
    ///
    /// @throws Error `invalid_config` if the schedule is invalid or its name was declared before;
    ///   `closed` if the broker has started. start() throws if the schedule does not fit the table,
    ///   or without the control tables.
    void schedule(const AnyTable& table, const Schedule& schedule);
    /// Declares a schedule that enqueues `job`: `schedule(jobs, {.name = "sales", .cron = "@daily"}, Report{})`.
    /// Its JobType gives the queue, the priority and `expires`, unless the schedule sets them.
    /// @throws Error `invalid_config` also if the schedule sets a kind or a payload.
    void schedule(const AnyTable& table, const Schedule& schedule, const AnyJob& job);

    /// Declares a limit for all processes, which start() stores. Replaces this broker's earlier
    /// declaration with the same `queue` and `per_partition_key`.
    ///
    /// If brokers disagree, the most recently started live one wins. Admin::set_limit() overrides all.
    /// The limit stays when the last broker that declares it stops.
    ///
    /// @throws Error `invalid_config` if the limit is invalid; `closed` if the broker has started.
    ///   start() throws without the control tables.
    void limit(const AnyTable& table, const Limit& limit);

    /// Checks the subscriptions and schedules against the database, as start() does, but starts
    /// nothing and changes nothing. The observer gets the warnings.
    /// @throws Error as start().
    void check();

    /// Validates every subscription (see docs/reference/errors.md) and starts the workers in the
    /// background.
    /// If the program receives signals with sigwait() or signalfd(), block them before this call. A
    /// worker has the caller's signal mask while it runs handlers.
    /// @throws Error listing the failed checks. Nothing runs then, and start() may be retried.
    void start();

    /// Calls start(), blocks until request_stop(), SIGINT, SIGTERM or a completed drain, then calls
    /// stop(). A second signal terminates the process immediately.
    /// While the server has no free connection, it logs a warning and waits.
    /// @throws Error as start(); `invalid_config` if more than 16 brokers are in run() at once.
    void run();

    /// Like run(), but makes one attempt at one job, and then stops the broker. The subscription to
    /// the job's queue runs it, even if it is not due yet. No other job runs or is enqueued.
    ///
    /// All guarantees hold, so the job cannot be claimed while another worker or transaction holds
    /// it, its queue is paused, a limit is reached or an earlier job of its FIFO group is unfinished.
    ///
    /// @return The committed outcome. Empty if there is none, because the broker was asked to stop,
    ///   the job was cancelled, or its claim was lost.
    /// @throws Error as run(), and:
    /// - `not_found`: no unfinished job has this id, or another worker finished it meanwhile.
    /// - `invalid_config`: no subscription has a handler for it, or they read several tables.
    /// - `database`, with ErrorCause::lock_not_available: for WaitPolicy::nowait. It says why.
    /// @provisional
    std::optional<Outcome> run_job(const Id& id, WaitPolicy policy = WaitPolicy::wait);

    /// Ends the workers gracefully. They cannot be restarted, but publishers and all other handles work until the
    /// broker is destroyed.
    ///
    /// Stops claiming, releases unstarted jobs and triggers the stop tokens of running handlers.
    /// Returns when no job is in flight, or releases the remaining jobs and returns when the grace
    /// period ends. A second call waits for the first.
    ///
    /// If the database hangs, stop() gives up on it: 3 s after the grace period or, once all jobs have ended, after
    /// waiting 1 s for a row-lock claim or its last heartbeat. The calls of handles then fail until stop() returns.
    ///
    /// Called from an observer, a settle_async() callback or a std::stop_callback, stop() starts
    /// the shutdown and returns without waiting; the `stopped` event marks its end.
    ///
    /// @throws Error `invalid_config`, without stopping, if called from one of this broker's
    ///   handlers, which would wait for itself. Use request_stop() there.
    void stop();

    /// Makes the database calls of this broker, its publishers and its Admin objects fail instead of
    /// waiting, now and from now on, so that a database that hangs cannot delay the program's exit.
    /// Does not block.
    /// @provisional
    void abort_database_calls();

    /// Begins the shutdown of stop(), and returns at once. run() returns at its end, and the `stopped` event marks
    /// it. A broker that has not started yet stops as soon as it has. Safe to call from a handler, but
    /// not from a signal handler.
    void request_stop() noexcept;

    /// Makes this broker's matching subscriptions poll immediately.
    /// @param table The table name as written in the subscription's table description.
    /// @param queue Empty for all queues of the table.
    void wake(std::string_view table, std::string_view queue = {});

    /// Returns the broker's current state, for probes and metrics. Does not use the database and
    /// does not wait for start() or stop(), so it answers at once during an outage.
    [[nodiscard]] Health health() const;

private:
    friend struct detail::Access;

    Subscription add(
        const detail::Description& table, std::string queue, bool row_mode,
        detail::Handler handler);
    Subscription add_all_fifo_groups(
        const detail::Description& table, bool row_mode, detail::Handler handler);
    std::unique_ptr<detail::BrokerCore> core_;
};

} // namespace rowq

// The options of one subscription.
#pragma once

#include <rowq/custom_sql.hpp>
#include <rowq/delivery.hpp>
#include <rowq/job_options.hpp>
#include <rowq/outcome.hpp>
#include <rowq/table_options.hpp>

#include <algorithm>
#include <chrono>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace rowq {

/// Describes a worker pool. Subscriptions of one broker that pass the same name to
/// Subscription::workers() share it, also across tables.
struct WorkerPool {
    std::string name = {};   ///< not empty; appears in heartbeats and metrics
    std::size_t workers = 1; ///< how many handlers run at once in total; at least 1
};

/// A subscription's share of a worker pool.
struct PoolShare {
    /// Smaller values go first. A subscription gets a worker only while all those with a smaller
    /// value have no due jobs that they could start.
    int priority = 0;
    /// Among subscriptions of equal priority that have due jobs, the number of handler calls is
    /// proportional to the weight. 1 to 1,000,000.
    int weight = 1;
    /// How many of the pool's workers this subscription may use at once. Default: all.
    std::optional<std::size_t> max_workers = {};
};

/// For Subscription::max_attempts(): retry for ever.
inline constexpr int unlimited_attempts = std::numeric_limits<int>::max();

namespace detail {
namespace consume {
class Inbox;
} // namespace consume

inline constexpr std::size_t default_batch_size = 100;
inline constexpr int max_key_weight = 1'000;

struct SubscriptionOptions : JobOptions {
    std::size_t workers = 1;
    std::optional<WorkerPool> worker_pool;
    PoolShare pool_share;
    std::optional<std::size_t> max_in_flight;
    std::optional<std::size_t> batch;
    std::optional<std::size_t> batch_bytes;
    std::chrono::milliseconds batch_wait{0};
    bool sync_settle = false;
    std::optional<std::chrono::milliseconds> lease;
    std::string dead_letter;
    std::chrono::milliseconds poll_interval{1'000};
    std::optional<Outcome> on_decode_error;
    bool drain = false;
    std::optional<Ordering> order;
    bool fair = false;
    std::map<std::string, int> weights;
    CustomSql custom;
    std::function<void()> readiness_check;
    bool checks_readiness_while_idle = false;
    std::function<std::string()> destination_error;
    std::optional<std::chrono::milliseconds> keep_done;
    std::optional<std::chrono::milliseconds> keep_dead;
    std::shared_ptr<consume::Inbox> inbox; // set if a Receiver takes the jobs
};
} // namespace detail

/// Sets the options of a subscription. Broker::subscribe() returns it, and each setter returns a copy.
///
/// Broker::start() throws `invalid_config` if an option is invalid.
///
/// @par Lifetime
/// A handle: copies are cheap and refer to the same subscription, which lasts as long as its broker. Once that has
/// started, stopped or been destroyed, a setter throws Error `closed`.
/// @par Thread safety
/// Not thread safe.
class Subscription : public JobOptionSetters<Subscription> {
public:
    /// Copies the handle. A move does the same, so no handle is ever empty.
    Subscription(const Subscription&) = default;
    /// Makes this handle refer to another subscription.
    Subscription& operator=(const Subscription&) = default;

    /// Sets how many handlers run concurrently. Each worker has its own thread, which starts on
    /// demand and ends after about two idle seconds, unless it waits for work that is due later.
    /// @param count At least 1. Default: 1.
    Subscription workers(std::size_t count) const {
        editable().workers = count;
        editable().worker_pool.reset();
        return *this;
    }
    /// Takes the workers from a pool that other subscriptions of this broker share, by priority or
    /// by weight. Queues with a backlog take turns at prefetching a few jobs, or 2 ms of work.
    ///
    /// A running handler is never preempted. A delivery that a handler keeps does not occupy a
    /// worker. See docs/guides/fairness.md.
    ///
    /// @param pool All subscriptions that use its name must give the same count.
    /// @param share Default: an equal share.
    Subscription workers(const WorkerPool& pool, const PoolShare& share = {}) const {
        editable().workers = std::min(pool.workers, share.max_workers.value_or(pool.workers));
        editable().worker_pool = pool;
        editable().pool_share = share;
        return *this;
    }

    /// Limits how many jobs are claimed but not yet settled or released.
    ///
    /// Deliveries that handlers own and keep count too. With row or advisory locks on a database
    /// server, each job holds a connection. A count below workers() leaves the other workers
    /// unused. With a batch handler, each worker's batches get an equal share of the count.
    ///
    /// @param count At least 1. Default: workers(), plus prefetched jobs if handlers are
    ///   fast (up to 1,000 with leases, up to 100 with the other strategies on SQLite).
    Subscription max_in_flight(std::size_t count) const {
        editable().max_in_flight = count;
        return *this;
    }

    /// Sets the maximum number of jobs per call of a batch handler. One claim yields one batch.
    ///
    /// With FIFO groups, a batch holds the first jobs of up to 100 groups, each
    /// in order. The jobs behind a group's first outcome other than ack() or drop() are released
    /// without using an attempt.
    ///
    /// Row locks above read_committed always use batches of one. With advisory
    /// locks on a database server each job needs a connection, so a batch holds up to 10 jobs, or
    /// as many as BrokerOptions::pool_size() allows.
    ///
    /// @param size At least 1. Default: 100.
    Subscription batch(std::size_t size) const {
        editable().batch = size;
        return *this;
    }

    /// Also limits a batch by the size of its payloads and headers.
    ///
    /// The size is estimated from earlier claims. So if you set it, the first batch has at most 16 jobs. A batch
    /// can exceed the limit if its jobs are larger than those before. A batch always has room for one job.
    ///
    /// @param size In bytes. Default: 64 MiB.
    Subscription batch_bytes(std::size_t size) const {
        editable().batch_bytes = size;
        return *this;
    }

    /// Sets how long a free worker waits for a batch to fill, from when it first sees a due job.
    ///
    /// The batch starts early once batch() jobs are due. Until then none is claimed, so a stop or
    /// a crash does not affect them. Requires a batch handler.
    ///
    /// @param max_wait At most 24 h. Default: 0, which runs whatever is due at once.
    Subscription batch_wait(std::chrono::milliseconds max_wait) const {
        editable().batch_wait = max_wait;
        return *this;
    }

    /// Makes each worker wait for its outcome to commit before starting the next job.
    ///
    /// A crash then repeats at most one finished job per worker, at the cost of one commit's
    /// latency per job. Default: off; strategies that prefetch commit outcomes in batches while the
    /// workers continue.
    Subscription sync_settle(bool on = true) const {
        editable().sync_settle = on;
        return *this;
    }

    /// Sets how long a claim stays valid without renewal (the visibility timeout).
    ///
    /// rowq renews the lease every `length / 2` while the handler runs. After a crash the job is
    /// redelivered when the lease expires. Row and advisory locks never expire, so with them this
    /// only sets how long a frozen process keeps its slots of a concurrency limit.
    ///
    /// @param length At least 1 s. Default: BrokerOptions::lease (30 s).
    Subscription lease(std::chrono::milliseconds length) const {
        editable().lease = length;
        return *this;
    }

    /// Moves dead jobs elsewhere instead of marking them in place. A moved job is an ordinary job of
    /// its new queue or table; Admin::redrive_from() brings it back. A table excludes steps and death hooks.
    /// @param destination A queue name, or a table name if there is no queue column. Default: none.
    Subscription dead_letter(std::string_view destination) const {
        editable().dead_letter = destination;
        return *this;
    }

    /// Deletes this queue's done jobs in the background once they ended `age` ago. Requires a
    /// table that keeps done jobs and records a time; see docs/guides/operations/admin.md.
    /// @param age 0 to 100 years. Default: they are never deleted.
    Subscription keep_done(std::chrono::milliseconds age) const {
        editable().keep_done = age;
        return *this;
    }

    /// Like keep_done(), for dead jobs, including cancelled ones. Cannot be combined with
    /// dead_letter(), Ordering::key or Ordering::queue.
    Subscription keep_dead(std::chrono::milliseconds age) const {
        editable().keep_dead = age;
        return *this;
    }

    /// Sets the wait after a claim that found fewer jobs than it asked for.
    ///
    /// Jitter varies a wait of under 1 s by up to 20%. Without notifications, as on MySQL and MariaDB, polls
    /// come more often while jobs arrive; see docs/explanations/performance.md.
    /// The idle subscriptions of a broker share one poll for each table.
    ///
    /// @param interval At least 1 ms. Default: 1 s.
    Subscription poll_interval(std::chrono::milliseconds interval) const {
        editable().poll_interval = interval;
        return *this;
    }

    /// Sets the policy that chooses the outcome when a handler throws.
    ///
    /// The default retries with backoff(); see rowq::retry_after().
    /// Writes made through a Tx are always rolled back, so for such handlers ack() counts as
    /// drop().
    ///
    /// @param policy Called on the worker's thread, or by Delivery::fail(). Not called if the
    ///   handler has settled or moved its delivery. If it throws, the default applies.
    Subscription on_failure(
        std::function<Outcome(const std::exception&, const Delivery&)> policy) const {
        editable().on_failure = std::move(policy);
        return *this;
    }

    /// Claims jobs only while something that the handler depends on is available. Default: none.
    ///
    /// If `check` throws, the claim fails: no job uses an attempt, claims back off for up to 3 s, and
    /// the log, Broker::health(), Admin::explain() and Admin::doctor() show the exception's message.
    ///
    /// @param check Called by the workers, possibly concurrently, before each claim.
    /// @param while_idle Also calls it before each poll, so that a failure shows before a job is due. The
    ///   subscription then sends polls of its own, instead of sharing one with the table's other queues.
    Subscription readiness_check(std::function<void()> check, bool while_idle = true) const {
        editable().checks_readiness_while_idle = check && while_idle;
        editable().readiness_check = std::move(check);
        return *this;
    }

    /// Reports a failing destination that only some jobs need, as a relay does. Unlike a failed
    /// readiness_check(), it does not stop claims, so the handler should snooze those jobs. Default: none.
    ///
    /// @param read Returns the text for Broker::health(), Admin::explain() and Admin::doctor(), or ""
    ///   if nothing fails. Called from any thread. It must neither block nor throw.
    /// @provisional
    Subscription destination_error(std::function<std::string()> read) const {
        editable().destination_error = std::move(read);
        return *this;
    }

    /// Sets the outcome for a job that cannot be decoded.
    ///
    /// By default the job is dead-lettered if dead_letter() is set or the table has a dead state,
    /// or else retried later if the table has `due_at`, or else reported and skipped for the
    /// longest backoff(). The default never deletes it.
    Subscription on_decode_error(Outcome outcome) const {
        editable().on_decode_error = outcome;
        return *this;
    }

    /// Stops the broker, as Broker::request_stop() does, once the queue has no unfinished jobs, including scheduled
    /// jobs and jobs running elsewhere. If several subscriptions drain, it waits for all. Default: off.
    ///
    /// Jobs behind the dead head of a strict FIFO group, and kinds without a handler, are reported by
    /// a warning and not awaited.
    Subscription drain(bool on = true) const {
        editable().drain = on;
        return *this;
    }

    /// Overrides Table::order() for this subscription, for tables whose queues differ in order.
    Subscription order(Ordering ordering) const {
        editable().order = ordering;
        return *this;
    }

    /// Claims from the partition keys (tenants) that have due jobs in turn, so that the backlog of
    /// one does not delay the others. Default: off.
    ///
    /// Priorities and due times order the jobs within each key. Jobs whose key is NULL count as one
    /// key. A batch holds the jobs of one key. Requires a `partition_key` column, and warns at
    /// startup if it has no index. Not with order by queue or CustomSql::claim.
    ///
    /// @param weights How many jobs or batches a key may start per turn, by the key's text: 1 to
    ///   1,000. Other keys have the weight 1. Not with order by key.
    Subscription fair(std::map<std::string, int> weights = {}) const {
        editable().fair = true;
        editable().weights = std::move(weights);
        return *this;
    }

    /// Replaces some of rowq's statements with your own. Default: none.
    /// @provisional
    Subscription sql(CustomSql custom) const {
        editable().custom = std::move(custom);
        return *this;
    }

private:
    friend struct detail::Access;

    explicit Subscription(std::shared_ptr<detail::SubscriptionOptions> options) noexcept
        : options_(std::move(options)) {}

    std::shared_ptr<detail::SubscriptionOptions> options_;
};

} // namespace rowq

// A broker's state, for liveness and readiness probes.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rowq {

/// The state of one subscription.
struct SubscriptionHealth {
    std::string table = {};        ///< as written in the table description
    std::string subscription = {}; ///< the queue name, or the table name if there is none
    std::size_t workers = 0;       ///< how many handlers may run at once
    std::size_t busy = 0;          ///< how many of them cannot take a job now
    std::size_t in_flight = 0;     ///< jobs that are claimed and not yet settled or released
    std::size_t stuck = 0;         ///< jobs that ignore their stop token after a timeout
    bool paused = false;           ///< an operator has paused its queue or table
    std::string error = {};        ///< why the last claim or poll failed; empty if it succeeded
    /// The name of the pool whose workers it shares, if any. `busy` then includes the workers that
    /// run other subscriptions' jobs, so do not add it up over the pool's subscriptions.
    std::string worker_pool = {};
    /// Why the database rejected a settlement. Empty again after a successful ack, or when a minute
    /// and a lease have passed without another rejection.
    std::string settlement_error = {};
    /// See Subscription::destination_error(). For a relay, the topics that take no messages, and why.
    std::string destination_error = {};
};

/// The use of the connection pool. All zero on SQLite.
struct PoolHealth {
    std::size_t size = 0;    ///< the maximum number of connections
    std::size_t in_use = 0;  ///< connections that are checked out
    std::size_t waiting = 0; ///< threads that wait for a connection
};

/// The result of Broker::health().
struct Health {
    /// The broker's lifecycle.
    enum class State : std::uint8_t {
        starting, ///< start() has not succeeded yet
        running,  ///< the subscriptions are running
        stopping, ///< shutdown has begun
        stopped,  ///< shutdown has finished
    };

    State state = State::starting; ///< where the broker is in its lifecycle
    /// False if only a restart helps: the broker has stopped, or every worker of a subscription is
    /// stuck. A database outage does not clear it, because the broker reconnects by itself.
    bool live = true;
    /// True if the broker is live and running, and its latest use of the database succeeded. A
    /// SubscriptionHealth::destination_error clears it, but a pause does not.
    bool ready = false;
    std::vector<std::string> problems = {};             ///< why `ready` is false; one sentence each
    std::vector<SubscriptionHealth> subscriptions = {}; ///< empty until start() has succeeded
    PoolHealth pool = {};                               ///< the broker's connections
    /// How often rowq has retried its own statements after a deadlock or serialization failure. A conflict in a
    /// handler's statement redelivers the job instead. If the count grows as fast as jobs are settled, check for
    /// other sessions that lock the same rows in a different order, or lower the isolation level.
    std::uint64_t conflicts = 0;
};

/// Returns the enumerator's name, such as "stopping".
[[nodiscard]] ROWQ_API std::string_view to_string(Health::State state) noexcept;

} // namespace rowq

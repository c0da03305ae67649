// The Database implementation for PostgreSQL, MySQL and MariaDB.
#include "storage/db/server_database.hpp"

#include "storage/db/conflict_retry.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::db {

namespace {

class ServerTransaction final : public PooledTransaction {
public:
    ServerTransaction(PooledConnection connection, RunOptions limits)
        : connection_(std::move(connection)) {
        static_cast<void>(connection_->run({}, {.begin = true, .limits = limits}));
    }
    Connection& session() override { return *connection_; }
    void commit() override {
        static_cast<void>(connection_->run({}, {.commit = true}));
        connection_.release();
    }

private:
    PooledConnection connection_;
};

} // namespace

ServerDatabase::ServerDatabase(const Options& options)
    : pool_([this] { return connect_for_pool(); }, options.pool_size, options.acquire_timeout) {}

std::unique_ptr<Connection> ServerDatabase::connect_for_pool() {
    auto [connection, server] = connect();
    const std::lock_guard lock(mutex_);
    server_ = std::move(server);
    return std::move(connection);
}

Server ServerDatabase::server() {
    {
        const std::lock_guard lock(mutex_);
        if (server_) return *server_;
    }
    static_cast<void>(pool_.acquire());
    const std::lock_guard lock(mutex_);
    return server_.value();
}

// A read changes nothing, so its outcome is never in doubt.
Results ServerDatabase::read(std::span<const Call> calls, RunOptions limits) try {
    return write(calls, limits);
} catch (const Error& error) {
    if (!error.outcome_unknown()) throw;
    auto details = error.details();
    details.outcome_unknown = false;
    throw Error(error.code(), error.text(), std::move(details));
}

Results ServerDatabase::transact(const Work& work, RunOptions limits) {
    if (limits.idle.count() == 0 && (limits.use == Use::engine || limits.use == Use::renewal))
        limits.idle = default_idle_timeout;
    for (bool again = false;; again = true) {
        try {
            return retry_on_moved_row([&] {
                const auto connection = pool_.acquire_for(limits);
                Transaction transaction(
                    *connection, {.begin = true, .commit = true, .limits = limits});
                return work(transaction);
            });
        } catch (const Error& error) {
            // Retry once on a new connection: after a failover, the URL may lead to a new primary.
            if (!again && error.cause() == ErrorCause::read_only) continue;
            // The connection may have died after the pool checked it. Retry once if nothing can
            // have been committed.
            if (again || !error.connection_lost() || error.outcome_unknown()) throw;
            if (!limits.retries_timeouts && error.cause() == ErrorCause::timeout) throw;
        }
    }
}

std::unique_ptr<PooledTransaction> ServerDatabase::open_transaction(RunOptions limits) {
    return std::make_unique<ServerTransaction>(pool_.acquire({}, Use::held), limits);
}

void ServerDatabase::prepare(std::span<const Query> queries) {
    auto connection = pool_.acquire();
    for (const Query& query : queries) connection->prepare(query);
}

} // namespace rowq::detail::db

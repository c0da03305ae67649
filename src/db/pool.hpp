// The connection pool.
#pragma once

#include "db/connection.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>

namespace rowq::detail::db {

class Pool;

// A connection checked out from the pool. The destructor rolls back any open transaction and
// returns the connection, or closes it if it is broken. Call discard() to close it regardless, for
// example if it may still hold locks.
class PooledConnection {
public:
    PooledConnection() = default;
    PooledConnection(Pool& pool, std::unique_ptr<Connection> connection, bool spare) noexcept;
    PooledConnection(PooledConnection&& other) noexcept;
    PooledConnection& operator=(PooledConnection&& other) noexcept;
    ~PooledConnection();

    [[nodiscard]] Connection& operator*() const noexcept { return *connection_; }
    [[nodiscard]] Connection* operator->() const noexcept { return connection_.get(); }
    [[nodiscard]] explicit operator bool() const noexcept { return connection_ != nullptr; }

    void release() noexcept;
    void discard() noexcept;

private:
    Pool* pool_ = nullptr;
    std::unique_ptr<Connection> connection_;
    bool spare_ = false;
};

// Serves waiters in FIFO order. Connections are opened on demand and reused; a broken one is
// replaced by the next acquire(). A failed connection attempt starts an exponential backoff with
// jitter (100 ms to 5 s), during which further attempts fail immediately with the last error.
class Pool {
public:
    using Connect = std::function<std::unique_ptr<Connection>()>;

    Pool(Connect connect, std::size_t size, std::chrono::milliseconds acquire_timeout);
    ~Pool();

    // Waits for a free connection. Callers that pass `spare` can together hold all but one of the
    // connections. Throws `database` (retryable) after acquire_timeout, `connect` if connecting
    // fails, and `closed` if the pool is closed or a stop is requested.
    [[nodiscard]] PooledConnection acquire(std::stop_token stop = {}, bool spare = false);

    // Like acquire() with `spare`, for claims, which may keep their connection for hours. It
    // therefore ignores acquire_timeout. Callers that share the mutex `line` enter the wait queue
    // one at a time, so subscriptions take turns regardless of their number of workers.
    [[nodiscard]] PooledConnection acquire_spare(std::mutex& line, std::stop_token stop);

    // Like acquire_spare(), but returns empty if no connection is free or another thread is
    // waiting.
    [[nodiscard]] PooledConnection try_acquire_spare();

    // The number of threads waiting for a connection. While it is nonzero, holders should return
    // their connection instead of reusing it for more work.
    [[nodiscard]] std::size_t waiting() const;

    // An open connection that is not in use, if there is one. Never waits or connects.
    [[nodiscard]] PooledConnection try_acquire_idle();

    // Records that the server is read-only. The URL may lead to a new primary by now, so every
    // connection opened so far is replaced once it is no longer in use.
    void report_read_only() noexcept;

    // When the server was last found to be read-only; time_point::min() if never.
    [[nodiscard]] std::chrono::steady_clock::time_point last_read_only() const noexcept;

    void reserve(std::size_t size);
    void close() noexcept;
    [[nodiscard]] std::size_t size() const;

private:
    friend class PooledConnection;
    struct Shared;
    void take_back(std::unique_ptr<Connection> connection, bool spare) noexcept;
    std::unique_ptr<Shared> shared_;
};

} // namespace rowq::detail::db

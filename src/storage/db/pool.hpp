// The connection pool.
#pragma once

#include "foundation/base/backoff.hpp"
#include "storage/db/connection.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <vector>

namespace rowq::detail::db {

class Pool;

struct ReturnToPool {
    Pool* pool = nullptr;
    bool spare = false;
    void operator()(Connection* released) const noexcept;
};

// A connection checked out from the pool. The destructor rolls back any open transaction and resets
// and returns the connection, or closes it if it is broken or predates a failover. Call discard()
// to close it regardless, for example if it may still hold locks.
class PooledConnection {
public:
    PooledConnection() = default;
    PooledConnection(Pool& pool, std::unique_ptr<Connection> connection, bool spare) noexcept
        : connection_(connection.release(), {&pool, spare}) {}

    [[nodiscard]] Connection& operator*() const noexcept { return *connection_; }
    [[nodiscard]] Connection* operator->() const noexcept { return connection_.get(); }
    [[nodiscard]] explicit operator bool() const noexcept { return connection_ != nullptr; }

    void release() noexcept { connection_.reset(); }
    void discard() noexcept;

private:
    std::unique_ptr<Connection, ReturnToPool> connection_;
};

// Serves waiters in FIFO order, skipping `spare` ones while those are at their limit. Connections
// are opened on demand, reused, and replaced if broken. A failed connection attempt starts an
// exponential backoff with jitter, during which further attempts fail immediately with the last
// error.
class Pool {
public:
    using Time = std::chrono::steady_clock::time_point;
    using Connect = std::function<std::unique_ptr<Connection>()>;

    Pool(
        Connect connect, std::size_t size, std::chrono::milliseconds acquire_timeout,
        Backoff reconnect = {std::chrono::milliseconds(200), std::chrono::seconds(1)});

    // Waits for a free connection. Callers that pass `spare` can together hold all but one of the
    // connections. Throws `database` (retryable) after acquire_timeout, `connect` if connecting
    // fails, and `closed` if the pool is closed or a stop is requested.
    [[nodiscard]] PooledConnection acquire(std::stop_token stop = {}, bool spare = false);

    // Like acquire(), but enlarges a busy pool instead of waiting, by at most allow_growth()
    // connections in total. If the server refuses the new connection, it waits after all.
    [[nodiscard]] PooledConnection acquire_or_grow();
    void allow_growth(std::size_t connections) noexcept { growth_left_ = connections; }

    // Like acquire() with `spare`, for claims, which may keep their connection for hours. It
    // therefore ignores acquire_timeout. Callers that share the mutex `turn` enter the wait queue
    // one at a time, so subscriptions take turns regardless of their number of workers.
    [[nodiscard]] PooledConnection acquire_spare(std::mutex& turn, std::stop_token stop);

    // Like acquire_spare(), but returns empty if no connection is free or another thread is
    // waiting.
    [[nodiscard]] PooledConnection try_acquire_spare();

    // The number of threads waiting for a connection. While it is nonzero, holders should return
    // their connection instead of reusing it for more work.
    [[nodiscard]] std::size_t waiting() const;

    // An open connection that is not in use, if there is one. Until the server has been read-only,
    // it is the one that acquire() would return. Never waits or connects.
    [[nodiscard]] PooledConnection try_acquire_idle();

    // Records that the server is read-only. The URL may lead to a new primary by now, so every
    // connection opened so far is replaced once it is no longer in use.
    void report_read_only() noexcept { last_read_only_ = Time::clock::now(); }

    // When the server was last found to be read-only; time_point::min() if never.
    [[nodiscard]] Time last_read_only() const noexcept { return last_read_only_; }

    // Like report_read_only(), when new connections go to the URL's host with this index from now on.
    void report_move(std::size_t host) noexcept;

    // What has happened since the last call, for the log.
    struct Recovery {
        // The time from the first of some failed connection attempts to the next successful one.
        std::optional<Time::duration> outage;
        std::optional<std::size_t> new_host;
    };
    [[nodiscard]] Recovery take_recovery();

    // Counts the connections that were found broken or were replaced after a failover.
    [[nodiscard]] std::uint64_t lost() const noexcept { return lost_; }

    void reserve(std::size_t size);
    void close() noexcept;
    [[nodiscard]] std::size_t size() const;
    [[nodiscard]] std::size_t in_use() const;

private:
    friend class PooledConnection;
    friend ReturnToPool;
    struct Waiter;

    // A caller first reserves a slot and then finds or opens a connection for it. This allows
    // connecting outside the lock without exceeding the pool size.
    void take_slot(bool spare, const std::stop_token& stop, std::chrono::milliseconds limit);
    [[nodiscard]] PooledConnection fill_slot(bool spare);
    void free_slot(std::unique_ptr<Connection> connection, bool spare) noexcept;
    [[nodiscard]] bool try_take_slot(bool spare) noexcept; // requires mutex_
    void serve_waiters() noexcept;                         // requires mutex_
    [[nodiscard]] bool is_stale(const Connection& connection) const noexcept;
    [[nodiscard]] std::unique_ptr<Connection> pop_idle();
    [[nodiscard]] std::unique_ptr<Connection> open_connection();
    void back_off(const Error& error);

    const Connect connect_;
    const std::chrono::milliseconds acquire_timeout_;
    const Backoff reconnect_;
    std::atomic<Time> last_read_only_{Time::min()};
    std::atomic<std::uint64_t> lost_{0};

    mutable std::mutex mutex_;
    std::size_t size_ = 0;
    std::size_t grown_ = 0; // the part of size_ that acquire_or_grow() has added
    std::size_t growth_left_ = 0;
    std::size_t taken_ = 0;
    std::size_t spares_ = 0; // slots in taken_ that were acquired with `spare`
    bool closed_ = false;
    std::vector<std::unique_ptr<Connection>> idle_; // most recently used is reused first
    std::list<Waiter*> waiters_;
    int failures_ = 0;   // consecutive failed connection attempts
    Time failing_since_; // if failures_ > 0
    Recovery recovery_;
    Time next_attempt_;
    std::optional<Error> last_error_;
};

} // namespace rowq::detail::db

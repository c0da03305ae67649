// Connections shared by all who need one of their own for a while.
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

// A connection on loan. Gives it back when destroyed: rolled back if a transaction is open, discarded if it broke or `discard` was called
// (as for a session that holds locks nobody can account for).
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

// Fair: who waits longest is served first, whatever for. Connections are made when first needed and kept; one that broke is replaced on the next
// acquire, with exponential, jittered back-off (100 ms to 5 s) after failures to connect: within it acquire() fails at once with the
// last error instead of hammering the server.
class Pool {
public:
    using Connect = std::function<std::unique_ptr<Connection>()>;

    Pool(Connect connect, std::size_t size, std::chrono::milliseconds acquire_timeout);
    ~Pool();

    // Waits for a free connection. Throws `database` (retryable) when acquire_timeout passes, naming the pool's size; `connect`; `closed`
    // when the pool is closed or a stop is requested. spare: not the last one that others could have.
    [[nodiscard]] PooledConnection acquire(std::stop_token stop = {}, bool spare = false);

    // For long holders (claims), who never have all connections among them, so that whoever else waits is served soon. Waits until a stop is
    // requested: they may hold theirs for hours. Those who share a `line` wait in the pool one at a time: subscriptions take turns,
    // however many workers each has. Throws `connect` and `closed` as acquire().
    [[nodiscard]] PooledConnection acquire_spare(std::mutex& line, std::stop_token stop);

    // The same without waiting: none where none is free, or somebody waits for one.
    [[nodiscard]] PooledConnection try_acquire_spare();

    // How many wait for a connection: while somebody does, whoever has one gives it back before taking more work with it.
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

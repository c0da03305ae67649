// The Database implementation for PostgreSQL, MySQL and MariaDB: a driver and a connection pool.
#pragma once

#include "db/database.hpp"

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace rowq::detail::db {

struct ConnectedSession {
    std::unique_ptr<Connection> connection;
    Server server;
};

// The protocol-specific part of a SessionDatabase. Thread safe. Must outlive its connections.
class SessionDriver {
public:
    virtual ~SessionDriver() = default;

    [[nodiscard]] virtual Kind kind() const noexcept = 0; // according to the connection URL
    // The connection URL without its password.
    [[nodiscard]] virtual const std::string& name() const noexcept = 0;

    // Throws `connect`.
    [[nodiscard]] virtual ConnectedSession connect() = 0;

    // See Database::borrow.
    [[nodiscard]] virtual std::unique_ptr<UserSession> borrow(void* handle) const = 0;

    virtual void end_waits_at(std::chrono::steady_clock::time_point at) noexcept = 0;
};

class SessionDatabase final : public Database {
public:
    SessionDatabase(std::unique_ptr<SessionDriver> driver, const Options& options);

    [[nodiscard]] Kind kind() const noexcept override { return driver_->kind(); }
    [[nodiscard]] std::string name() const override { return driver_->name(); }
    [[nodiscard]] Server server() override;
    Results read(std::span<const Call> calls, Limits limits) override;
    Results transact(const Work& work, Limits limits) override;
    [[nodiscard]] std::unique_ptr<PooledTransaction> lend(Limits limits) override;
    void prepare(std::span<const Query> queries) override;
    [[nodiscard]] Pool* pool() noexcept override { return &pool_; }
    [[nodiscard]] std::unique_ptr<Connection> connect_unpooled() override {
        return driver_->connect().connection;
    }
    [[nodiscard]] FileLocks* file_locks() noexcept override { return nullptr; }
    [[nodiscard]] std::unique_ptr<UserSession> borrow(void* handle) override {
        return driver_->borrow(handle);
    }
    void reserve(std::size_t connections) override { pool_.reserve(connections); }
    void end_waits_at(std::chrono::steady_clock::time_point at) noexcept override {
        driver_->end_waits_at(at);
    }
    void close() noexcept override { pool_.close(); }

private:
    std::unique_ptr<Connection> connect();

    std::unique_ptr<SessionDriver> driver_;
    std::mutex mutex_;
    std::optional<Server> server_; // from the newest connection
    Pool pool_;
};

} // namespace rowq::detail::db

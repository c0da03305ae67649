// A view of a database for code that must neither change nor wait for anything.
#pragma once

#include "db/database.hpp"

#include <chrono>
#include <memory>

namespace rowq::detail::admin {

// Adds short timeouts to every statement, refuses writes, and hides SQLite's lock files. This lets
// the doctor reuse code that would otherwise wait for a locked table or create the lock directory.
// SQLite's reads wait only for an exclusive lock, and then as long as the connection URL says.
class ReadOnlyDatabase final : public db::Database {
public:
    // The shortest lock timeout that MySQL supports. Routine locks, as of autovacuum, are shorter.
    static constexpr std::chrono::seconds lock_timeout{1};
    static constexpr std::chrono::seconds response_timeout{5};

    explicit ReadOnlyDatabase(std::shared_ptr<db::Database> database) noexcept
        : database_(std::move(database)) {}

    [[nodiscard]] db::Kind kind() const noexcept override { return database_->kind(); }
    [[nodiscard]] std::string name() const override { return database_->name(); }
    [[nodiscard]] db::Server server() override { return database_->server(); }
    [[nodiscard]] db::Cluster cluster() const noexcept override { return database_->cluster(); }
    db::Results read(std::span<const db::Call> calls, db::Limits limits = {}) override;
    void prepare(std::span<const db::Query> queries) override;

    // These throw.
    db::Results transact(const Work& work, db::Limits limits = {}) override;
    [[nodiscard]] std::unique_ptr<db::PooledTransaction> open_transaction(db::Limits) override;
    [[nodiscard]] std::unique_ptr<db::UserSession> wrap_connection(void* handle) override;

    // These are left to the database's owner.
    void reserve(std::size_t) override {}
    void set_shutdown_deadline(std::chrono::steady_clock::time_point) noexcept override {}
    void close() noexcept override {}

private:
    std::shared_ptr<db::Database> database_;
};

} // namespace rowq::detail::admin

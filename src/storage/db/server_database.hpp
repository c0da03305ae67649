// The part of Database that PostgreSQL, MySQL and MariaDB share: work runs on pooled connections.
#pragma once

#include "storage/db/database.hpp"

#include <memory>
#include <mutex>
#include <optional>

namespace rowq::detail::db {

struct ConnectedSession {
    std::unique_ptr<Connection> connection;
    Server server;
};

// A derived class must call close() in its destructor: the connections refer to its members.
class ServerDatabase : public Database {
public:
    explicit ServerDatabase(const Options& options);

    [[nodiscard]] Server server() override;
    Results read(std::span<const Call> calls, RunOptions limits) override;
    Results transact(const Work& work, RunOptions limits) override;
    [[nodiscard]] std::unique_ptr<PooledTransaction> open_transaction(RunOptions limits) override;
    void prepare(std::span<const Query> queries) override;
    [[nodiscard]] Pool* pool() noexcept override { return &pool_; }
    [[nodiscard]] std::unique_ptr<Connection> connect_unpooled() override {
        return connect().connection;
    }
    void reserve(std::size_t connections) override { pool_.reserve(connections); }
    void close() noexcept final { pool_.close(); }

private:
    [[nodiscard]] virtual ConnectedSession connect() = 0; // throws `connect`
    std::unique_ptr<Connection> connect_for_pool();

    std::mutex mutex_;
    std::optional<Server> server_; // from the newest connection
    Pool pool_;
};

} // namespace rowq::detail::db

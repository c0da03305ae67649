// The pool of read-only SQLite connections.
#pragma once

#include "db/sqlite/connection.hpp"

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace rowq::detail::db {

// Connections are opened on demand and reused. In WAL mode, readers and the writer do not block
// each other. Thread safe.
class SqliteReaders {
public:
    using Connect = std::function<std::unique_ptr<SqliteConnection>()>;

    SqliteReaders(Connect connect, std::size_t size, std::chrono::milliseconds acquire_timeout);

    // Runs `work` on a free connection. Throws `database` (retryable) after acquire_timeout,
    // `connect` or `closed`.
    template <class Work>
    auto with_session(const Work& work) {
        Checkout loan{*this, acquire()};
        return work(*loan.session);
    }

    void reserve(std::size_t size);
    void close() noexcept;

private:
    struct Checkout {
        SqliteReaders& readers;
        std::unique_ptr<SqliteConnection> session;
        Checkout(SqliteReaders& from, std::unique_ptr<SqliteConnection> lent)
            : readers(from), session(std::move(lent)) {}
        ~Checkout() { readers.take_back(std::move(session)); }
        Checkout(const Checkout&) = delete;
        Checkout& operator=(const Checkout&) = delete;
    };

    [[nodiscard]] std::unique_ptr<SqliteConnection> acquire();
    void take_back(std::unique_ptr<SqliteConnection> session) noexcept;

    const Connect connect_;
    const std::chrono::milliseconds acquire_timeout_;
    std::mutex mutex_;
    std::condition_variable freed_;
    std::size_t size_;
    std::size_t made_ = 0; // connections in use or idle
    std::vector<std::unique_ptr<SqliteConnection>> free_;
    bool closed_ = false;
};

} // namespace rowq::detail::db

// A connection reserved for one long-running transaction. See Database::open_transaction().
#pragma once

#include "db/connection.hpp"

namespace rowq::detail::db {

// Rolls back if destroyed without commit(). Not thread safe.
class PooledTransaction {
public:
    virtual ~PooledTransaction() = default;
    PooledTransaction() = default;
    PooledTransaction(const PooledTransaction&) = delete;
    PooledTransaction& operator=(const PooledTransaction&) = delete;

    // The connection. Its in_transaction() shows whether the transaction has begun. Do not commit
    // or roll back through it.
    [[nodiscard]] virtual Connection& session() = 0;

    // Commits and releases the connection. Throws Error if the commit fails.
    virtual void commit() = 0;
};

} // namespace rowq::detail::db

// A session for one transaction that takes as long as its borrower likes.
#pragma once

#include "db/connection.hpp"

namespace rowq::detail::db {

// Destroyed without a commit, it undoes what was written. Used by one thread at a time.
class PooledTransaction {
public:
    virtual ~PooledTransaction() = default;
    PooledTransaction() = default;
    PooledTransaction(const PooledTransaction&) = delete;
    PooledTransaction& operator=(const PooledTransaction&) = delete;

    // Within the transaction or not yet: in_transaction() tells. Neither to be committed nor rolled back.
    [[nodiscard]] virtual Connection& session() = 0;

    // Returns when it is committed, or throws Error. Ends the loan.
    virtual void commit() = 0;
};

} // namespace rowq::detail::db

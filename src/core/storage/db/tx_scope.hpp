// A handler that has written through its Tx, and then pushes without it, gets a job that outlives the
// rollback of those writes. Nothing connects such a push to the Tx but the thread, so the thread
// remembers its transactions, and the push is refused.
#pragma once

#include <functional>

namespace rowq::detail::db {

class Database;

// Marks the calling thread while it runs a handler or a step that has a Tx. Scopes may nest.
class TxScope {
public:
    // `has_begun` tells whether the Tx has run a statement. It is called only on this thread.
    TxScope(const Database& database, std::function<bool()> has_begun);
    ~TxScope();
    TxScope(const TxScope&) = delete;
    TxScope& operator=(const TxScope&) = delete;

    // Throws `invalid_config` if the calling thread has a Tx on `database` that has begun.
    static void refuse_separate_write(const Database& database);

private:
    static thread_local const TxScope* innermost_;

    const Database& database_;
    std::function<bool()> has_begun_;
    const TxScope* outer_;
};

} // namespace rowq::detail::db

// Publishing through a connection that the application owns.
#pragma once

#include "db/connection.hpp"

#include <functional>
#include <span>
#include <string_view>

namespace rowq::detail::db {

// Errors for an application's connection that is unusable from the start, or breaks during a push.
[[noreturn]] void reject_user_connection(std::string_view why);
[[nodiscard]] Error user_connection_lost(Error::Details details);

// Throws `invalid_config` unless the client libraries `given` and `needed` are the same.
void check_library(std::string_view given, std::string_view needed);

// Wraps the application's connection for one push and leaves its session state unchanged. rowq must
// not close the connection, so only the application's own timeouts apply.
class UserSession : public Runner {
public:
    // `frame.begin` sets a savepoint if the application has a transaction open, and otherwise
    // begins one. `frame.commit` releases the savepoint or commits. After a failure, undo()
    // restores the application's transaction, unless the server has ended it.
    Results run(std::span<const Call> calls, Frame frame) final;

    // Rolls back the unfinished savepoint or transaction that run() began. Ignores errors: they
    // mean that the connection is broken, which the application will notice.
    void undo() noexcept;

    // Whether the connection has a transaction open. Never called while statements are executing.
    [[nodiscard]] virtual bool in_transaction() const noexcept = 0;

protected:
    // Executes `before`, the calls and `after` in order, and throws at the first failure like
    // Connection::run(). `before` and `after` are transaction control statements and may be empty.
    // Any session settings that the calls need last until `after`; on MySQL, until destruction.
    virtual Results execute(
        std::string_view before, std::span<const Call> calls, std::string_view after) = 0;
    virtual void command(std::string_view text) = 0;

private:
    bool begun_ = false;
    bool in_user_transaction_ = false; // the application already had a transaction open
};

// Runs `work` atomically. Returns true if it was committed, or false if it joined the application's
// transaction, which the application must commit. Conflicts are retried only in the first case.
using UserWork = std::function<Results(Transaction&)>;
bool write_atomically(UserSession& session, const UserWork& work);

} // namespace rowq::detail::db

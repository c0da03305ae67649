// Publishing through a connection that the application owns.
#pragma once

#include "core/storage/db/connection.hpp"
#include "core/storage/db/database_kind.hpp"

#include <rowq/session.hpp>

#include <functional>
#include <memory>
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
    // The first run sets a savepoint if the application has a transaction open, and otherwise
    // begins one. `frame.commit` releases the savepoint or commits. A push of one statement needs
    // neither, unless a failure would abort the transaction. After a failure, undo() restores the
    // application's transaction, unless the server has ended it.
    Results run(std::span<const Call> calls, Frame frame) final;

    // Rolls back the unfinished savepoint or transaction that run() began. Ignores errors: they
    // mean that the connection is broken, which the application will notice.
    void undo() noexcept;

    // Whether the connection has a transaction open. Never called while statements are executing.
    [[nodiscard]] virtual bool in_transaction() const noexcept = 0;

    std::vector<Call>
        notifications; // sent with the last run of a push; their results follow its own

protected:
    // Executes `before`, the calls and `after` in order, and throws at the first failure like
    // Connection::run(). `before` and `after` are transaction control statements and may be empty.
    // Any session settings that the calls need last until `after`; on MySQL, at most until destruction.
    virtual Results execute(
        std::string_view before, std::span<const Call> calls, std::string_view after) = 0;
    virtual void command(std::string_view text) = 0;
    // Whether a push that consists of these calls can do without a savepoint or transaction.
    [[nodiscard]] virtual bool is_atomic(std::span<const Call> calls) const {
        return calls.size() == 1;
    }

private:
    bool begun_ = false;
    bool in_user_transaction_ = false; // the application already had a transaction open
};

class Database;

// Null unless `target` is a connection of the application's own. Throws `invalid_config` if that is unusable,
// or if `target` is empty although the thread's Tx has begun.
[[nodiscard]] std::unique_ptr<UserSession> open_user_session(
    Database& database, const SessionTarget& target);

// Calls `inspect` with `read`, which queries the catalog through the broker. On SQLite, only the client's
// own transaction can create tables while it is open, so missing ones are looked for there. Looking
// there first would make that transaction a reader, which cannot wait for the write lock.
using ReadCatalog = std::function<Result(const std::string& statement)>;
void inspect_for_client(
    ClientSession* client, Kind kind, const ReadCatalog& read,
    const std::function<void(const ReadCatalog&)>& inspect);

// Makes a statement independent of the settings of a MySQL or MariaDB session, without changing them.
// An insert uses UTC and strict mode, and BEGIN, COMMIT and ROLLBACK have their standard meaning.
// A query returns all its rows. Where the server `has_snapshot_isolation`, that is off, because it rolls
// back the whole transaction when a statement locks a row that is newer than the snapshot.
[[nodiscard]] std::string for_any_mysql_session(std::string statement, bool has_snapshot_isolation);

// Runs `work` atomically. It joins the application's transaction if there is one. Otherwise it is
// committed, and conflicts are retried.
void write_atomically(UserSession& session, const std::function<Results(Transaction&)>& work);

} // namespace rowq::detail::db

// A session of the user's own, in which rows are written for the time of one call.
#pragma once

#include "db/connection.hpp"

#include <functional>
#include <span>
#include <string_view>

namespace rowq::detail::db {

// Throws `invalid_config` unless a session of the client library `given` can be used where one of `needed` is meant.
void check_library(std::string_view given, std::string_view needed);

// Everything but the rows is left as it was found: settings, modes, names. The session is not ours to close, so its waits end as its user has set them.
class UserSession : public Runner {
public:
    // begin: a savepoint of the transaction that the user has open, or a transaction where there is none; commit ends what was begun. So a failure
    // leaves the user's transaction as it was before, once undo() was called, unless the server has ended it.
    Results run(std::span<const Call> calls, Frame frame) final;

    // What was begun and not ended. Never throws: a session that cannot go back is broken, which its user will notice.
    void undo() noexcept;

    // Asked between runs.
    [[nodiscard]] virtual bool in_transaction() const noexcept = 0;

protected:
    // All in their order, up to the first failure, which it throws as Connection::run() does. before, after: what begins and what ends, or nothing;
    // settings that rows need hold in between.
    virtual Results execute(
        std::string_view before, std::span<const Call> calls, std::string_view after) = 0;
    virtual void command(std::string_view text) = 0;

private:
    bool begun_ = false;
    bool within_ = false; // a transaction of the user's
};

// All of the work or nothing. True if it is committed; false if that is left to the user.
using UserWork = std::function<Results(Transaction&)>;
bool write_through(UserSession& session, const UserWork& work);

} // namespace rowq::detail::db

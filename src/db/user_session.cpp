#include "db/user_session.hpp"

#include "db/conflict_retry.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::db {

void reject_user_connection(std::string_view why) {
    throw Error(
        ErrorCode::invalid_config,
        fmt::format("cannot write through the supplied connection: {}", why));
}

Error user_connection_lost(Error::Details details) {
    details.connection_lost = details.retryable = true;
    return {
        ErrorCode::database, "the connection passed to the publisher was lost", std::move(details)};
}

void check_library(std::string_view given, std::string_view needed) {
    if (given != needed)
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "the connection uses {}, but the publisher's broker uses {}; pass a connection "
                "to the broker's database",
                given, needed));
}

Results UserSession::run(std::span<const Call> calls, Frame frame) {
    std::string_view before, after;
    if (frame.begin) {
        in_user_transaction_ = in_transaction();
        before = in_user_transaction_ ? "SAVEPOINT rowq_push" : "BEGIN";
        begun_ = true;
    }
    if (frame.commit) after = in_user_transaction_ ? "RELEASE SAVEPOINT rowq_push" : "COMMIT";
    auto results = execute(before, calls, after);
    if (frame.commit) begun_ = false;
    return results;
}

void UserSession::undo() noexcept {
    if (!std::exchange(begun_, false) || !in_transaction()) return;
    try {
        command(in_user_transaction_ ? "ROLLBACK TO SAVEPOINT rowq_push" : "ROLLBACK");
        if (in_user_transaction_) command("RELEASE SAVEPOINT rowq_push");
    } catch (...) {
        return;
    }
}

bool write_atomically(UserSession& session, const UserWork& work) {
    const auto once = [&] {
        try {
            Transaction transaction(session, {.begin = true, .commit = true});
            static_cast<void>(work(transaction));
        } catch (...) {
            session.undo();
            throw;
        }
    };
    if (session.in_transaction()) {
        once();
        return false;
    }
    retry_on_conflict(nullptr, once);
    return true;
}

} // namespace rowq::detail::db

// Publishing through a connection that the application owns.
#include "db/user_session.hpp"

#include "db/retrying.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::db {

namespace {

// These statements are the same on all supported databases.
constexpr std::string_view begin_own = "BEGIN";
constexpr std::string_view commit_own = "COMMIT";
constexpr std::string_view undo_own = "ROLLBACK";
constexpr std::string_view set_place = "SAVEPOINT rowq_push";
constexpr std::string_view go_back = "ROLLBACK TO SAVEPOINT rowq_push";
constexpr std::string_view forget_place = "RELEASE SAVEPOINT rowq_push";

} // namespace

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
        within_ = in_transaction();
        before = within_ ? set_place : begin_own;
        begun_ = true;
    }
    if (frame.commit) after = within_ ? forget_place : commit_own;
    auto results = execute(before, calls, after);
    if (frame.commit) begun_ = false;
    return results;
}

void UserSession::undo() noexcept {
    if (!std::exchange(begun_, false) || !in_transaction()) return;
    try {
        command(within_ ? go_back : undo_own);
        if (within_) command(forget_place);
    } catch (...) {
        return;
    }
}

bool write_through(UserSession& session, const UserWork& work) {
    const auto once = [&] {
        try {
            Transaction transaction(session, {.begin = true, .commit = true});
            static_cast<void>(work(transaction));
        } catch (...) {
            session.undo();
            throw;
        }
    };
    if (session.in_transaction()) return once(), false;
    retrying_and_reporting(once, [] {});
    return true;
}

} // namespace rowq::detail::db

#include "core/storage/db/mysql/cancel_sessions.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <fmt/format.h>

#include <array>
#include <utility>

namespace rowq::detail::db {

namespace {

// Follows a session's id in its name. A server reuses ids only after a restart, and the upper bits
// of UUID_SHORT() hold the time of its start.
constexpr std::string_view mysql_server_name =
    "'@', @@hostname, ':', @@port, '/', UUID_SHORT() >> 24";

Result run_within(
    std::chrono::milliseconds timeout, Connection& connection, const std::string& text) {
    const Query query(text);
    auto results = connection.run(std::array{Call{&query, {}}}, {.limits = {.response = timeout}});
    return std::move(results.front());
}

} // namespace

std::string name_mysql_session(
    Connection& connection, unsigned long announced_id, std::chrono::milliseconds timeout) try {
    const auto select = fmt::format(
        "SELECT IF(CONNECTION_ID() = {0}, CONCAT({0}, {1}), '')", announced_id, mysql_server_name);
    return as_text(run_within(timeout, connection, select).at(0, 0)).value_or("");
} catch (const Error& error) {
    if (!error.connection_lost()) return {}; // a compatible server may lack a function
    throw Error(ErrorCode::connect, error.text(), {.retryable = true, .cause = error.cause()});
}

// Only commits count as still running. A killed session may roll back for minutes on a healthy server.
// KILL QUERY would not do: after some statements, such as SLEEP(), the rest of their message would run.
AbandonedSessions::Names cancel_mysql_sessions(
    Connection& connection, const AbandonedSessions::Names& sessions,
    std::chrono::milliseconds timeout) {
    const auto active = run_within(
        timeout, connection,
        fmt::format(
            "SELECT CONCAT(id, {}), id, LOWER(state) REGEXP 'commit|semi-sync|binlog' "
            "FROM information_schema.processlist WHERE command <> 'Sleep'",
            mysql_server_name));
    AbandonedSessions::Names running;
    for (std::size_t row = 0; row < active.rows(); ++row) {
        const auto name = as_text(active.at(row, 0)).value_or("");
        if (!sessions.contains(name)) continue;
        if (const bool is_committing = as_bool(active.at(row, 2)) == true; is_committing) {
            running.insert(name);
            continue;
        }
        const auto kill =
            fmt::format("KILL CONNECTION {}", as_integer(active.at(row, 1)).value_or(0));
        try {
            run_within(timeout, connection, kill);
        } catch (const Error& error) {
            if (error.connection_lost()) throw; // otherwise the session has just ended
        }
    }
    return running;
}

} // namespace rowq::detail::db

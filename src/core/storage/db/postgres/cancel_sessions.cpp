#include "core/storage/db/postgres/cancel_sessions.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/postgres/error.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>

namespace rowq::detail::db {

namespace {

// A process id alone would also match a later session, or one of another server.
constexpr std::string_view postgres_session_name =
    "pid || '@' || to_char(backend_start AT TIME ZONE 'UTC', 'YYYYMMDDHH24MISSUS')";

// rowq's background work times out after this long, and no healthy standby needs it.
constexpr std::chrono::milliseconds long_standby_wait{5'000};

} // namespace

// A pooler announces a process id of its own, so the query finds no row.
std::string name_postgres_session(
    PGconn* connection, const PgShared& shared, std::chrono::milliseconds timeout) {
    if (shared.pools_transactions()) return {};
    const auto select = fmt::format(
        "SELECT {} FROM pg_stat_get_activity(pg_backend_pid()) WHERE pid = {}",
        postgres_session_name, PQbackendPID(connection));
    PQexitPipelineMode(connection);
    const auto found =
        run_simple_query(connection, select, deadline_after(timeout, shared.shutdown));
    if (found.kind == SimpleQueryResult::Kind::none || PQenterPipelineMode(connection) != 1)
        throw connect_error(shared.url.name(), found.failure);
    return found.value;
}

// A session that waits for its client is no sign of a stall, and has timeouts of its own.
AbandonedSessions::Names cancel_postgres_sessions(
    Connection& connection, const PgShared& shared, const AbandonedSessions::Names& sessions,
    std::chrono::milliseconds timeout) {
    // An on-connect hook may have set a role that cannot see the user's sessions.
    const Query as_session_user("SET LOCAL ROLE NONE");
    const Query cancel(fmt::format(
        "SELECT {0}, CASE WHEN wait_event IS DISTINCT FROM 'SyncRep' THEN pg_cancel_backend(pid) END "
        "FROM pg_stat_activity WHERE usename = session_user AND ("
        "({0} = ANY(string_to_array($1, ',')) AND state = 'active' "
        "AND wait_event_type IS DISTINCT FROM 'Client') "
        "OR (wait_event = 'SyncRep' AND query_start < now() - interval '{1} ms'))",
        postgres_session_name, std::min(shared.statement_timeout, long_standby_wait).count()));
    const std::array calls{
        Call{&as_session_user, {}}, Call{&cancel, {fmt::format("{}", fmt::join(sessions, ","))}}};
    const auto results =
        connection.run(calls, {.begin = true, .commit = true, .limits = {.response = timeout}});
    AbandonedSessions::Names running;
    for (std::size_t row = 0; row < results.back().rows(); ++row)
        running.insert(as_text(results.back().at(row, 0)).value_or(""));
    return running;
}

} // namespace rowq::detail::db

// The simple query protocol, without blocking.
#include "db/postgres/simple_query.hpp"

#include "db/postgres/error.hpp"
#include "db/postgres/handle.hpp"

#include <utility>

namespace rowq::detail::db {

namespace {

// Waits until a result is available. Returns an error message, or an empty string on success.
std::string wait_for_result(PGconn* connection, Deadline deadline) {
    const int unsent = PQflush(connection);
    while (PQisBusy(connection) != 0) {
        const auto events = static_cast<short>(unsent > 0 ? POLLIN | POLLOUT : POLLIN);
        if (wait_for(PQsocket(connection), events, deadline) == 0)
            return "connected, but got no response in time during session setup";
        if (PQconsumeInput(connection) == 0 || PQflush(connection) < 0)
            return PQerrorMessage(connection);
    }
    return {};
}

} // namespace

SimpleQueryResult run_simple_query(PGconn* connection, const std::string& text, Deadline deadline) {
    using Status = SimpleQueryResult::Kind;
    if (PQsendQuery(connection, text.c_str()) == 0)
        return {Status::none, {}, PQerrorMessage(connection)};
    SimpleQueryResult whole{Status::complete, {}, {}};
    for (;;) {
        if (auto failure = wait_for_result(connection, deadline); !failure.empty())
            return {Status::none, {}, std::move(failure)};
        const PgResult part(PQgetResult(connection));
        if (!part) return whole;
        const auto status = PQresultStatus(part.get());
        if (status == PGRES_TUPLES_OK && PQntuples(part.get()) > 0)
            whole.value = PQgetvalue(part.get(), PQntuples(part.get()) - 1, 0);
        if (status == PGRES_COMMAND_OK || status == PGRES_TUPLES_OK) continue;
        whole.kind = ends_session(*part) ? Status::none : Status::statement_error;
        whole.failure = server_text_of(*part);
        if (whole.kind == Status::none) return whole;
    }
}

} // namespace rowq::detail::db

// Tells a proxy by the processes that serve a client.
#include "db/postgres/pooling.hpp"

#include "db/postgres/simple_query.hpp"

#include <algorithm>
#include <chrono>
#include <string>

namespace rowq::detail::db {

namespace {

constexpr int looks = 3;

// For a second client to come through: where sessions are not shared, all of them may be taken.
constexpr std::chrono::seconds max_wait{1};

std::string process_of(PGconn* session, Deadline deadline) {
    return ask_simply(session, "VALUES (pg_backend_pid())", deadline).value;
}

} // namespace

// A proxy tells its clients a process number of its own making. Behind one, a session is still ours alone where no other client ever meets its process,
// and it never changes. Where no second client comes through in time, sharing is the guess that does no harm.
Pooling pooling_of(
    PGconn* session, const std::function<PgHandle()>& connect_another, Deadline deadline) {
    const std::string ours = process_of(session, deadline);
    if (ours.empty()) return Pooling::unknown;
    if (ours == std::to_string(PQbackendPID(session))) return Pooling::none;
    const PgHandle other = connect_another();
    if (!other) return Pooling::transactions;
    Deadline soon = deadline;
    soon.at = std::min(soon.at, std::chrono::steady_clock::now() + max_wait);
    for (int look = 0; look < looks; ++look) {
        if (look == 1) // a proxy that takes turns among two would go on to give us the same
            static_cast<void>(process_of(other.get(), soon));
        const auto theirs = ask_simply(other.get(), "BEGIN; VALUES (pg_backend_pid())", soon).value;
        if (theirs.empty() || theirs == ours) return Pooling::transactions;
        static_cast<void>(ask_simply(other.get(), "COMMIT", soon));
        if (process_of(session, deadline) != ours) return Pooling::transactions;
    }
    return Pooling::none;
}

} // namespace rowq::detail::db

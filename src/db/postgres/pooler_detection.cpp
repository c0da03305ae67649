// Detects transaction pooling by comparing backend process ids.
#include "db/postgres/pooler_detection.hpp"

#include "db/postgres/simple_query.hpp"

#include <algorithm>
#include <chrono>
#include <string>

namespace rowq::detail::db {

namespace {

constexpr int pooler_probes = 3;

// Timeout for the second client's queries. A session pooler may have no server connection left.
constexpr std::chrono::seconds max_wait{1};

std::string backend_pid_of(PGconn* session, Deadline deadline) {
    return run_simple_query(session, "VALUES (pg_backend_pid())", deadline).value;
}

} // namespace

// A proxy announces a made-up process id, which differs from pg_backend_pid(). Behind a proxy, the
// session is dedicated if its backend never changes and never serves a second client. If the second
// client gets no response in time, transaction pooling is the safe assumption.
Pooling detect_pooling(
    PGconn* session, const std::function<PgHandle()>& connect_another, Deadline deadline) {
    const std::string ours = backend_pid_of(session, deadline);
    if (ours.empty()) return Pooling::unknown;
    if (ours == std::to_string(PQbackendPID(session))) return Pooling::none;
    const PgHandle other = connect_another();
    if (!other) return Pooling::transactions;
    Deadline soon = deadline;
    soon.at = std::min(soon.at, std::chrono::steady_clock::now() + max_wait);
    for (int probe = 0; probe < pooler_probes; ++probe) {
        // Shift the pooler's rotation with an extra query. A pooler that alternates between two
        // backends could otherwise always give `session` the same one and go undetected.
        if (probe == 1) static_cast<void>(backend_pid_of(other.get(), soon));
        const auto theirs =
            run_simple_query(other.get(), "BEGIN; VALUES (pg_backend_pid())", soon).value;
        if (theirs.empty() || theirs == ours) return Pooling::transactions;
        static_cast<void>(run_simple_query(other.get(), "COMMIT", soon));
        if (backend_pid_of(session, deadline) != ours) return Pooling::transactions;
    }
    return Pooling::none;
}

} // namespace rowq::detail::db

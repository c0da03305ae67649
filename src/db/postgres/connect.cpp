// Opens and configures a PostgreSQL connection without blocking past a deadline.
#include "db/postgres/connect.hpp"

#include "db/postgres/error.hpp"
#include "db/postgres/settings.hpp"
#include "db/postgres/simple_query.hpp"

#include <fmt/format.h>
#include <sys/socket.h>

#include <array>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::db {

namespace {

// The result of connecting to one host: a connection, or an error message.
struct Attempt {
    PgHandle handle;
    std::string failure;
};

PgHandle start(const PgOptions& options) {
    std::vector<const char*> keys;
    std::vector<const char*> values;
    for (const auto& [key, value] : options) {
        keys.push_back(key.c_str());
        values.push_back(value.c_str());
    }
    keys.push_back(nullptr);
    values.push_back(nullptr);
    return PgHandle(PQconnectStartParams(keys.data(), values.data(), 0));
}

std::string silent(const PgOptions& options, const char* during) {
    const auto of = [&](const char* key) {
        const auto found = options.find(key);
        return found == options.end() ? std::string() : found->second;
    };
    return fmt::format(
        "no answer {} from host {} port {}", during,
        of(options.contains("host") ? "host" : "hostaddr"), of("port"));
}

// Closes a connection without waiting. PQfinish() alone would first send a Terminate message.
void abandon(PgHandle& handle) {
    if (const int socket = PQsocket(handle.get()); socket >= 0) ::shutdown(socket, SHUT_RDWR);
    handle.reset();
}

// Completes the connection handshake. Returns an error message, or an empty string on success.
std::string drive(PGconn* connection, const PgOptions& options, Deadline deadline) {
    // Only verbose messages reveal the SQLSTATE of a connection failure.
    PQsetErrorVerbosity(connection, PQERRORS_VERBOSE);
    auto next = PGRES_POLLING_WRITING;
    while (next != PGRES_POLLING_OK) {
        if (next == PGRES_POLLING_FAILED || PQstatus(connection) == CONNECTION_BAD)
            return PQerrorMessage(connection);
        const short events = next == PGRES_POLLING_READING ? POLLIN : POLLOUT;
        if (wait_for(PQsocket(connection), events, deadline) == 0)
            return silent(options, "in time");
        next = PQconnectPoll(connection);
    }
    PQsetErrorVerbosity(connection, PQERRORS_DEFAULT);
    return {};
}

void ignore_notices(PGconn* connection) {
    PQsetNoticeReceiver(
        connection, [](void*, const PGresult*) {}, nullptr);
}

// Opens the second connection for pooler detection. Returns null on failure or timeout.
PgHandle connect_another(const PgOptions& options, Deadline deadline) {
    PgHandle handle = start(options);
    if (!handle) return handle;
    ignore_notices(handle.get());
    if (!drive(handle.get(), options, deadline).empty() || PQsetnonblocking(handle.get(), 1) != 0)
        abandon(handle);
    return handle;
}

std::string set_up(
    PGconn* connection, const PgOptions& options, Deadline deadline, std::atomic<Pooling>& pooling,
    const PostgresDialect* dialect) {
    using Answer = PgSimpleAnswer::Kind;
    if (PQsetnonblocking(connection, 1) != 0) return PQerrorMessage(connection);
    if (pooling == Pooling::unknown)
        pooling = pooling_of(
            connection, [&] { return connect_another(options, deadline); }, deadline);
    const bool shared = pooling == Pooling::transactions;
    const bool checks = !shared && PQserverVersion(connection) >= 140000;
    const auto apply = [&](const std::string& settings) {
        return ask_simply(
            connection, dialect != nullptr ? dialect->statement(settings) : settings, deadline);
    };
    auto applied = apply(shared ? carried_settings() : session_settings(checks));
    if (applied.kind == Answer::refused && checks) applied = apply(session_settings(false));
    if (applied.kind != Answer::complete) return applied.failure;
    return PQenterPipelineMode(connection) == 1 ? "" : PQerrorMessage(connection);
}

Attempt attempt(
    const PgOptions& options, Deadline deadline, std::atomic<Pooling>& pooling,
    const PostgresDialect* dialect) {
    Attempt result;
    result.handle = start(options);
    if (!result.handle) {
        result.failure = "out of memory";
        return result;
    }
    ignore_notices(result.handle.get()); // libpq would print them to stderr
    result.failure = drive(result.handle.get(), options, deadline);
    if (result.failure.empty())
        result.failure = set_up(result.handle.get(), options, deadline, pooling, dialect);
    if (!result.failure.empty()) abandon(result.handle);
    return result;
}

// Removes the LOCATION lines (positions in the server's source) from a verbose libpq message.
std::string without_location(std::string text) {
    for (auto at = text.find("\nLOCATION:"); at != std::string::npos; at = text.find("\nLOCATION:"))
        text.erase(at, std::min(text.find('\n', at + 1), text.size()) - at);
    return text;
}

} // namespace

PgHandle connect_postgres(
    const PostgresUrl& address, std::chrono::milliseconds timeout, const Cutoff& cutoff,
    std::atomic<Pooling>& pooling, const PostgresDialect* dialect) {
    using std::chrono::milliseconds;
    const Deadline end = deadline_after(timeout, cutoff);
    const auto& attempts = address.attempts();
    std::string failures;
    for (std::size_t i = 0; i < attempts.size(); ++i) {
        const auto left =
            std::chrono::ceil<milliseconds>(end.at - std::chrono::steady_clock::now());
        const auto share = left / static_cast<milliseconds::rep>(attempts.size() - i);
        const auto limit = address.connect_timeout();
        auto result = attempt(
            attempts[i], deadline_after(limit ? milliseconds(*limit) : share, cutoff), pooling,
            dialect);
        if (result.handle) return std::move(result.handle);
        if (!failures.empty()) failures += "; ";
        failures += without_location(std::move(result.failure));
        // Stop after an authentication failure: the other hosts would reject the user too.
        if (sqlstate_in(failures).starts_with("28")) break;
    }
    throw cannot_connect(address.name(), address.scrubbed(std::move(failures)));
}

} // namespace rowq::detail::db

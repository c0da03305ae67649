#include "core/storage/db/postgres/connect.hpp"

#include "core/foundation/base/unique_handle.hpp"
#include "core/storage/db/known_passwords.hpp"
#include "core/storage/db/postgres/error.hpp"
#include "core/storage/db/postgres/session_settings.hpp"

#include <fmt/format.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <vector>

namespace rowq::detail::db {

namespace {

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

// See PostgresUrl::needs_proof(). Before libpq 16, only channel binding keeps the password back. It also refuses
// servers that ask for none, so it is required only if there is one. Only libpq knows whether its file has one, and
// only for the first host of PGHOST. It sends nothing before the handshake.
PgHandle start_withholding_password(PgOptions options) {
    if (PQlibVersion() >= 160000) {
        options["require_auth"] = "!password,!md5";
        return start(options);
    }
    const char* const hosts = std::getenv("PGHOST");
    const bool has_more_hosts =
        !options.contains("host") && hosts != nullptr && std::strchr(hosts, ',') != nullptr;
    if (!options.contains("password") && !has_more_hosts) {
        PgHandle handle = start(options);
        if (!handle || *PQpass(handle.get()) == '\0') return handle;
    }
    options["channel_binding"] = "require";
    return start(options);
}

// libpq has no code for this refusal.
bool has_withheld_password(std::string_view failure) {
    return failure.find("channel binding") != std::string_view::npos ||
           failure.find("authentication method requirement") != std::string_view::npos;
}

Error unproved_server_error(std::string_view url, std::string failure) {
    auto details = connect_error(url, std::move(failure)).details();
    details.retryable = false; // like a wrong password
    return {
        ErrorCode::connect,
        fmt::format(
            "cannot connect to {0}: the server has not proved who it is, so it gets no password. To "
            "check its certificate, append {1}sslmode=verify-full&sslrootcert=system to the URL, or "
            "name its authority's file in place of system. If you trust the network, append "
            "{1}sslmode=prefer instead",
            url, url.find('?') == std::string_view::npos ? '?' : '&'),
        std::move(details)};
}

std::string timeout_message(const PgOptions& options) {
    const auto of = [&](const char* key) {
        const auto found = options.find(key);
        return found == options.end() ? std::string() : found->second;
    };
    return fmt::format(
        "no response in time from host {} port {}",
        of(options.contains("host") ? "host" : "hostaddr"), of("port"));
}

// Closes a connection without waiting. PQfinish() alone would first send a Terminate message.
void abandon(PgHandle& handle) {
    if (const int socket = PQsocket(handle.get()); socket >= 0) ::shutdown(socket, SHUT_RDWR);
    handle.reset();
}

// Completes the connection handshake. Returns an error message, or an empty string on success.
std::string handshake(
    PGconn* connection, const PgOptions& options, Deadline deadline, SocketGroup* sockets) {
    if (connection == nullptr) return "out of memory";
    const auto ignore = [](void*, const PGresult*) {};
    PQsetNoticeReceiver(connection, ignore, nullptr); // libpq would print notices to stderr
    // Only verbose messages reveal the SQLSTATE of a connection failure.
    PQsetErrorVerbosity(connection, PQERRORS_VERBOSE);
    auto next = PGRES_POLLING_WRITING;
    while (next != PGRES_POLLING_OK) {
        if (next == PGRES_POLLING_FAILED || PQstatus(connection) == CONNECTION_BAD)
            return PQerrorMessage(connection);
        if (sockets != nullptr) sockets->add(PQsocket(connection));
        const short events = next == PGRES_POLLING_READING ? POLLIN : POLLOUT;
        if (wait_for(PQsocket(connection), events, deadline) == 0) return timeout_message(options);
        next = PQconnectPoll(connection);
    }
    PQsetErrorVerbosity(connection, PQERRORS_DEFAULT);
    return PQsetnonblocking(connection, 1) == 0 ? "" : PQerrorMessage(connection);
}

// A pooler announces a process id of its own, because it has to route cancel requests. No probe can
// prove that a pooler keeps sessions, since other clients' traffic decides what a probe sees. So any
// pooler counts as a transaction pooler, unless the URL says otherwise.
//
// Returns an error message, or an empty string on success.
std::string detect_pool_mode(PGconn* connection, Deadline deadline, PgShared& shared) {
    if (shared.url.pool_mode() != PoolMode::unknown || shared.pools_transactions()) return {};
    const auto pid = run_simple_query(connection, "VALUES (pg_backend_pid())", deadline);
    if (pid.kind == SimpleQueryResult::Kind::none) return pid.failure;
    if (pid.kind == SimpleQueryResult::Kind::statement_error)
        return pid.failure +
               "; to skip this test for a pooler, set pool_mode in the connection URL";
    const bool is_direct = pid.value == std::to_string(PQbackendPID(connection));
    auto known = PoolMode::unknown;
    shared.pool_mode.compare_exchange_strong(
        known, is_direct ? PoolMode::session : PoolMode::transaction);
    if (is_direct || known != PoolMode::session) return {};
    // Running subscriptions may rely on their sessions, so the mode cannot change any more.
    return "this connection goes through a pooler, but earlier ones were direct: add "
           "pool_mode=transaction or pool_mode=session to the connection URL, and restart";
}

std::string set_up(PGconn* connection, Deadline deadline, PgShared& shared) {
    using Status = SimpleQueryResult::Kind;
    if (auto failure = detect_pool_mode(connection, deadline, shared); !failure.empty())
        return failure;
    const bool pooled = shared.pools_transactions();
    const bool checks = !pooled && PQserverVersion(connection) >= 140000;
    const auto apply = [&](const std::string& settings) {
        return run_simple_query(connection, settings, deadline);
    };
    auto applied = apply(pooled ? select_has_citus() : session_settings(checks));
    if (applied.kind == Status::statement_error && checks) applied = apply(session_settings(false));
    if (applied.kind != Status::complete) return applied.failure;
    shared.has_citus = applied.value == "t";
    return PQenterPipelineMode(connection) == 1 ? "" : PQerrorMessage(connection);
}

// Removes the LOCATION lines (positions in the server's source) from a verbose libpq message.
std::string without_location(std::string text) {
    for (auto at = text.find("\nLOCATION:"); at != std::string::npos; at = text.find("\nLOCATION:"))
        text.erase(at, std::min(text.find('\n', at + 1), text.size()) - at);
    return text;
}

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

// libpq moves on from a silent address only in its blocking mode, so each address gets an attempt of its own.
// Returns none if the host's name is unknown, and then sets `failure`.
std::vector<PgOptions> for_each_address(
    const PgOptions& options, std::size_t answering_address, std::string& failure) {
    const auto host = host_to_resolve(options);
    if (host.empty()) return {options};
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found)) {
        failure = fmt::format("cannot resolve the host name \"{}\": {}", host, gai_strerror(error));
        return {};
    }
    const UniqueHandle<addrinfo, freeaddrinfo> addresses(found);
    std::vector<PgOptions> attempts;
    for (const auto* one = found; one != nullptr; one = one->ai_next) {
        std::array<char, NI_MAXHOST> address{};
        getnameinfo(
            one->ai_addr, one->ai_addrlen, address.data(), NI_MAXHOST, nullptr, 0, NI_NUMERICHOST);
        auto attempt = options;
        attempt["hostaddr"] = address.data();
        if (std::ranges::count(attempts, attempt) > 0) continue;
        const bool goes_first = std::hash<std::string>()(attempt["hostaddr"]) == answering_address;
        attempts.insert(goes_first ? attempts.begin() : attempts.end(), std::move(attempt));
    }
    return attempts;
}

// The deadline of the first of `count` attempts, which must all have ended at `end`.
Deadline deadline_of_first(std::size_t count, Deadline end, const PgShared& shared) {
    using std::chrono::milliseconds;
    const auto left = std::chrono::ceil<milliseconds>(end.at - std::chrono::steady_clock::now());
    const auto limit = shared.url.connect_timeout();
    return deadline_after(
        limit ? milliseconds(*limit) : left / static_cast<milliseconds::rep>(count),
        shared.shutdown);
}

// Returns null after a failure, and then sets `failure`.
PgHandle connect_to_host(
    PgShared& shared, const PgOptions& options, Deadline end, SocketGroup* sockets,
    std::string& failure) {
    const auto attempts = for_each_address(options, shared.answering_address, failure);
    for (std::size_t i = 0; i < attempts.size(); ++i) {
        const auto deadline = deadline_of_first(attempts.size() - i, end, shared);
        PgHandle handle =
            shared.url.needs_proof() ? start_withholding_password(attempts[i]) : start(attempts[i]);
        std::string problem = handshake(handle.get(), attempts[i], deadline, sockets);
        if (handle) remember_password(PQpass(handle.get())); // wherever libpq has found it
        const bool has_answered = problem.empty() || !sqlstate_in(problem).empty();
        if (has_answered && i > 0)
            shared.answering_address = std::hash<std::string>()(attempts[i].at("hostaddr"));
        if (problem.empty())
            problem = set_up(handle.get(), deadline_of_first(1, end, shared), shared);
        if (problem.empty()) return handle;
        abandon(handle);
        failure += (failure.empty() ? "" : "; ") + without_location(std::move(problem));
        if (has_answered) break; // the other addresses lead to the same server
    }
    return {};
}

} // namespace

PgHandle connect_postgres(PgShared& shared, std::chrono::milliseconds timeout) {
    return connect_postgres(
        shared, timeout,
        shared.selector != nullptr ? shared.selector->select(timeout) : HostRoute());
}

PgHandle connect_postgres(
    PgShared& shared, std::chrono::milliseconds timeout, const HostRoute& route) {
    SocketGroup* const sockets = route.sockets.get();
    auto attempts = shared.url.attempts();
    if (sockets != nullptr) attempts = std::vector<PgOptions>(1, attempts.at(route.host));
    const auto password = shared.hooks.fetch_password(shared.url.name());
    if (password) {
        for (auto& options : attempts) options["password"] = *password;
    }
    const Deadline end = deadline_after(timeout, shared.shutdown);
    std::string failures;
    for (std::size_t i = 0; i < attempts.size(); ++i) {
        const auto deadline = deadline_of_first(attempts.size() - i, end, shared);
        std::string failure;
        if (auto handle = connect_to_host(shared, attempts[i], deadline, sockets, failure))
            return handle;
        failures += (failures.empty() ? "" : "; ") + failure;
        // Stop after an authentication failure: the other hosts would reject the user too.
        if (sqlstate_in(failures).starts_with("28")) break;
    }
    if (password) failures = scrub(std::move(failures), {*password});
    failures = shared.url.without_passwords(failures);
    if (shared.url.needs_proof() && has_withheld_password(failures))
        throw unproved_server_error(shared.url.name(), std::move(failures));
    throw connect_error(shared.url.name(), std::move(failures));
}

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

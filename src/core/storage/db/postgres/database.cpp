// Creates PostgreSQL connections and reads the server's version and capabilities.
#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/drivers.hpp"
#include "core/storage/db/postgres/cancel_sessions.hpp"
#include "core/storage/db/postgres/connect.hpp"
#include "core/storage/db/postgres/connection.hpp"
#include "core/storage/db/postgres/lock_monitor.hpp"
#include "core/storage/db/server_database.hpp"

#include <array>
#include <optional>
#include <utility>

namespace rowq::detail::db {

namespace {

class PostgresHostCheck final : public HostCheck {
public:
    PostgresHostCheck(PgHandle handle, PgShared& shared) : connection_(std::move(handle), shared) {}

    std::string_view obstacle(std::chrono::milliseconds timeout) override {
        static const auto& query = never_destroyed<Query>("SHOW transaction_read_only");
        const auto answer =
            connection_.run(std::array{Call{&query, {}}}, {.limits = {.response = timeout}});
        return as_text(answer.front().at(0, 0)) == "off" ? "" : "the server is read-only";
    }

private:
    PostgresConnection connection_;
};

class PostgresServerDatabase final : public ServerDatabase {
public:
    PostgresServerDatabase(std::string_view url, const Options& options)
        : ServerDatabase(options),
          connect_timeout_(options.connect_timeout),
          shared_{
              .url = {url, options.statement_timeout},
              .statement_timeout = options.statement_timeout,
              .lock_monitor = &lock_monitor_,
              .hooks = options.hooks} {
        if (shared_.url.seeks_primary()) select_hosts();
    }
    ~PostgresServerDatabase() override { shut_down(); }

    Kind kind() const noexcept override { return Kind::postgres; }
    std::string name() const override { return shared_.url.name(); }
    ConnectedSession connect() override;
    std::unique_ptr<UserSession> wrap_connection(void* handle) override {
        return wrap_postgres_connection(handle, parameter_types_);
    }
    void set_shutdown_deadline(std::chrono::steady_clock::time_point at) noexcept override {
        shared_.shutdown.set(at);
        if (selector_) selector_->set_shutdown_deadline(at);
    }

private:
    AbandonedSessions::Names cancel(
        Connection& connection, const AbandonedSessions::Names& sessions) override {
        return cancel_postgres_sessions(connection, shared_, sessions, connect_timeout_);
    }
    bool commits_asynchronously() const noexcept override {
        return shared_.commits_asynchronously();
    }
    void select_hosts();

    std::chrono::milliseconds connect_timeout_;
    PgShared shared_;
    PgLockMonitor lock_monitor_{shared_};
    std::optional<HostSelector> selector_; // declared last, because it uses the other members
    PostgresParameterTypes parameter_types_;
};

void PostgresServerDatabase::select_hosts() {
    const auto check = [this](const HostRoute& route) {
        return std::make_unique<PostgresHostCheck>(
            connect_postgres(shared_, connect_timeout_, route), shared_);
    };
    shared_.selector = &selector_.emplace(
        shared_.url.name(), shared_.url.attempts().size(), connect_timeout_,
        HostSelector::Callbacks{check, [this](std::size_t host) { pool()->report_move(host); }});
}

Server::Transport transport_of(PGconn* connection) {
    using enum Server::Transport;
    if (is_local_host(PQhost(connection))) return local;
    if (PQgssEncInUse(connection) != 0) return verified_tls; // Kerberos protects it equally
    if (PQsslInUse(connection) == 0) return plaintext;
    const UniqueHandle<PQconninfoOption, PQconninfoFree> options(PQconninfo(connection));
    for (const auto* one = options.get(); one != nullptr && one->keyword != nullptr; ++one) {
        const bool is_mode = one->keyword == std::string_view("sslmode") && one->val != nullptr;
        if (is_mode && one->val == std::string_view("verify-full")) return verified_tls;
    }
    return unverified_tls;
}

ConnectedSession PostgresServerDatabase::connect() {
    auto handle = connect_postgres(shared_, connect_timeout_);
    auto session_name = name_postgres_session(handle.get(), shared_, connect_timeout_);
    Server server;
    server.kind = Kind::postgres;
    const int number = PQserverVersion(handle.get());
    server.major = number / 10'000;
    server.minor = number % 10'000;
    const char* version = PQparameterStatus(handle.get(), "server_version");
    server.version = version == nullptr ? std::to_string(server.major) : version;
    server.transport = transport_of(handle.get());
    server.shares_sessions = shared_.pools_transactions();
    server.has_citus = shared_.has_citus;
    auto connection = std::make_unique<PostgresConnection>(std::move(handle), shared_);
    if (shared_.hooks.on_connect) connection->set_up(shared_.hooks.on_connect);
    return {std::move(connection), std::move(server), std::move(session_name)};
}

} // namespace

std::unique_ptr<Database> open_postgres(std::string_view url, const Options& options) {
    return std::make_unique<PostgresServerDatabase>(url, options);
}

} // namespace rowq::detail::db

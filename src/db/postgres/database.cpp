// Creates PostgreSQL connections and reads the server's version and capabilities.
#include "db/drivers.hpp"
#include "db/postgres/connect.hpp"
#include "db/postgres/connection.hpp"
#include "db/postgres/lock_monitor.hpp"
#include "db/server_database.hpp"

#include <utility>

namespace rowq::detail::db {

namespace {

class PostgresServerDatabase final : public ServerDatabase {
public:
    PostgresServerDatabase(std::string_view url, const Options& options)
        : ServerDatabase(options),
          connect_timeout_(options.connect_timeout),
          shared_{
              .url = {url, options.statement_timeout},
              .statement_timeout = options.statement_timeout,
              .lock_monitor = &lock_monitor_,
              .dialect = options.dialect,
              .hooks = options.hooks} {}
    ~PostgresServerDatabase() override { close(); }

    Kind kind() const noexcept override { return Kind::postgres; }
    std::string name() const override { return shared_.url.name(); }
    ConnectedSession connect() override;
    std::unique_ptr<UserSession> wrap_connection(void* handle) override {
        return wrap_postgres_connection(handle, shared_.dialect.get());
    }
    void set_shutdown_deadline(std::chrono::steady_clock::time_point at) noexcept override {
        shared_.shutdown_timer.set(at);
    }

private:
    std::chrono::milliseconds connect_timeout_;
    PgShared shared_;
    PgLockMonitor lock_monitor_{shared_};
};

ConnectedSession PostgresServerDatabase::connect() {
    auto handle = connect_postgres(shared_, connect_timeout_);
    Server server;
    server.kind = Kind::postgres;
    const int number = PQserverVersion(handle.get());
    server.major = number / 10'000;
    server.minor = number % 10'000;
    const char* version = PQparameterStatus(handle.get(), "server_version");
    server.version = version == nullptr ? std::to_string(server.major) : version;
    server.shares_sessions = shared_.pools_transactions();
    if (shared_.dialect) {
        server.takes_named_locks = shared_.dialect->has_advisory_locks();
        server.notifies = shared_.dialect->has_notifications();
    }
    auto connection = std::make_unique<PostgresConnection>(std::move(handle), shared_);
    if (shared_.hooks.on_connect) connection->set_up(shared_.hooks.on_connect);
    return {std::move(connection), std::move(server)};
}

} // namespace

std::unique_ptr<Database> open_postgres(std::string_view url, const Options& options) {
    return std::make_unique<PostgresServerDatabase>(url, options);
}

} // namespace rowq::detail::db

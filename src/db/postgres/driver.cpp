// Creates PostgreSQL connections and reads the server's version and capabilities.
#include "db/postgres/driver.hpp"

#include "db/postgres/connect.hpp"
#include "db/postgres/connection.hpp"
#include "db/postgres/lock_monitor.hpp"
#include "db/postgres/url.hpp"
#include "db/postgres/user_session.hpp"
#include "db/session_database.hpp"

#include <utility>

namespace rowq::detail::db {

namespace {

class PostgresDriver final : public SessionDriver {
public:
    PostgresDriver(std::string_view url, const Options& options)
        : address_(url, options.statement_timeout), connect_timeout_(options.connect_timeout) {
        shared_.name = address_.name();
        shared_.statement_timeout = options.statement_timeout;
        shared_.dialect = options.dialect;
        shared_.lock_monitor = &lock_monitor_;
    }

    Kind kind() const noexcept override { return Kind::postgres; }
    const std::string& name() const noexcept override { return shared_.name; }
    ConnectedSession connect() override;
    std::unique_ptr<UserSession> borrow(void* handle) const override {
        return borrow_postgres(static_cast<PGconn*>(handle), shared_.dialect.get());
    }
    void end_waits_at(std::chrono::steady_clock::time_point at) noexcept override {
        shared_.cutoff.set(at);
    }

private:
    PostgresUrl address_;
    std::chrono::milliseconds connect_timeout_;
    PgShared shared_;
    PgLockMonitor lock_monitor_{address_, shared_};
};

ConnectedSession PostgresDriver::connect() {
    auto handle = connect_postgres(
        address_, connect_timeout_, shared_.cutoff, shared_.pooling, shared_.dialect.get());
    Server server;
    server.kind = Kind::postgres;
    const int number = PQserverVersion(handle.get());
    server.major = number / 10'000;
    server.minor = number % 10'000;
    const char* version = PQparameterStatus(handle.get(), "server_version");
    server.version = version == nullptr ? std::to_string(server.major) : version;
    server.shares_sessions = shared_.pools_transactions();
    if (shared_.dialect) {
        server.locks_names = shared_.dialect->has_advisory_locks();
        server.notifies = shared_.dialect->has_notifications();
    }
    return {std::make_unique<PostgresConnection>(std::move(handle), shared_), std::move(server)};
}

} // namespace

std::unique_ptr<Database> open_postgres(std::string_view url, const Options& options) {
    return std::make_unique<SessionDatabase>(
        std::make_unique<PostgresDriver>(url, options), options);
}

} // namespace rowq::detail::db

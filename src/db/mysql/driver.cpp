// Creates MySQL and MariaDB connections and reads the server's kind and version.
#include "db/drivers.hpp"
#include "db/mysql/connect.hpp"
#include "db/mysql/connection.hpp"
#include "db/mysql/url.hpp"
#include "db/mysql/user_session.hpp"
#include "db/session_database.hpp"

#include <utility>

namespace rowq::detail::db {

namespace {

class MysqlServerDatabase final : public SessionDatabase {
public:
    MysqlServerDatabase(std::string_view url, const Options& options)
        : SessionDatabase(options), address_(url), connect_timeout_(options.connect_timeout) {
        shared_.name = address_.name();
        shared_.statement_timeout = options.statement_timeout;
    }
    ~MysqlServerDatabase() override { close(); }

    Kind kind() const noexcept override { return address_.kind; }
    std::string name() const override { return shared_.name; }
    ConnectedSession connect() override;
    std::unique_ptr<UserSession> borrow(void* handle) override {
        return borrow_mysql(static_cast<MYSQL*>(handle));
    }
    void end_waits_at(std::chrono::steady_clock::time_point at) noexcept override {
        shared_.alarms.end_waits_at(at);
    }

private:
    MysqlUrl address_;
    std::chrono::milliseconds connect_timeout_;
    MysqlShared shared_;
};

ConnectedSession MysqlServerDatabase::connect() {
    auto handle = connect_mysql(address_, connect_timeout_, shared_.alarms);
    Server server;
    server.kind = mariadb_connection(handle.get()) != 0 ? Kind::mariadb : Kind::mysql;
    const unsigned long number = mysql_get_server_version(handle.get());
    server.major = static_cast<int>(number / 10'000);
    server.minor = static_cast<int>(number / 100 % 100);
    server.version = mysql_get_server_info(handle.get());
    return {std::make_unique<MysqlConnection>(std::move(handle), shared_), std::move(server)};
}

} // namespace

std::unique_ptr<Database> open_mysql(std::string_view url, const Options& options) {
    return std::make_unique<MysqlServerDatabase>(url, options);
}

} // namespace rowq::detail::db

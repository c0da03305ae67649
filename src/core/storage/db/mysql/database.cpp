// Creates MySQL and MariaDB connections and reads the server's kind and version.
#include "core/storage/db/drivers.hpp"
#include "core/storage/db/mysql/cancel_sessions.hpp"
#include "core/storage/db/mysql/connect.hpp"
#include "core/storage/db/mysql/connection.hpp"
#include "core/storage/db/mysql/host_check.hpp"
#include "core/storage/db/mysql/url.hpp"
#include "core/storage/db/server_database.hpp"

#include <atomic>
#include <optional>
#include <utility>

namespace rowq::detail::db {

namespace {

class MysqlServerDatabase final : public ServerDatabase {
public:
    MysqlServerDatabase(std::string_view url, const Options& options)
        : ServerDatabase(options),
          url_(url),
          hooks_(options.hooks),
          connect_timeout_(options.connect_timeout) {
        shared_.name = url_.name();
        shared_.statement_timeout = options.statement_timeout;
        if (url_.hosts.size() > 1) select_hosts();
    }
    ~MysqlServerDatabase() override { shut_down(); }

    Kind kind() const noexcept override { return url_.kind; }
    std::string name() const override { return shared_.name; }
    Cluster cluster() const noexcept override {
        if (!url_.single_writer) return {cluster_, WriteRouting::any_node};
        return {cluster_, selector_ ? WriteRouting::one_of_several_hosts : WriteRouting::one_node};
    }
    bool has_snapshot_isolation() const noexcept override { return has_snapshot_isolation_; }
    ConnectedSession connect() override;
    std::unique_ptr<UserSession> wrap_connection(void* handle) override {
        return wrap_mysql_connection(handle);
    }
    void set_shutdown_deadline(std::chrono::steady_clock::time_point at) noexcept override {
        shared_.watchdog.set_shutdown_deadline(at);
        if (selector_) selector_->set_shutdown_deadline(at);
    }

private:
    AbandonedSessions::Names cancel(
        Connection& connection, const AbandonedSessions::Names& sessions) override {
        return cancel_mysql_sessions(connection, sessions, connect_timeout_);
    }
    void select_hosts();
    [[nodiscard]] MysqlHandle connect_to(const HostRoute& route);
    void record_cluster(ClusterKind found) noexcept;

    MysqlUrl url_;
    ConnectHooks hooks_;
    std::chrono::milliseconds connect_timeout_;
    MysqlShared shared_;
    std::atomic<ClusterKind> cluster_{ClusterKind::none};
    std::atomic<bool> has_snapshot_isolation_{false};
    std::optional<HostSelector> selector_; // declared last, because it uses the other members
};

void MysqlServerDatabase::select_hosts() {
    const auto check = [this](const HostRoute& route) {
        return mysql_host_check(std::make_unique<MysqlConnection>(connect_to(route), shared_));
    };
    selector_.emplace(
        url_.name(), url_.hosts.size(), connect_timeout_,
        HostSelector::Callbacks{check, [this](std::size_t host) { pool()->report_move(host); }});
}

MysqlHandle MysqlServerDatabase::connect_to(const HostRoute& route) {
    return connect_mysql(
        url_.at_host(route.host), hooks_, connect_timeout_, shared_.watchdog, route.sockets.get());
}

void MysqlServerDatabase::record_cluster(ClusterKind found) noexcept {
    auto known = cluster_.load();
    while (known < found && !cluster_.compare_exchange_weak(known, found)) {
    }
}

ConnectedSession MysqlServerDatabase::connect() {
    using enum Server::Transport;
    const auto route = selector_ ? selector_->select(connect_timeout_) : HostRoute();
    auto handle = connect_to(route);
    Server server;
    if (url_.socket.empty() && !is_local_host(url_.hosts.at(route.host).name))
        server.transport = mysql_get_ssl_cipher(handle.get()) == nullptr ? plaintext
                           : url_.tls == MysqlTls::verified              ? verified_tls
                                                                         : unverified_tls;
    server.kind = mariadb_connection(handle.get()) != 0 ? Kind::mariadb : Kind::mysql;
    const unsigned long number = mysql_get_server_version(handle.get());
    server.major = static_cast<int>(number / 10'000);
    server.minor = static_cast<int>(number / 100 % 100);
    server.version = mysql_get_server_info(handle.get());
    has_snapshot_isolation_ = knows_snapshot_isolation(handle.get());
    const unsigned long session_id = mysql_thread_id(handle.get());
    auto connection = std::make_unique<MysqlConnection>(std::move(handle), shared_);
    auto session_name = name_mysql_session(*connection, session_id, connect_timeout_);
    const auto found = detect_cluster(*connection, server.version, shared_.name);
    record_cluster(found);
    if (found == ClusterKind::galera) connection->send_one_at_a_time();
    enable_causal_reads(*connection, found);
    if (hooks_.on_connect) connection->set_up(hooks_.on_connect);
    return {std::move(connection), std::move(server), std::move(session_name)};
}

// Oracle's libmysqlclient has functions of the same names as libmariadb's, but other structures. In a
// program that links both, rowq's calls may reach it, and would corrupt memory. Only libmariadb has
// mariadb_get_infov(). Its mysql_get_client_version() returns that number, or a version before 5.
void reject_other_client_library() {
    std::size_t own = 0;
    mariadb_get_infov(nullptr, MARIADB_CLIENT_VERSION_ID, &own);
    const unsigned long called = mysql_get_client_version();
    if (called == own || called < 50'000) return;
    throw Error(
        ErrorCode::invalid_config,
        "this program links libmysqlclient, which rowq cannot work with: link only MariaDB "
        "Connector/C (libmariadb), which also connects to MySQL");
}

} // namespace

std::unique_ptr<Database> open_mysql(std::string_view url, const Options& options) {
    reject_other_client_library();
    return std::make_unique<MysqlServerDatabase>(url, options);
}

} // namespace rowq::detail::db

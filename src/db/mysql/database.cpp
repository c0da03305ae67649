// Creates MySQL and MariaDB connections and reads the server's kind and version.
#include "base/value_conversions.hpp"
#include "db/connection.hpp"
#include "db/drivers.hpp"
#include "db/host_selector.hpp"
#include "db/mysql/cluster_detection.hpp"
#include "db/mysql/connect.hpp"
#include "db/mysql/connection.hpp"
#include "db/mysql/url.hpp"
#include "db/server_database.hpp"

#include <array>
#include <atomic>
#include <memory>
#include <optional>
#include <utility>

namespace rowq::detail::db {

namespace {

class MysqlHostCheck final : public HostCheck {
public:
    explicit MysqlHostCheck(std::unique_ptr<Connection> connection)
        : connection_(std::move(connection)) {}

    // super_read_only, which Group Replication sets on its secondaries, implies read_only. That is
    // an enumeration in newer versions of MariaDB.
    std::string_view obstacle(std::chrono::milliseconds timeout) override {
        static const Query read_only(
            "SELECT 1 FROM DUAL WHERE CONCAT(@@read_only) NOT IN ('0', 'OFF') OR @@innodb_read_only");
        frame_.limits.response = timeout;
        if (is_galera() && !is_in_primary_component())
            return "the Galera node is not ready, or not in the primary component";
        return ask(read_only).rows() > 0 ? "the server is read-only" : "";
    }

private:
    [[nodiscard]] bool is_galera() {
        static const Query setting("SHOW GLOBAL VARIABLES LIKE 'wsrep_on'");
        if (!is_galera_) {
            const auto found = ask(setting);
            is_galera_ = found.rows() > 0 && as_text(found.at(0, 1)) != "OFF";
        }
        return *is_galera_;
    }

    [[nodiscard]] bool is_in_primary_component() {
        static const Query status(
            "SHOW GLOBAL STATUS WHERE Variable_name IN ('wsrep_ready', 'wsrep_cluster_status')");
        const auto found = ask(status);
        for (std::size_t row = 0; row < found.rows(); ++row) {
            const auto value = as_text(found.at(row, 1));
            if (value != "ON" && value != "Primary") return false;
        }
        return true;
    }

    [[nodiscard]] Result ask(const Query& query) {
        return std::move(connection_->run(std::array{Call{&query, {}}}, frame_).front());
    }

    std::unique_ptr<Connection> connection_;
    Frame frame_;
    std::optional<bool> is_galera_;
};

// Asks a MySQL or MariaDB server whether it accepts writes.
// Needs no privileges.
std::unique_ptr<HostCheck> mysql_host_check(std::unique_ptr<Connection> connection) {
    return std::make_unique<MysqlHostCheck>(std::move(connection));
}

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
    ~MysqlServerDatabase() override { close(); }

    Kind kind() const noexcept override { return url_.kind; }
    std::string name() const override { return shared_.name; }
    Cluster cluster() const noexcept override {
        if (!url_.single_writer) return {cluster_, WriteRouting::any_node};
        return {cluster_, selector_ ? WriteRouting::one_of_several_hosts : WriteRouting::one_node};
    }
    ConnectedSession connect() override;
    std::unique_ptr<UserSession> wrap_connection(void* handle) override {
        return wrap_mysql_connection(handle);
    }
    void set_shutdown_deadline(std::chrono::steady_clock::time_point at) noexcept override {
        shared_.watchdog.set_shutdown_deadline(at);
        if (selector_) selector_->set_shutdown_deadline(at);
    }

private:
    void select_hosts();
    [[nodiscard]] MysqlHandle connect_to(const HostRoute& route);
    void record_cluster(ClusterKind found) noexcept;

    MysqlUrl url_;
    ConnectHooks hooks_;
    std::chrono::milliseconds connect_timeout_;
    MysqlShared shared_;
    std::atomic<ClusterKind> cluster_{ClusterKind::none};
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
    auto handle = connect_to(selector_ ? selector_->select(connect_timeout_) : HostRoute());
    Server server;
    server.kind = mariadb_connection(handle.get()) != 0 ? Kind::mariadb : Kind::mysql;
    const unsigned long number = mysql_get_server_version(handle.get());
    server.major = static_cast<int>(number / 10'000);
    server.minor = static_cast<int>(number / 100 % 100);
    server.version = mysql_get_server_info(handle.get());
    auto connection = std::make_unique<MysqlConnection>(std::move(handle), shared_);
    const auto found = detect_cluster(*connection, server.version, shared_.name);
    record_cluster(found);
    if (found == ClusterKind::galera) connection->send_one_at_a_time();
    enable_causal_reads(*connection, found);
    if (hooks_.on_connect) connection->set_up(hooks_.on_connect);
    return {std::move(connection), std::move(server)};
}

} // namespace

std::unique_ptr<Database> open_mysql(std::string_view url, const Options& options) {
    return std::make_unique<MysqlServerDatabase>(url, options);
}

} // namespace rowq::detail::db

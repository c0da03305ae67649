#include "core/storage/db/mysql/host_check.hpp"

#include "core/foundation/base/never_destroyed.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/mysql/connection.hpp"

#include <rowq/new_connection.hpp>

#include <fmt/format.h>

#include <array>
#include <map>
#include <optional>
#include <string>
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
        static const auto& read_only = never_destroyed<Query>(
            "SELECT 1 FROM DUAL WHERE CONCAT(@@read_only) NOT IN ('0', 'OFF') OR @@innodb_read_only");
        frame_.limits.response = timeout;
        if (is_galera() && !is_in_primary_component())
            return "the Galera node is not ready, or not in the primary component";
        return ask(read_only).rows() > 0 ? "the server is read-only" : "";
    }

private:
    [[nodiscard]] bool is_galera() {
        static const auto& setting =
            never_destroyed<Query>("SHOW GLOBAL VARIABLES LIKE 'wsrep_on'");
        if (!is_galera_) {
            const auto found = ask(setting);
            is_galera_ = found.rows() > 0 && as_text(found.at(0, 1)) != "OFF";
        }
        return *is_galera_;
    }

    [[nodiscard]] bool is_in_primary_component() {
        static const auto& status = never_destroyed<Query>(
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

} // namespace

std::unique_ptr<HostCheck> mysql_host_check(std::unique_ptr<Connection> connection) {
    return std::make_unique<MysqlHostCheck>(std::move(connection));
}

// Reads the configuration instead of the membership, because a cluster of one node can grow, and a
// node that has left can rejoin, while its sessions stay open.
ClusterKind detect_cluster(Runner& session, std::string_view version, std::string_view name) try {
    if (version.find("TiDB") != std::string_view::npos) return ClusterKind::tidb;

    // Unlike @@name, SHOW does not fail for a variable that the server lacks.
    const Query show("SHOW VARIABLES WHERE Variable_name IN ('wsrep_on', 'wsrep_provider',"
                     " 'group_replication_group_name', 'group_replication_single_primary_mode')");
    const Call call{&show, {}};
    const auto results = session.run({&call, 1});
    const auto& rows = results.front();
    std::map<std::string, std::string> variables;
    for (std::size_t i = 0; i < rows.rows(); ++i)
        variables[as_text(rows.at(i, 0)).value_or("")] = as_text(rows.at(i, 1)).value_or("");

    const auto& provider = variables["wsrep_provider"];
    if (!provider.empty() && provider != "none" && variables["wsrep_on"] != "OFF")
        return ClusterKind::galera;
    if (variables["group_replication_group_name"].empty()) return ClusterKind::none;
    return variables["group_replication_single_primary_mode"] == "ON"
               ? ClusterKind::group_single_primary
               : ClusterKind::group_multi_primary;
} catch (const Error& error) {
    throw Error(
        ErrorCode::connect,
        fmt::format("cannot connect to {}: cannot read its variables: {}", name, error.what()),
        {.retryable = true});
}

// As an on-connect hook, the setting is repeated after each reset of the session.
void enable_causal_reads(MysqlConnection& connection, ClusterKind cluster) {
    if (!Cluster{cluster}.is_multi_primary()) return;
    connection.set_up([&](NewConnection& session) {
        session.run(
            cluster == ClusterKind::galera
                ? "SET SESSION wsrep_sync_wait = 7" // a bit mask: reads, changes and inserts
                : "SET SESSION group_replication_consistency = 'BEFORE'");
    });
}

} // namespace rowq::detail::db

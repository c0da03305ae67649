#include "db/mysql/host_check.hpp"

#include "base/value_conversions.hpp"

#include <array>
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

} // namespace

std::unique_ptr<HostCheck> mysql_host_check(std::unique_ptr<Connection> connection) {
    return std::make_unique<MysqlHostCheck>(std::move(connection));
}

} // namespace rowq::detail::db

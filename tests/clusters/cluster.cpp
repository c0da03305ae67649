// Builds URLs and sessions for the nodes, and calls tools/cluster.
#include "cluster.hpp"

#include "support/mysql_database.hpp"
#include "support/paths.hpp"
#include "support/postgres_database.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdlib>
#include <stdexcept>
#include <utility>

namespace rowq::test::clusters {

Cluster::Cluster(std::string kind, std::string folder)
    : kind_(std::move(kind)), folder_(std::move(folder)) {
    for (const int node : nodes) {
        const std::string variable = fmt::format("ROWQ_CLUSTER_NODE{}", node);
        const char* const value = std::getenv(variable.c_str());
        if (value == nullptr) throw std::runtime_error(variable + " is not set");
        urls_.emplace_back(value);
    }
}

Server Cluster::server() const {
    if (kind_ == "patroni") return Server::postgres;
    return kind_ == "galera" ? Server::mariadb : Server::mysql;
}

bool Cluster::several_writers() const {
    return kind_ == "galera" || kind_ == "group-replication-multi";
}

int Cluster::port(int node) const {
    const std::string& direct = urls_.at(static_cast<std::size_t>(node - 1));
    return std::stoi(direct.substr(direct.rfind(':') + 1));
}

std::string Cluster::url(const std::vector<int>& ports, const std::string& database) const {
    // Dozens of brokers reconnect at once, and their TLS handshakes would dominate the resume times.
    return fmt::format(
        "{}@127.0.0.1:{}/{}?{}", urls_[0].substr(0, urls_[0].find('@')),
        fmt::join(ports, ",127.0.0.1:"), database,
        server() == Server::postgres ? "sslmode=disable" : "ssl_mode=disabled");
}

std::unique_ptr<Session> Cluster::connect(int node, const std::string& database) const {
    std::string direct = urls_.at(static_cast<std::size_t>(node - 1));
    if (!database.empty()) direct = with_database(direct, database);
    return server() == Server::postgres ? connect_to_postgres(direct) : connect_to_mysql(direct);
}

void Cluster::command(const std::string& action, int node) const {
    const std::string line =
        fmt::format("'{}/tools/cluster' {} '{}' {}", source_folder(), action, folder_, node);
    if (std::system(line.c_str()) != 0) throw std::runtime_error("failed: " + line);
}

} // namespace rowq::test::clusters

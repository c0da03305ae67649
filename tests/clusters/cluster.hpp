// A running cluster of tools/cluster.
#pragma once

#include "support/databases.hpp"

#include <array>
#include <memory>
#include <string>
#include <vector>

namespace rowq::test::clusters {

inline constexpr std::array nodes{1, 2, 3};

// Thread safe.
class Cluster {
public:
    // Reads the nodes' URLs from the variables that `tools/cluster start` exports.
    Cluster(std::string kind, std::string folder);

    [[nodiscard]] Server server() const;
    [[nodiscard]] bool several_writers() const;
    [[nodiscard]] int port(int node) const;

    // A URL for rowq that lists these ports of 127.0.0.1.
    [[nodiscard]] std::string url(const std::vector<int>& ports, const std::string& database) const;

    // Opens a session without timeouts. An empty name selects the cluster's first database.
    [[nodiscard]] std::unique_ptr<Session> connect(
        int node, const std::string& database = "") const;

    // Runs a command of tools/cluster, such as "kill". Throws if it fails.
    void command(const std::string& action, int node) const;

private:
    std::string kind_;
    std::string folder_;
    std::vector<std::string> urls_;
};

} // namespace rowq::test::clusters

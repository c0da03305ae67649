// --config: tables, routes to them, and subscriptions, in a TOML file.
#pragma once

#include <rowq/detail/description.hpp>

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rowq::cli {

// How rowq work serves a queue.
struct WorkOptions {
    std::string exec; // for sh -c
    std::optional<std::string> queue;
    std::size_t workers = 1;
    std::optional<std::size_t> batch;
    std::optional<int> max_attempts;
    std::string dead_letter;
    std::optional<std::chrono::milliseconds> lease;
    std::optional<std::chrono::milliseconds> timeout;
    std::optional<std::chrono::milliseconds> poll;
    bool fifo_all = false;
};

struct Config {
    struct Route {
        std::string name;
        bool is_prefix = false;
        std::string table;
        std::string queue; // empty: the name
    };
    struct Subscription {
        std::string table;
        std::optional<std::string> route; // in place of table and group
        WorkOptions options;
    };

    std::map<std::string, detail::Description> tables;
    std::vector<Route> routes;
    std::vector<Subscription> subscriptions;
};

// Throws std::runtime_error with file, line and column.
[[nodiscard]] Config read_config(const std::string& file);

} // namespace rowq::cli

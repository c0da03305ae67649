// The contents of the --config TOML file: tables, routes, subscriptions and schedules.
#pragma once

#include "post/options.hpp"

#include <rowq/custom_sql.hpp>
#include <rowq/detail/description.hpp>
#include <rowq/limit.hpp>
#include <rowq/schedule.hpp>
#include <rowq/worker_pool.hpp>

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rowq::cli {

// The options of one `rowq work` subscription.
struct WorkOptions {
    std::string exec; // for sh -c; empty if `post` has a URL
    std::optional<std::string> queue;
    std::size_t workers = 1;
    bool row_json = false;
    std::optional<std::size_t> batch;
    std::optional<int> max_attempts;
    std::string dead_letter;
    std::optional<std::chrono::milliseconds> lease;
    std::optional<std::chrono::milliseconds> timeout;
    std::optional<std::chrono::milliseconds> poll_interval;
    bool all_queues = false;
    std::optional<Ordering> order = {}; // empty: as the table is described
    std::optional<std::chrono::milliseconds> batch_wait = {};
    CustomSql sql = {};
    bool fair = false;
    std::map<std::string, int> key_weights = {};
    post::Options post = {};
    std::optional<WorkerPool> worker_pool = {}; // replaces `workers`
    PoolShare share = {};
    std::optional<std::chrono::milliseconds> keep_done = {};
    std::optional<std::chrono::milliseconds> keep_dead = {};
};

struct Config {
    struct Route {
        std::string name;
        bool is_prefix = false;
        std::string table;
        std::string queue; // if empty, `name` is the queue name
    };
    struct Subscription {
        std::string table;
        std::optional<std::string> route; // an alternative to table and queue
        WorkOptions options;
    };
    struct DeclaredLimit {
        std::string table;
        std::optional<std::string> queue; // replaces the queue of `limit`; see resolve_queue()
        Limit limit;
    };
    struct DeclaredSchedule {
        std::string table;
        std::optional<std::string> route; // an alternative to table and queue
        std::optional<std::string> queue;
        Schedule schedule; // without its queue
    };

    std::map<std::string, detail::Description> tables;
    std::map<std::string, std::size_t> worker_pools; // the number of workers, by name
    std::vector<DeclaredLimit> limits;
    std::vector<Route> routes;
    std::vector<Subscription> subscriptions;
    std::vector<DeclaredSchedule> schedules;
};

// Parses the file. Throws std::runtime_error with the file, line and column of a mistake.
[[nodiscard]] Config read_config(const std::string& file);

// Like read_config(), for text that errors refer to as `name`.
[[nodiscard]] Config parse_config(std::string_view text, const std::string& name);

} // namespace rowq::cli

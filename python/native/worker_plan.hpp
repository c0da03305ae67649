// A worker's options come from the configuration file, from its own arguments and from its tasks. This
// combines them without connecting, so that a supervisor can learn what its processes will do.
#pragma once

#include <rowq/config.hpp>

#include <set>

namespace rowq::python {

// What App.queue() and App.limit() have declared. It overrides the file.
struct AppDeclarations {
    struct Queue {
        std::string name = {};
        PoolShare share = {};
        OptionValues options = {}; // they also override the worker's
    };
    std::vector<Queue> queues = {}; // those to serve
    std::vector<Limit> limits = {};
};

struct WorkerPlan {
    // `options` override the file. Throws `invalid_config` if it asks for what Python cannot do.
    WorkerPlan(
        Config file, const std::string& table, const AppDeclarations& app,
        const OptionValues& options);

    Config config;                                   // with only this table's limits and schedules
    std::vector<Config::Subscription> subscriptions; // one for each queue, with `workers` set
    std::size_t workers = 0;                         // of the whole process
    std::set<std::string> sharing_queues;            // those without workers of their own
    std::chrono::milliseconds grace{30'000};
};

// A task's own options override its subscription's, and the file's entry for its kind overrides both.
[[nodiscard]] Config::Kind kind_of_task(
    const Config::Subscription& subscription, const std::string& name, const OptionValues& options);

} // namespace rowq::python

#include "worker_plan.hpp"

#include <algorithm>

namespace rowq::python {

namespace {

constexpr std::size_t default_workers = 8;

bool is_run_by_cli(const Config::Subscription& entry) {
    const auto has_handler = [](const Config::JobOptions& one) {
        return one.handler.exec || one.handler.post;
    };
    return has_handler(entry) || std::ranges::any_of(entry.kinds, has_handler);
}

// Where `rowq work` serves the queue too, the keys that Python lacks are meant for its commands.
Config::Subscription entry_for(
    const Config& config, const std::string& table, const std::string& queue) {
    auto entry = config.defaults;
    for (const auto& one : config.subscriptions) {
        if (one.table != table || (one.queue != queue && !one.all_queues)) continue;
        entry = one;
        if (!one.all_queues) break;
    }
    if (!is_run_by_cli(entry) && (entry.batch || entry.worker_pool || entry.row_json))
        throw Error(
            ErrorCode::invalid_config,
            entry.location +
                ": Python workers have no batch, worker_pool or row_json: remove them for the queue " +
                queue);
    entry.batch.reset();
    entry.worker_pool.reset();
    entry.queue = queue;
    return entry;
}

} // namespace

WorkerPlan::WorkerPlan(
    Config file, const std::string& table, const AppDeclarations& app, const OptionValues& options)
    : config(std::move(file)) {
    // The file's port belongs to `rowq work`, if that has anything to run.
    if (std::ranges::any_of(config.subscriptions, is_run_by_cli)) config.listen.reset();
    config.set(options);
    grace = config.grace.value_or(grace);
    const auto is_elsewhere = [&](const auto& entry) { return entry.table != table; };
    std::erase_if(config.limits, is_elsewhere);
    std::erase_if(config.schedules, is_elsewhere);
    for (const auto& limit : app.limits) {
        std::erase_if(config.limits, [&](const auto& entry) {
            return entry.limit.queue == limit.queue &&
                   entry.limit.per_partition_key == limit.per_partition_key;
        });
        config.limits.push_back({table, limit});
    }

    // The file gives each queue workers of its own. The argument, like the default, is shared.
    std::size_t shared = 0;
    for (const auto& [queue, share, own] : app.queues) {
        auto& entry = subscriptions.emplace_back(entry_for(config, table, queue));
        entry.set(options);
        entry.set(own);
        entry.share = share;
        if (own.contains("workers") || (entry.workers && !options.contains("workers"))) {
            workers += *entry.workers;
        } else {
            entry.workers = shared = entry.workers.value_or(default_workers);
            sharing_queues.insert(queue);
        }
    }
    workers += shared;
}

Config::Kind kind_of_task(
    const Config::Subscription& subscription, const std::string& name,
    const OptionValues& options) {
    auto kind = subscription.kind(name);
    static_cast<Config::JobOptions&>(kind) = static_cast<const Config::JobOptions&>(subscription);
    kind.set(options);
    kind.set(kind.own_options);
    return kind;
}

} // namespace rowq::python

#include "handlers/resident/worker_pools.hpp"

#include <rowq/internal/database.hpp>

#include <fmt/format.h>

#include <set>

namespace rowq::handlers::resident {

PoolKey pool_of(const Config::Subscription& subscription) {
    if (subscription.worker_pool) return {nullptr, subscription.worker_pool->name};
    return {&subscription, ""};
}

std::size_t pool_size_of(const Config::Subscription& subscription) {
    return subscription.worker_pool ? subscription.worker_pool->workers
                                    : subscription.workers.value_or(1);
}

std::string describe_start(
    std::string_view url, std::span<const Config::Subscription> subscriptions) {
    const auto database = "starting: database " + database_info(url).name;
    if (subscriptions.empty()) return database + "; no queues";
    std::string queues;
    std::set<PoolKey> pools;
    std::size_t workers = 0;
    for (const auto& one : subscriptions) {
        if (!queues.empty()) queues += ", ";
        queues += one.queue.empty() ? "all of " + one.table : one.queue;
        if (pools.insert(pool_of(one)).second) workers += pool_size_of(one);
    }
    return fmt::format(
        "{}; queue{} {}; {} worker{}", database, subscriptions.size() == 1 ? "" : "s", queues,
        workers, workers == 1 ? "" : "s");
}

} // namespace rowq::handlers::resident

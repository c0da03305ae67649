#include "core/engine/consume/loops/consumer_factory.hpp"

#include "core/engine/consume/loops/round_loop.hpp"
#include "core/engine/consume/loops/session_consumer.hpp"

#include <fmt/format.h>

namespace rowq::detail::consume {

std::unique_ptr<Consumer> ConsumerFactory::make(
    const SubscriptionConfig& config, claim::Queue queue) {
    auto budget = budget_for(*config.options);
    if (claim::holds_sessions(queue))
        return std::make_unique<SessionConsumer>(
            config, std::move(queue), context_, std::move(budget));
    auto& loop = loops_[queue.table.name()];
    if (!loop) loop = std::make_shared<RoundLoop>(context_, round_threads_);
    return std::make_unique<RoundConsumer>(
        config, std::move(queue), context_, std::move(budget), loop);
}

std::shared_ptr<WorkerBudget> ConsumerFactory::budget_for(const SubscriptionOptions& options) {
    const auto& described = options.worker_pool;
    if (!described) return std::make_shared<WorkerBudget>(options.workers);
    auto& pool = pools_[described->name];
    if (!pool) pool = std::make_shared<WorkerBudget>(described->workers);
    if (pool->size() != described->workers)
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "worker pool {} has {} workers here, but {} in another subscription: pass the "
                "same WorkerPool to both",
                described->name, described->workers, pool->size()));
    return pool;
}

} // namespace rowq::detail::consume

// Gives each subscription of a broker the kind of consumer that its claim strategy needs.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"

#include <map>
#include <memory>
#include <string>

namespace rowq::detail::consume {

class RoundLoop;

// Consumers from one factory share their worker pools by name, and their round loops by table. They may outlive it.
// Not thread safe.
class ConsumerFactory {
public:
    // `round_threads` must outlive the consumers.
    ConsumerFactory(BrokerContext context, ThreadPool& round_threads)
        : context_(std::move(context)), round_threads_(round_threads) {}

    // `config` must outlive the consumer. `queue` has passed the startup checks. Throws Error `invalid_config` if
    // the name of its pool is known with another size.
    [[nodiscard]] std::unique_ptr<Consumer> make(
        const SubscriptionConfig& config, claim::Queue queue);

private:
    [[nodiscard]] std::shared_ptr<WorkerBudget> budget_for(const SubscriptionOptions& options);

    const BrokerContext context_;
    ThreadPool& round_threads_;
    std::map<std::string, std::shared_ptr<WorkerBudget>> pools_;
    std::map<std::string, std::shared_ptr<RoundLoop>> loops_;
};

} // namespace rowq::detail::consume

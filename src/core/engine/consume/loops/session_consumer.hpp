// The consumer for row locks and advisory locks on a server.
//
// Such a lock belongs to the session that took it, so the job must be settled on that connection. Each busy worker
// therefore has a connection, and loops: claim, run, settle.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"
#include "core/engine/consume/schedule/session_rules.hpp"

namespace rowq::detail::consume {

// A worker that finds nothing gives its connection back.
class SessionConsumer final : public Consumer {
public:
    SessionConsumer(
        const SubscriptionConfig& config, claim::Queue queue, BrokerContext context,
        std::shared_ptr<WorkerBudget> budget)
        : Consumer(config, std::move(queue), std::move(context), std::move(budget)) {}
    ~SessionConsumer() override { join(); }

private:
    void work(Worker& worker) override;
    void claim(Worker& worker);
    void settle(Worker& worker, Run run);
    void settle_and_claim(Worker& worker, Run run);

    [[nodiscard]] Time next_work(Time now) const noexcept override;
    [[nodiscard]] bool can_claim_with_settlement(const Run& run) const;

    void start_claiming() override { workers_.start_worker(); }

    const SessionRules rules_{intake_};
};

} // namespace rowq::detail::consume

// The consumer for leases, and for SQLite's file locks.
//
// Any connection can settle such a job. So the workers only run handlers, and the table's RoundLoop claims for them
// and commits their plain acks.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"
#include "core/engine/consume/schedule/round_rules.hpp"

#include <memory>
#include <vector>

namespace rowq::detail::consume {

class RoundLoop;

class RoundConsumer final : public Consumer {
public:
    RoundConsumer(
        const SubscriptionConfig& config, claim::Queue queue, BrokerContext context,
        std::shared_ptr<WorkerBudget> budget, std::shared_ptr<RoundLoop> loop);
    ~RoundConsumer() override { join(); }

    // The rest is for the RoundLoop. It needs the lock, except for claimer().

    // When it needs a round for its claim, and for anything. Call refresh() first, because time has passed.
    void refresh(Time now) noexcept;
    [[nodiscard]] Time claim_due(Time now) const noexcept;
    [[nodiscard]] Time round_due(Time now) const noexcept;

    [[nodiscard]] std::size_t claim_size(Time now) const noexcept;
    [[nodiscard]] bool can_share_claim() const;

    // Follow start_claim() with post_demand(), and finish_claim() with dispatch() and unlock_and_release().
    [[nodiscard]] Claim start_claim(std::size_t tasks, Time now);
    [[nodiscard]] std::unique_ptr<claim::SharedClaim> share(const Claim& claim);
    void finish_claim(const Claim& claim, Claimer::Reply reply, Time now);
    using Consumer::dispatch, Consumer::post_demand, Consumer::unlock_and_release;

    void take_acks(std::vector<claim::Settler::Acks>& acks);
    [[nodiscard]] Claimer& claimer() noexcept { return claimer_; }

private:
    void work(Worker& worker) override;
    [[nodiscard]] FinishedJobs keep_ack(claim::FinishedJob ack);
    FinishedJobs on_plain_ack(claim::FinishedJob ack) override;

    [[nodiscard]] Time next_work(Time) const noexcept override { return next_start(); }
    [[nodiscard]] std::size_t prefetch() const noexcept override { return rules_.prefetch(); }
    [[nodiscard]] bool claims_without_asking() const override;
    void start_claiming() override;
    void on_change(Time now) noexcept override;
    void stop_claiming(Lock& lock) override;

    claim::DetachedClaims& strategy_ = static_cast<claim::DetachedClaims&>(*claims_);
    const RoundRules rules_{intake_, strategy_.max_prefetch(), strategy_.shares_transactions()};
    const std::shared_ptr<RoundLoop> loop_;
    std::vector<claim::FinishedJob> acks_; // plain ones, which wait for a round
    Time acks_since_;
    Time claim_began_;
    bool claims_alone_ = false;
};

} // namespace rowq::detail::consume

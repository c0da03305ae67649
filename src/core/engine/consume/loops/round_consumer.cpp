#include "core/engine/consume/loops/round_consumer.hpp"

#include "core/engine/consume/loops/round_loop.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

RoundConsumer::RoundConsumer(
    const SubscriptionConfig& config, claim::Queue queue, BrokerContext context,
    std::shared_ptr<WorkerBudget> budget, std::shared_ptr<RoundLoop> loop)
    : Consumer(config, std::move(queue), std::move(context), std::move(budget)),
      loop_(std::move(loop)) {}

// A plain ack may wait for the next round. Any other outcome goes to the Settler at once, or commits here with
// the handler's writes.
void RoundConsumer::work(Worker& worker) {
    while (wait_for_work(worker)) {
        Run run = run_task(worker);
        if (run.is_plain_ack) run.finished = keep_ack(std::move(run.finished[0]));
        if (!run.finished.empty())
            unlocked(worker, [&] { completer_.commit(std::move(run.finished)); });
        intake_.task_finished(run.task, run.handler_time);
    }
}

// Returns all its acks if they should wait no longer. They then need no hand-over to the loop's thread.
FinishedJobs RoundConsumer::keep_ack(claim::FinishedJob ack) {
    const Time now = queue_.timeline.now();
    if (acks_.empty()) acks_since_ = now;
    acks_.push_back(std::move(ack));
    if (rules_.acks_due(acks_.size(), acks_since_, now) > now) return {};
    return std::exchange(acks_, {});
}

FinishedJobs RoundConsumer::on_plain_ack(claim::FinishedJob ack) {
    const std::lock_guard lock(mutex_);
    auto due = keep_ack(std::move(ack));
    on_change(queue_.timeline.now());
    return due;
}

void RoundConsumer::take_acks(std::vector<claim::Settler::Acks>& acks) {
    if (!acks_.empty()) acks.push_back({strategy_.outcomes(), std::exchange(acks_, {})});
}

void RoundConsumer::refresh(Time now) noexcept {
    if (intake_.next_claim() <= now) post_demand(now);
}

RoundConsumer::Time RoundConsumer::claim_due(Time now) const noexcept {
    return rules_.claim_due(now);
}

RoundConsumer::Time RoundConsumer::round_due(Time now) const noexcept {
    return std::min(claim_due(now), rules_.acks_due(acks_.size(), acks_since_, now));
}

std::size_t RoundConsumer::claim_size(Time now) const noexcept { return rules_.claim_size(now); }

bool RoundConsumer::can_share_claim() const {
    return !claims_alone_ && strategy_.can_share_next_claim() && claimer_.can_share_round_trip();
}

// In a shared transaction, a claim costs little more than the question. But a pool must know which of its queues
// have jobs before it can divide its workers.
bool RoundConsumer::claims_without_asking() const {
    return intake_.pacer.is_paced(queue_.timeline.now()) && !budget_->is_shared() &&
           can_share_claim();
}

Claim RoundConsumer::start_claim(std::size_t tasks, Time now) {
    claim_began_ = now;
    return prepared(intake_.begin_claim(tasks, rules_.prefetch(), now), now);
}

std::unique_ptr<claim::SharedClaim> RoundConsumer::share(const Claim& claim) {
    return strategy_.share_claim(claimer_.request_of(claim));
}

// After a claim that has failed or was slow, the next goes alone. So only the queue at fault stays affected.
void RoundConsumer::finish_claim(const Claim& claim, Claimer::Reply reply, Time now) {
    claims_alone_ =
        std::holds_alternative<ClaimFailure>(reply) || now - claim_began_ > tuning::max_ack_wait;
    end_claim(claim, std::move(reply), now);
}

void RoundConsumer::start_claiming() { loop_->add(*this); }

void RoundConsumer::on_change(Time now) noexcept { loop_->wake_by(round_due(now), now); }

void RoundConsumer::stop_claiming(Lock& lock) { loop_->join(lock); }

} // namespace rowq::detail::consume

#include "core/engine/consume/loops/session_consumer.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

void SessionConsumer::work(Worker& worker) {
    while (wait_for_work(worker)) {
        if (next_start() > queue_.timeline.now()) {
            claim(worker);
            continue;
        }
        Run run = run_task(worker);
        if (can_claim_with_settlement(run))
            settle_and_claim(worker, std::move(run));
        else
            settle(worker, std::move(run));
    }
}

// Takes a connection, and locks one job or one batch on it.
void SessionConsumer::claim(Worker& worker) {
    const Time now = queue_.timeline.now();
    const std::size_t tasks = std::min<std::size_t>(intake_.claimable(0), 1);
    const Claim claim = prepared(intake_.begin_claim(tasks, 0, now), now);
    auto reply = unlocked(worker, [&] { return claimer_.send(claim); });
    end_claim(claim, std::move(reply), queue_.timeline.now());
}

// Commits the outcome on the job's connection, which ends the lock, and gives the connection back.
void SessionConsumer::settle(Worker& worker, Run run) {
    if (!run.finished.empty())
        unlocked(worker, [&] { completer_.commit(std::move(run.finished)); });
    intake_.task_finished(run.task, run.handler_time);
}

// Does both in one round trip, and keeps the connection.
void SessionConsumer::settle_and_claim(Worker& worker, Run run) {
    const Claim claim = prepared(intake_.begin_claim_with_settlement(), queue_.timeline.now());
    auto reply =
        unlocked(worker, [&] { return claimer_.send_after(std::move(run.finished[0]), claim); });
    intake_.task_finished(run.task, run.handler_time);
    end_claim(claim, std::move(reply), queue_.timeline.now());
}

bool SessionConsumer::can_claim_with_settlement(const Run& run) const {
    return !run.finished.empty() && job_of(run.finished[0]).decision().outcome &&
           rules_.claims_with_settlement(queue_.timeline.now()) && claimer_.can_share_round_trip();
}

SessionConsumer::Time SessionConsumer::next_work(Time now) const noexcept {
    if (claimer_.waits_for_batches() && intake_.claims() > 0) return next_start();
    return std::min(next_start(), rules_.claim_due(now));
}

} // namespace rowq::detail::consume

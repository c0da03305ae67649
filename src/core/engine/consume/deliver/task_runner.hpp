// Takes started jobs through their steps: the checks before the handler, the handler, and the policy for
// its outcome.
#pragma once

#include "core/engine/consume/deliver/completer.hpp"
#include "core/engine/consume/deliver/executor.hpp"
#include "core/engine/consume/deliver/job_supervisor.hpp"

namespace rowq::detail::consume {

// Whatever fails on the way, each job ends up with the Completer or with a handler that has kept it.
// Thread safe. Never call it with the consumer's lock.
class TaskRunner {
public:
    // All arguments must outlive this object.
    TaskRunner(
        const SubscriptionConfig& config, const claim::Queue& queue, JobSupervisor& supervisor,
        OutcomePolicy& policy, Completer& completer, Reporter& reporter)
        : executor_(config.handler, config.policies, queue, reporter),
          supervisor_(supervisor),
          policy_(policy),
          completer_(completer),
          reporter_(reporter) {}

    struct Result {
        std::optional<std::chrono::nanoseconds> handler_time; // empty if no handler was called
        FinishedJobs finished;                                // the caller must settle them
        bool is_plain_ack = false;                            // that is all there is in `finished`
    };
    // Runs one job or batch on a worker.
    [[nodiscard]] Result run(const JobList& jobs);
    // Passes jobs to a receiver, without waiting for the database. Returns how many it has kept.
    [[nodiscard]] std::size_t hand_over(const JobList& jobs);

private:
    Executor executor_;
    JobSupervisor& supervisor_;
    OutcomePolicy& policy_;
    Completer& completer_;
    Reporter& reporter_;
};

} // namespace rowq::detail::consume

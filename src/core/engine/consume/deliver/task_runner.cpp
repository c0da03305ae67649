#include "core/engine/consume/deliver/task_runner.hpp"

#include <exception>

namespace rowq::detail::consume {

TaskRunner::Result TaskRunner::run(const JobList& jobs) {
    Result result;
    try {
        SmallVector<Execution, 1> executions;
        for (const auto& job : jobs) {
            const bool is_behind = job->follows() && executions.back().decision;
            executions.push_back(
                {.job = &as_job(job),
                 .decision = is_behind ? Decision{} : policy_.before_run(as_job(job))});
        }
        result.handler_time = executor_.run(executions);
        policy_.after_run(executions);
        completer_.finish(executions, result.finished);
        result.is_plain_ack =
            result.finished.size() == 1 && completer_.is_plain_ack(result.finished[0]);
    } catch (...) { // out of memory, or the application's clock threw
        reporter_.report_error(
            reporter_.to_error(std::current_exception(), "delivery", jobs.front()->id()));
        for (const auto& job : jobs) completer_.drop(as_job(job));
    }
    return result;
}

std::size_t TaskRunner::hand_over(const JobList& jobs) {
    std::size_t kept = 0;
    for (const auto& scheduled : jobs) {
        Job& job = as_job(scheduled);
        Execution execution{
            .job = &job, .decision = Decision{.reason = Decision::Reason::no_resources}};
        try {
            if (!supervisor_.must_read(job)) execution.decision = policy_.before_run(job);
            static_cast<void>(executor_.run({&execution, 1}));
            policy_.after_run({&execution, 1});
            if (execution.decision)
                completer_.complete_later(job, *execution.decision);
            else
                ++kept;
        } catch (...) { // out of memory, or shutdown has released the job
            completer_.drop(job);
        }
    }
    return kept;
}

} // namespace rowq::detail::consume

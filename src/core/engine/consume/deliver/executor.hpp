// Calls a subscription's handler.
#pragma once

#include "core/engine/consume/deliver/job.hpp"
#include "core/engine/consume/deliver/job_policy.hpp"
#include "core/engine/consume/deliver/reporter.hpp"

#include <rowq/delivery.hpp>
#include <rowq/detail/handler.hpp>
#include <rowq/middleware.hpp>

#include <chrono>
#include <exception>
#include <optional>
#include <span>

namespace rowq::detail::consume {

// One job on its way through the handler.
struct Execution {
    Job* job = nullptr;
    // Set beforehand if the job must not run; otherwise what the handler returned, if anything.
    std::optional<Decision> decision = {};
    std::exception_ptr error = {}; // thrown by the handler or the codec
    bool error_is_shared = false;  // the error belongs to the whole batch, not to this job
    // Empty if the handler has settled or kept it. Destroying it unsettled releases the job.
    Delivery delivery = {};
};

// Runs the middleware and the handler on one job or one batch and records each outcome or exception. Thread safe.
class Executor {
public:
    Executor(
        const Handler& handler, const JobPolicies& policies, const claim::Queue& queue,
        const Reporter& reporter)
        : handler_(handler), policies_(policies), queue_(queue), reporter_(reporter) {}

    // Calls the handler once with the jobs that have no decision yet. Returns how long it took, or
    // nothing if there was no such job.
    std::optional<std::chrono::nanoseconds> run(std::span<Execution> executions) const;

private:
    // What the middleware decided, if it returned normally.
    struct MiddlewareResult {
        std::vector<Invocation::Job> jobs;
        std::exception_ptr absorbed; // the handler's exception, if it threw one
    };

    [[nodiscard]] MiddlewareResult call_middleware(
        const JobPolicy& policy, std::span<Execution* const> executions) const;
    void call_handler(const JobPolicy& policy, std::span<Execution* const> executions) const;
    void call_batch(std::span<Execution* const> executions) const;

    db::OwningProcess process_;
    const Handler& handler_;
    const JobPolicies& policies_;
    const claim::Queue& queue_;
    const Reporter& reporter_;
};

} // namespace rowq::detail::consume

#include "core/engine/consume/deliver/executor.hpp"

#include "core/storage/db/tx_scope.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <stdexcept>
#include <utility>
#include <vector>

namespace rowq::detail::consume {

namespace {

void handle_through(
    std::span<const std::shared_ptr<Middleware>> remaining, Invocation& call,
    const Middleware::Next& last) {
    if (remaining.empty()) return last();
    bool called = false;
    remaining.front()->handle(call, [&] {
        if (std::exchange(called, true))
            throw Error(
                ErrorCode::invalid_config,
                "middleware called next twice: to run a job again, set its outcome to retry()");
        handle_through(remaining.subspan(1), call, last);
    });
}

void apply_middleware_outcome(
    Execution& execution, std::optional<Outcome> outcome, const std::exception_ptr& absorbed) {
    if (!execution.delivery || execution.error) return; // owned by the handler, or undecodable
    // drop() has the effect of ack() on the job, but rolls back the failed handler's writes.
    if (outcome == ack() && absorbed && execution.job->has_transaction()) outcome = drop();
    if (outcome)
        execution.decision = Decision{outcome};
    else
        execution.error =
            absorbed ? absorbed
                     : std::make_exception_ptr(std::logic_error(
                           "middleware left the job without an outcome: call next(), or set one"));
}

} // namespace

std::optional<std::chrono::nanoseconds> Executor::run(std::span<Execution> executions) const {
    SmallVector<Execution*, 1> runnable;
    for (auto& execution : executions) {
        if (execution.decision) continue;
        Job& job = *execution.job;
        runnable.push_back(&execution);
        execution.delivery = Access::make<Delivery>(job.shared_from_this());
        job.begin_call(queue_.clock);
        reporter_.report(
            {.type = BrokerEvent::Type::started, .delivery = &execution.delivery}, &job);
    }
    if (runnable.empty()) return std::nullopt;

    const auto start = queue_.timeline.now();
    std::exception_ptr error;
    std::optional<MiddlewareResult> wrapped;
    try {
        const auto& policy = policies_.of(runnable.front()->job->content);
        if (policy.middleware.empty())
            call_handler(policy, runnable);
        else
            wrapped = call_middleware(policy, runnable);
    } catch (...) {
        error = std::current_exception();
    }
    // A child forked by the handler would otherwise settle the parent's job and go on claiming.
    if (!process_.is_current()) {
        std::fputs("rowq: a forked child returned from a handler; end it with _exit()\n", stderr);
        std::_Exit(EXIT_FAILURE);
    }
    for (auto* execution : runnable) {
        if (error && !execution->error) {
            execution->error = error;
            execution->error_is_shared = bool(handler_.call_batch);
        }
        if (execution->job->end_call())
            execution->delivery = Access::make<Delivery>(execution->job->shared_from_this());
    }
    for (std::size_t i = 0; wrapped && i < runnable.size(); ++i)
        apply_middleware_outcome(*runnable[i], wrapped->jobs[i].outcome, wrapped->absorbed);
    return queue_.timeline.now() - start;
}

Executor::MiddlewareResult Executor::call_middleware(
    const JobPolicy& policy, std::span<Execution* const> executions) const {
    Invocation call{queue_.table.name(), queue_.subscription()};
    for (const auto* execution : executions) {
        const auto& job = execution->job->content;
        call.jobs.push_back({job.id, job.attempt, job.queue, job.headers, {}, job.kind});
    }
    const auto check_jobs = [&] {
        if (call.jobs.size() == executions.size()) return;
        throw Error(ErrorCode::invalid_config, "middleware must not add or remove jobs");
    };
    std::exception_ptr absorbed;
    handle_through(policy.middleware, call, [&] {
        try {
            call_handler(policy, executions);
        } catch (...) {
            absorbed = std::current_exception();
            throw;
        }
        check_jobs();
        for (std::size_t i = 0; i < executions.size(); ++i) {
            if (const auto& decision = executions[i]->decision)
                call.jobs[i].outcome = decision->outcome;
        }
    });
    check_jobs();
    return {std::move(call.jobs), absorbed};
}

void Executor::call_handler(const JobPolicy& policy, std::span<Execution* const> executions) const {
    std::optional<db::TxScope> scope;
    if (handler_.writes)
        scope.emplace(queue_.database, [&executions] {
            return std::ranges::any_of(executions, [](auto* one) { return one->job->wrote(); });
        });
    if (handler_.call_batch) return call_batch(executions);
    Execution& execution = *executions.front();
    if (const auto outcome = policy.call(execution.delivery))
        execution.decision = Decision{outcome};
}

// Calls the batch handler. If it throws, the Delivery objects are destroyed; run() recreates them.
void Executor::call_batch(std::span<Execution* const> executions) const {
    std::vector<Delivery> deliveries;
    deliveries.reserve(executions.size());
    for (auto* execution : executions) deliveries.push_back(std::move(execution->delivery));

    auto undecodable = executions.begin();
    const auto on_decode_error = [&](Delivery delivery, const Undecodable& error) {
        while ((*undecodable)->job != &Access::state(delivery)) ++undecodable;
        (*undecodable)->delivery = std::move(delivery);
        (*undecodable)->error = std::make_exception_ptr(error);
        // The handler must not see the later jobs of that job's FIFO group.
        for (auto i = static_cast<std::size_t>(undecodable - executions.begin()) + 1;
             i < executions.size() && executions[i]->job->follows(); ++i) {
            executions[i]->delivery = std::move(deliveries[i]);
            executions[i]->error = (*undecodable)->error;
        }
    };
    const auto open_transaction = [&] {
        std::vector<Job*> decoded;
        for (const auto* execution : executions) {
            if (!execution->error) decoded.push_back(execution->job);
        }
        return decoded.front()->open_transaction_with(std::span(decoded).subspan(1));
    };
    const auto outcomes = handler_.call_batch(deliveries, on_decode_error, open_transaction);
    std::size_t next = 0;
    for (auto* execution : executions) {
        if (execution->error) continue;
        execution->delivery = std::move(deliveries[next]);
        execution->decision = Decision{outcomes[next++]};
    }
}

} // namespace rowq::detail::consume

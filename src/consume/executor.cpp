#include "consume/executor.hpp"

#include <cstdio>
#include <cstdlib>
#include <utility>
#include <vector>

namespace rowq::detail::consume {

std::optional<std::chrono::nanoseconds> Executor::run(std::span<Execution> executions) const {
    SmallVector<Execution*, 1> runnable;
    for (auto& execution : executions) {
        if (execution.decision) continue;
        Job& job = *execution.job;
        runnable.push_back(&execution);
        execution.delivery = Access::make<Delivery>(job.shared_from_this());
        reporter_.report({.kind = Event::Kind::started, .delivery = &execution.delivery}, &job);
        job.begin_call();
    }
    if (runnable.empty()) return std::nullopt;

    const auto start = std::chrono::steady_clock::now();
    std::exception_ptr error;
    try {
        if (handler_.call_batch)
            call_batch(runnable);
        else
            call_single(*runnable.front());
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
    return std::chrono::steady_clock::now() - start;
}

void Executor::call_single(Execution& execution) const {
    if (const auto outcome = handler_.call(execution.delivery))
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

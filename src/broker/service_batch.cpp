// Batches: what one claim has brought goes through one call of the handler, and each row to its own outcome.
#include "broker/service.hpp"

#include <algorithm>
#include <exception>
#include <iterator>
#include <memory>
#include <utility>

namespace rowq::detail::broker {

// Makes one batch of what a claim has added to ready_. Takes out what is to go back.
Service::Jobs Service::gather_from(std::size_t first) {
    if (ready_.size() == first) return {};
    const auto lead = ready_.begin() + static_cast<std::ptrdiff_t>(first);
    const auto end =
        runs_alone(**lead) ? lead + 1 : std::find_if(lead + 1, ready_.end(), [&](const auto& job) {
            return runs_alone(*job);
        });
    Jobs rest(std::make_move_iterator(end), std::make_move_iterator(ready_.end()));
    (*lead)->others.assign(std::make_move_iterator(lead + 1), std::make_move_iterator(end));
    next_batch_ = rest.empty() ? std::min(queue_->batch, next_batch_) * 2 : 1;
    ready_.resize(first + 1);
    return rest;
}

void Service::run_batch(const std::shared_ptr<Job>& lead) {
    Jobs jobs = std::exchange(lead->others, {});
    jobs.insert(jobs.begin(), lead);
    try {
        run_together(jobs);
    } catch (...) {
        for (const auto& job : jobs) give_up(*job); // out of memory before or after the handler
    }
}

void Service::run_together(const Jobs& jobs) {
    Decided decided;
    std::vector<Delivery> deliveries,
        unreadable; // until all are settled: dropped before, they would give their rows back
    for (const auto& job : jobs) {
        std::optional<Outcome> outcome;
        if (is_to_run(job, outcome)) {
            tell({.kind = Event::Kind::started, .content = &job->content}, job.get());
            job->begin_call();
            deliveries.emplace_back(job);
        } else if (outcome) {
            decided.emplace_back(job, *outcome);
        }
    }
    if (!deliveries.empty()) {
        const CallsHandler here(*this);
        call_batch(deliveries, unreadable, decided);
    }
    for (const auto& job : jobs) job->end_call();
    settle_batch(decided);
}

void Service::call_batch(
    std::vector<Delivery>& deliveries, std::vector<Delivery>& unreadable, Decided& decided) {
    const auto job_of = [](const Delivery& delivery) {
        return static_cast<Job&>(delivery.state()).shared_from_this();
    };
    // A handler that listens to the stop token of one job does so for the whole batch.
    const auto spread_interruption = [&] {
        if (!stop_.stop_requested()) return;
        const auto stopped = [&](const Delivery& one) { return one && interrupted(*job_of(one)); };
        if (std::ranges::none_of(deliveries, stopped)) return;
        for (const auto& delivery : deliveries) {
            if (delivery) static_cast<void>(delivery.stop_token());
        }
    };
    const auto failed = [&](const std::exception& error) {
        spread_interruption();
        for (const auto& delivery : deliveries) {
            if (!delivery) continue; // told as unreadable
            const auto job = job_of(delivery);
            const auto* known = dynamic_cast<const Error*>(&error);
            if (known != nullptr && is_failover(*job, *known)) {
                keep_for_new_primary(*job, std::nullopt);
                put_back(*job, error);
            } else if (const auto outcome = after_throw(error, delivery, *job)) {
                decided.emplace_back(job, *outcome);
            }
        }
    };
    try {
        const auto outcomes =
            setup_.handler.call_batch(deliveries, [&](Delivery delivery, const Undecodable& error) {
                const auto job = job_of(delivery);
                unreadable.push_back(std::move(delivery));
                decided.emplace_back(job, undecodable(error, *job));
            });
        spread_interruption();
        for (std::size_t i = 0; i < outcomes.size(); ++i)
            decided.emplace_back(job_of(deliveries[i]), outcomes[i]);
    } catch (const NotBegun& error) {
        for (const auto& delivery : deliveries) {
            if (delivery) put_back(*job_of(delivery), error);
        }
    } catch (const std::exception& error) {
        failed(error);
    } catch (...) {
        failed(std::runtime_error("the handler threw something that is no std::exception"));
    }
}

void Service::settle_batch(const Decided& decided) {
    std::vector<claim::Finished> batch;
    Jobs jobs;
    for (const auto& [job, outcome] : decided) {
        job->forget_payload();
        try {
            if (auto finished = finish(job, outcome)) {
                batch.push_back(std::move(*finished));
                jobs.push_back(job);
            }
        } catch (const Error&) {
            continue; // told; the row comes back by itself
        }
    }
    if (batch.empty()) return;
    try {
        claims_->settle_batch(std::move(batch), jobs.front()->hurries);
    } catch (...) {
        for (const auto& job : jobs) job->settled(std::current_exception());
    }
    for (const auto& job : jobs) wait_for_commit(*job);
}

} // namespace rowq::detail::broker

// What follows when a handler throws or its row does not decode.
#include "broker/policy.hpp"
#include "broker/service.hpp"
#include "table/one_line.hpp"

#include <exception>
#include <memory>
#include <utility>

namespace rowq::detail::broker {

namespace {

// A handler may say anything at any length; observers get what fits a log line.
std::string said(const std::exception& error) {
    constexpr std::size_t longest = 2'000;
    return on_one_line(shortened(error.what(), longest));
}

} // namespace

Outcome Service::undecodable(const Undecodable& error, const Job& job) {
    std::unique_lock lock(mutex_);
    const auto outcome = after_exception(
        after_undecodable(setup_.table, *setup_.options, job.attempt(), share()), job);
    lock.unlock();
    tell({.kind = Event::Kind::undecodable, .outcome = outcome, .text = said(error)}, &job);
    return outcome;
}

// The next row would fare no better, so the next claim waits as after a refused settlement.
void Service::put_back(Job& job, const std::exception& why, std::chrono::milliseconds pause) {
    {
        const std::lock_guard lock(mutex_);
        pacer_->refused(ClaimPacer::Time::clock::now(), share(), pause);
        refusing_ = true;
    }
    tell({.kind = Event::Kind::warning, .text = said(why) + "; the row goes back unspent"}, &job);
    if (const auto held = job.take(); held && give_back(*held, true))
        tell({.kind = Event::Kind::given_back}, &job);
    wake(job.group());
}

// Empty: the handler has settled the delivery or passed it on.
std::optional<Outcome> Service::after_throw(
    const std::exception& error, const Delivery& delivery, const Job& job) {
    std::optional<Outcome> outcome;
    if (interrupted(job) && (delivery || job.dropped_by_throw())) {
        outcome = retry();
    } else if (delivery) {
        outcome = after_exception(failure_outcome(error, delivery, job), job);
    } else if (job.dropped_by_throw()) {
        const Delivery dropped(std::make_unique<DroppedDelivery>(job));
        outcome = after_exception(failure_outcome(error, dropped, job), job);
    }
    tell({.kind = Event::Kind::failed, .outcome = outcome, .text = said(error)}, &job);
    return outcome;
}

Outcome Service::failure_outcome(
    const std::exception& error, const Delivery& delivery, const Job& job) {
    const auto by_default = [&] {
        const std::lock_guard lock(mutex_);
        return after_failure(setup_.table, *setup_.options, job.attempt(), share());
    };
    if (!setup_.options->on_failure) return by_default();
    try {
        return setup_.options->on_failure(error, delivery);
    } catch (const std::exception& second) {
        tell({.kind = Event::Kind::warning, .text = said(second)}, &job);
    } catch (...) {
        tell({.kind = Event::Kind::warning, .text = "the failure policy threw"}, &job);
    }
    return by_default();
}

// An ack would commit what the handler wrote before it threw; a drop undoes that, and does the same to the row.
Outcome Service::after_exception(Outcome outcome, const Job& job) {
    return settleable(job.writes() && outcome == ack() ? drop() : outcome, job);
}

// For a handler that has kept its delivery.
void Service::fail(const std::shared_ptr<Job>& job, const std::exception& error) noexcept try {
    const auto* undecoded = dynamic_cast<const Undecodable*>(&error);
    const Delivery dropped(std::make_unique<DroppedDelivery>(*job));
    const auto outcome =
        undecoded != nullptr ? undecodable(*undecoded, *job) : *after_throw(error, dropped, *job);
    settle(job, outcome, false);
} catch (...) {
    give_up(*job); // out of memory, or the row was released
}

} // namespace rowq::detail::broker

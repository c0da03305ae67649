// What follows when a handler throws or its row does not decode.
#include "broker/policy.hpp"
#include "broker/service.hpp"
#include "table/one_line.hpp"

#include <algorithm>
#include <exception>
#include <limits>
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

Outcome Service::undecodable(const Undecodable& error, Job& job) {
    using namespace std::chrono_literals;
    std::unique_lock lock(mutex_);
    auto outcome = after_undecodable(setup_.table, *setup_.options, job.attempt(), share());
    if (outcome) {
        outcome = after_exception(*outcome, job);
    } else {
        const auto length =
            std::clamp<std::chrono::milliseconds>(setup_.options->longest_backoff, 1s, 24h);
        redeliveries_.skip(job.id(), ClaimPacer::Time::clock::now() + length);
        tracks_redeliveries_ = true;
        job.skipped = true;
    }
    lock.unlock();
    tell({.kind = Event::Kind::undecodable, .outcome = outcome, .text = said(error)}, &job);
    return outcome.value_or(retry());
}

// Records what a settlement means for the job's next delivery. failure: null if it was committed.
void Service::track_settlement(const Job& job, const Error* failure) {
    using Kind = Outcome::Kind;
    if (!job.outcome) return;
    if (failure != nullptr) {
        // The claim has counted a lost lease's attempt, and the id may be another job's by now.
        const bool counted = failure->code() == ErrorCode::lease_lost && !job.attempt_was_raised;
        if (!counted && !is_failover(job, *failure))
            track_attempt(job, job.writes() && failure->refusal() == Refusal::conflict);
        return track_return(job);
    }
    const Kind kind = job.outcome->kind();
    const bool custom = !queue_->statements.own[static_cast<std::size_t>(kind)].empty();
    if (kind == Kind::retry || kind == Kind::retry_after) {
        if (custom || job.attempt_was_raised) track_attempt(job);
        if (keeps_place(job) || job.outcome->delay() < RedeliveryTracker::first_delay || custom)
            track_return(job);
    } else if (kind == Kind::dead_letter || custom) {
        // Custom SQL may leave the job due, and another subscription may move a dead letter back.
        track_return(job);
        const std::lock_guard lock(mutex_);
        redeliveries_.set_min_attempt(job.id(), 0, ClaimPacer::Time::clock::now());
    } else if (tracks_redeliveries_) {
        const std::lock_guard lock(mutex_);
        redeliveries_.forget(job.id());
    }
}

void Service::track_return(const Job& job) {
    std::unique_lock lock(mutex_);
    tracks_redeliveries_ = true;
    if (!redeliveries_.record_return(job.id(), job.partition_key(), ClaimPacer::Time::clock::now()))
        return;
    lock.unlock();
    const std::string text =
        "job " + rowq::to_string(job.id()) +
        " keeps being redelivered, so it is now delayed by up to 1 s each time; check its"
        " handler, its dead letter and any custom SQL";
    tell({.kind = Event::Kind::warning, .text = text}, &job);
}

// Counts a run towards max_attempts although the job's row may not show it.
void Service::track_attempt(const Job& job, bool conflict) {
    if (!job.ran || !setup_.options->max_attempts) return;
    const std::lock_guard lock(mutex_);
    const auto now = ClaimPacer::Time::clock::now();
    tracks_redeliveries_ = true;
    if (conflict && !redeliveries_.record_conflict(job.id(), now)) return;
    const int attempt = std::min(job.attempt(), std::numeric_limits<int>::max() - 1);
    redeliveries_.set_min_attempt(job.id(), attempt + 1, now);
}

// Sets the jobs that the next claim leaves out. The caller holds the lock.
void Service::update_exclusions(ClaimPacer::Time now) {
    if (!tracks_redeliveries_) return;
    const bool some_expire = redeliveries_.next_expiry() <= now;
    if (redeliveries_.advance(now)) {
        const auto [all, skipped] = redeliveries_.exclusions();
        const auto& dialect = queue_->dialect;
        query::ExcludedIds lists{dialect.list_of(all), dialect.list_of(skipped), all};
        queue_->exclusions->set(
            all.empty() ? nullptr : std::make_shared<query::ExcludedIds>(std::move(lists)));
    }
    if (some_expire) claims_->wake("");
    tracks_redeliveries_ = !redeliveries_.empty();
}

// The job's attempt, including runs that its row does not show. Empty: the job is delayed or skipped,
// and was taken by a claim that began earlier.
std::optional<int> Service::tracked_attempt(const Job& job) const {
    if (!tracks_redeliveries_) return job.attempt();
    const std::lock_guard lock(mutex_);
    if (redeliveries_.excludes(job.id())) return std::nullopt;
    return std::max(job.attempt(), redeliveries_.min_attempt(job.id()));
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

// A handler may also throw a read-only error that comes from another database.
bool Service::is_failover(const Job& job, const Error& error) const {
    const auto* pool = around_.database.pool();
    return error.refusal() == Refusal::read_only && pool != nullptr &&
           pool->last_read_only() >= job.waits_since;
}

void Service::keep_for_new_primary(const Job& job, std::optional<Outcome> outcome) {
    pending_outcomes_.add(job.id(), {job.fingerprint, job.attempt(), outcome});
    track_attempt(job, true); // like conflicts, only a limited number of repeats are free
    const std::lock_guard lock(mutex_);
    pacer_->shorten_backoff();
}

// Restores the attempt number of a job that a failover interrupted. Returns its pending outcome.
std::optional<Outcome> Service::resume_after_failover(Job& job) {
    if (pending_outcomes_.empty()) return std::nullopt;
    // Jobs that have not come back by then were taken by other brokers.
    std::chrono::milliseconds retention = std::chrono::seconds(30);
    if (setup_.table.form() == Form::lease) retention += queue_->lease;
    if (around_.database.pool()->last_read_only() + retention < ClaimPacer::Time::clock::now())
        pending_outcomes_.clear();
    const auto pending = pending_outcomes_.take(job.id(), job.fingerprint);
    if (!pending) return std::nullopt;
    // An application that chooses its own ids may have pushed an identical job since.
    const bool may_be_new = !setup_.table.find(Role::id)->generated && job.attempt() <= 1;
    if (may_be_new || job.attempt() < pending->attempt) return std::nullopt;
    job.content.attempt = pending->attempt;
    if (pending->outcome) {
        const auto kind = pending->outcome->kind();
        job.set_aside = spends_attempts() &&
                        (kind == Outcome::Kind::retry || kind == Outcome::Kind::retry_after);
    }
    return pending->outcome;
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

// A job through its handler to its settlement.
#include "broker/policy.hpp"
#include "broker/service.hpp"

#include <exception>
#include <memory>
#include <utility>

namespace rowq::detail::broker {

namespace {

constexpr std::chrono::seconds longest_wait{1};

} // namespace

// Its last settlement was refused, and the next may be, too: as after a handler that threw, the rows behind it go first.
Outcome Service::set_aside(Job& job) {
    job.set_aside = spends_attempts();
    std::unique_lock lock(mutex_);
    const auto outcome =
        settleable(after_failure(setup_.table, *setup_.options, job.attempt(), share()), job);
    lock.unlock();
    tell(
        {.kind = Event::Kind::failed,
         .outcome = outcome,
         .text = "its last settlement was refused: put back without being run"},
        &job);
    return outcome;
}

bool Service::was_refused(const Job& job) {
    if (!some_refused_) return false;
    const std::lock_guard lock(mutex_);
    const bool was = refused_.erase(job.id()) > 0;
    some_refused_ = !refused_.empty();
    return was;
}

std::shared_ptr<Job> Service::run(const std::shared_ptr<Job>& job) {
    if (setup_.handler.call_batch) {
        run_batch(job);
        return nullptr;
    }
    std::optional<Delivery>
        delivery; // until it is settled: dropped before, it would give the row back
    const auto outcome = work_on(job, delivery);
    if (!outcome) return nullptr;
    auto following = settle_and_go_on(job, *outcome);
    wait_for_commit(*job);
    return following;
}

// Should the next row end this process, one in its last attempt is not to run again. A row that somebody has locked must not stop the others, though.
void Service::wait_for_commit(const Job& job) const {
    if (!job.handed_over) return;
    const auto& cap = setup_.options->max_attempts;
    using Time = std::chrono::steady_clock;
    if (setup_.options->settle_each)
        job.wait_until(Time::now() + queue_->lease); // longer, no settlement is tried
    else if (cap && job.attempt() >= *cap)
        job.wait_until(Time::now() + longest_wait);
}

// False: no handler sees it. What follows then, unless it is back already, is decided.
bool Service::is_to_run(const std::shared_ptr<Job>& job, std::optional<Outcome>& decided) {
    // While it waited for a worker: another may have the row.
    if (claims_->runs_ahead() ? job->signal()->stop_requested() || job->ended(around_.clock.now())
                              : job->lost()) {
        give_back_unstarted({job});
        return false;
    }
    decided = resume_after_failover(*job);
    if (decided) return false;
    const auto attempt = tracked_attempt(*job);
    if (!attempt) {
        give_back_unstarted({job});
        return false;
    }
    const auto& cap = setup_.options->max_attempts;
    if (cap && *attempt > *cap) {
        tell(
            {.kind = Event::Kind::failed,
             .outcome = dead_letter(),
             .text = "claimed more often than max_attempts allows: moved without being run again"},
            job.get());
        decided = dead_letter();
    } else if (was_refused(*job)) {
        decided = set_aside(*job);
    } else if (*attempt > job->attempt()) {
        job->content.attempt = *attempt;
        job->attempt_was_raised = true;
    }
    return !decided;
}

// Empty: nothing is left to settle.
std::optional<Outcome> Service::work_on(
    const std::shared_ptr<Job>& job, std::optional<Delivery>& delivery) {
    std::optional<Outcome> decided;
    if (!is_to_run(job, decided)) return decided;
    tell({.kind = Event::Kind::started, .content = &job->content}, job.get());
    delivery.emplace(job);
    const auto begun = std::chrono::steady_clock::now();
    job->begin_call();
    const auto outcome = [&] {
        const CallsHandler here(*this);
        return call_handler(*delivery, *job);
    }();
    job->end_call();
    const auto worked = std::chrono::steady_clock::now() - begun;
    if (outcome) {
        job->worked = worked;
    } else { // another thread may have the job by now
        const std::lock_guard lock(mutex_);
        ahead_.worked(worked);
    }
    if (!outcome && job->dropped_by_throw())
        give_up(*job); // in a throw that did not leave the handler
    return outcome;
}

// Empty: the handler owns the delivery, or the row is back.
std::optional<Outcome> Service::call_handler(Delivery& delivery, Job& job) {
    try {
        return setup_.handler.call(delivery);
    } catch (const Undecodable& error) {
        const bool here = delivery || job.dropped_by_throw(); // else the handler has passed it on
        return here ? undecodable(error, job) : after_throw(error, delivery, job);
    } catch (const NotBegun& error) {
        put_back(job, error);
        return std::nullopt;
    } catch (const Error& error) {
        if (is_failover(job, error) && (delivery || job.dropped_by_throw())) {
            keep_for_new_primary(job, std::nullopt);
            put_back(job, error);
            return std::nullopt;
        }
        // Another transaction came first: no fault of the row's.
        job.timed_out = error.refusal() == Refusal::timeout;
        if (!job.writes() || error.refusal() != Refusal::conflict)
            return after_throw(error, delivery, job);
        track_attempt(job, true);
        put_back(job, error, ClaimPacer::after_conflict);
        return std::nullopt;
    } catch (const std::exception& error) {
        return after_throw(error, delivery, job);
    } catch (...) {
        return after_throw(
            std::runtime_error("the handler threw something that is no std::exception"), delivery,
            job);
    }
}

Outcome Service::settleable(Outcome outcome, const Job& job) {
    if (job.set_aside) return outcome; // it has a run left
    return capped(outcome, *setup_.options, job.attempt());
}

// Where rows wait for workers, the next comes with the settlement if the form can. Else a settlement waits for no claim.
std::shared_ptr<Job> Service::settle_and_go_on(const std::shared_ptr<Job>& job, Outcome outcome) {
    std::optional<claim::Finished> finished;
    job->forget_payload();
    try {
        finished = finish(job, outcome);
    } catch (const Error&) {
        return nullptr; // told; the row comes back by itself
    }
    if (!finished) return nullptr;
    // Partition keys allow one claim at a time, so a claim must not wait behind a blocked ack.
    const bool would_block_others = queue_->table.keyed() && setup_.options->workers > 1;
    if (!claims_->runs_ahead() && !would_block_others && job->outcome) {
        std::unique_lock lock(mutex_);
        const auto now = ClaimPacer::Time::clock::now();
        if (!stopping_ && !is_wary() && pacer_->backlog() && claimed_rows() <= limit() &&
            pacer_->may_go_on(now, in_flight_, exchanges_.hanging(now))) {
            free_worker(*job);
            auto following = claim(lock, std::move(finished));
            if (!following) --looking_;
            return following;
        }
    }
    send(std::move(*finished), *job);
    return nullptr;
}

void Service::send(claim::Finished finished, Job& job) {
    try {
        claims_->settle(std::move(finished), job.hurries);
    } catch (...) {
        job.settled(std::current_exception());
    }
}

void Service::settle(const std::shared_ptr<Job>& job, Outcome outcome, bool waits) {
    if (waits) around_.database.check_may_wait();
    auto finished = finish(job, outcome);
    if (!finished) return;
    job->hurries &= waits;
    send(std::move(*finished), *job);
}

// Takes the row from the job and says where it goes. Empty: that failed, and the job has its verdict.
std::optional<claim::Finished> Service::finish(const std::shared_ptr<Job>& job, Outcome outcome) {
    auto held = job->take();
    if (!held) {
        const auto code =
            setup_.table.form() == Form::lease ? ErrorCode::lease_lost : ErrorCode::lock_lost;
        const auto error = queue_->located(
            Error(code, "the row was released when the broker stopped; nothing was changed"),
            job->id());
        tell_error(error, job->attempt());
        throw Error(error);
    }
    if (outcome == retry() && (job->skipped || interrupted(*job))) {
        hand_over(*job);
        return claim::Finished{
            std::move(held), {.kind = Outcome::Kind::retry, .unstarted = true}, job};
    }
    outcome = settleable(outcome, *job);
    if (outcome.kind() == Outcome::Kind::dead_letter && setup_.options->dead_letter.empty()) {
        job->mistake = queue_->located(
            Error(
                ErrorCode::declaration,
                "a dead letter was asked for, but the subscription declares none; the row is retried"),
            job->id());
        tell_error(*job->mistake, job->attempt());
        outcome = retry();
    }
    if (outcome.kind() == Outcome::Kind::retry_after && !setup_.table.has(Role::retry_after) &&
        !told_no_delay_.exchange(true))
        tell(
            {.kind = Event::Kind::warning,
             .text = "the table has no retry_after column, so delayed retries come back at once"});
    job->outcome = outcome;
    hand_over(*job);
    try {
        const claim::Settlement settlement{
            outcome.kind(), around_.clock.now() + outcome.delay(), job->set_aside};
        return claim::Finished{std::move(held), settlement, job};
    } catch (...) {
        job->settled(std::current_exception());
        return std::nullopt;
    }
}

bool Service::returns(const Job& job) {
    return !job.outcome || (job.outcome->kind() != Outcome::Kind::ack &&
                            job.outcome->kind() != Outcome::Kind::drop);
}

// Whether a new delivery of the job must wait for the result of this settlement. Under row locks
// that includes acks, because a failed ack has to be counted towards max_attempts first.
bool Service::may_return(const Job& job) const {
    if (returns(job)) return true;
    return setup_.options->max_attempts &&
           (job.writes() || (!spends_attempts() && !claims_->runs_ahead()));
}

// From here on it keeps no worker where the form runs ahead.
void Service::hand_over(Job& job) {
    if (!claims_->runs_ahead() && !may_return(job)) return;
    const std::lock_guard lock(mutex_);
    if (job.worked) ahead_.worked(*job.worked);
    if (may_return(job)) returning_.insert(job.id());
    if (claims_->runs_ahead()) free_worker(job);
}

void Service::free_worker(Job& job) {
    leave_work(job);
    job.hurries = setup_.options->settle_each || !pacer_->backlog();
    job.handed_over = true;
    ++settling_;
    if (wary_) last_alone_ = ClaimPacer::Time::clock::now();
}

std::optional<Error> Service::settled(Job& job, const std::exception_ptr& refusal) noexcept {
    auto error = job.mistake;
    if (refusal) {
        try {
            std::rethrow_exception(refusal);
        } catch (...) {
            error = caught(job.outcome ? "a settlement" : "giving a row back", job.id());
        }
        if (is_failover(job, *error))
            keep_for_new_primary(job, job.writes() ? std::nullopt : job.outcome);
        refused(job, *error);
    } else if (!job.outcome) {
        tell({.kind = Event::Kind::given_back}, &job);
    } else if (!error) {
        if (!returns(job)) accepted();
        if (job.outcome->kind() == Outcome::Kind::dead_letter) wake_dead_letters();
        tell({.kind = Event::Kind::settled, .outcome = job.outcome}, &job);
    }
    track_settlement(job, refusal ? &*error : nullptr);
    if (may_return(job)) end_return(job.id());
    const bool frees_group = queue_->table.all_groups();
    const bool due_again = job.outcome ? keeps_place(job) && !refusal : !runs_before(job);
    if (frees_group || due_again) wake(job.group());
    return error;
}

// Its row is still in work from an earlier claim: others should have it.
bool Service::runs_before(Job& job) const {
    const std::lock_guard lock(mutex_);
    const auto found = in_work_.find(&job);
    return found != in_work_.end() && *found != &job;
}

// Somebody here may read them, too.
void Service::wake_dead_letters() const {
    const auto& destination = setup_.options->dead_letter;
    if (setup_.table.moves_dead_letters_to_group())
        around_.wake(setup_.table.name(), destination);
    else
        around_.wake(destination, "");
}

void Service::refused(const Job& job, const Error& error) {
    const bool lost = error.code() == ErrorCode::lease_lost || error.code() == ErrorCode::lock_lost;
    if (job.writes() && error.refusal() == Refusal::conflict)
        tell(
            {.kind = Event::Kind::warning, .text = error.text() + "; the row goes back unspent"},
            &job);
    else if (job.outcome || !lost) // else it is back already
        tell_error(error, job.attempt());
    if (job.outcome && (!lost || job.timed_out)) refused(job.id(), error);
}

void Service::begin_return(const Id& id) {
    const std::lock_guard lock(mutex_);
    returning_.insert(id);
}

void Service::end_return(const Id& id) {
    const std::lock_guard lock(mutex_);
    returning_.erase(returning_.find(id));
    alert();
}

// Where the row is due again at once, it would be refused again at once: without a pause, thousands of times a second.
void Service::refused(const Id& id, const Error& error) {
    const bool by_one_of_them = error.code() == ErrorCode::batch_rolled_back;
    const bool by_the_row = !error.connection_lost() && !error.retryable() && !by_one_of_them;
    const std::lock_guard lock(mutex_);
    const bool conflict = error.refusal() == Refusal::conflict;
    const auto pause = conflict ? ClaimPacer::after_conflict : ClaimPacer::first_backoff;
    pacer_->refused(ClaimPacer::Time::clock::now(), share(), pause);
    refusing_ = true;
    if (by_one_of_them) next_batch_ = 1; // shows which
    if (!by_the_row) return;
    if (refused_.size() >= most_refused) refused_.clear();
    refused_.insert(id);
    some_refused_ = true;
}

void Service::accepted() {
    if (!refusing_.exchange(false)) return;
    const std::lock_guard lock(mutex_);
    pacer_->accepted();
}

void Service::give_up(Job& job) noexcept try {
    const auto held = job.take();
    if (!held) return;
    track_attempt(job);
    track_return(job);
    begin_return(job.id());
    try {
        claims_->give_back(*held, interrupted(job));
        tell({.kind = Event::Kind::given_back}, &job);
    } catch (...) {
        tell_error(caught("giving a row back", job.id()), job.attempt());
    }
    end_return(job.id());
    wake();
} catch (...) {
    return; // out of memory: the hold ends with the row's connection or lease
}

void Service::finished(Job& job) noexcept {
    std::unique_lock lock(mutex_);
    if (job.handed_over)
        --settling_;
    else
        leave_work(job);
    ++finished_;
    auto following = keys_.gone(job);
    if (!following.empty()) ahead_.stop();
    if (std::exchange(blocked_, false) || job.lost() || (drains() && nothing_in_work()))
        pacer_->wake();
    alert();
    lock.unlock();
    follow(std::move(following));
}

} // namespace rowq::detail::broker

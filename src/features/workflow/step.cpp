#include "features/workflow/step.hpp"

#include "core/engine/consume/deliver/job_policy.hpp"
#include "features/workflow/sql/steps.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace rowq::detail::workflow {

namespace {

using State = Record::State;

constexpr std::size_t max_parallel_steps = 1'000;

StepOptions checked(const Store& store, const StepOptions& options) {
    if (!options.key.empty()) store.check_name("a step's key", options.key);
    if (options.max_attempts.value_or(1) < 1)
        store.reject("a step's max_attempts must be at least 1");
    if (options.concurrency < 1) store.reject("the concurrency of steps must be at least 1");
    for (const auto delay : {options.backoff, options.max_backoff})
        store.check_duration("a step's backoff", delay.value_or(Duration()));
    return options;
}

CallName checked_call(
    const Store& store, std::string_view name, const std::string& key,
    const std::optional<Names>& members) {
    store.check_name("a step", name);
    if (!members) return {CallName::Type::step, std::string(name), key};
    if (members->size() > max_parallel_steps)
        store.reject(fmt::format(
            "one call takes at most {} parallel steps: split it, or push child jobs",
            max_parallel_steps));
    std::set<std::string_view> seen;
    for (const auto& member : *members) {
        store.check_name("a step", member);
        if (!seen.insert(member).second)
            store.reject(fmt::format(
                "two parallel steps are named \"{}\": put the item into the name",
                printable(member)));
    }
    return {CallName::Type::parallel, std::string(name), key};
}

// Returns the job's policy, with what the step has chosen for itself.
consume::JobPolicy policy_of_step(consume::JobPolicy policy, const StepOptions& options) {
    auto& [first, max] = policy.backoff;
    if (options.max_attempts) policy.max_attempts = options.max_attempts;
    if (options.max_backoff) max = *options.max_backoff;
    if (options.backoff) first = *options.backoff, max = std::max(first, max);
    return policy;
}

} // namespace

OpenSteps::OpenSteps(
    std::shared_ptr<Run> run, std::string_view name, const std::optional<Names>& members,
    const StepOptions& options)
    : options_(checked(run->store, options)),
      call_(run, checked_call(run->store, name, options.key, members), members.value_or(Names())),
      is_replay_(call_.entry.has_ended()) {
    if (call_.record.state == State::in_transaction) reject_own_commit();
    if (!members) records_.push_back(&call_.record);
    for (const auto& member : members.value_or(Names()))
        records_.push_back(&call_.entry.members.at(member));
    if (members && call_.record.stored_as == 0) call_.end(State::done, call_.record.value);
    choose_attempts();
}

// The job runs when its earliest retry is due, or sooner at an operator's request. Other steps keep their delays.
void OpenSteps::choose_attempts() {
    const auto due_at = [](const Record* step) { return step->until.value_or(Timestamp()); };
    auto earliest = Timestamp::max();
    for (const auto* step : records_) {
        if (!step->has_ended()) earliest = std::min(earliest, due_at(step));
    }
    const auto limit = std::max(earliest, call_.store.now());
    for (std::size_t i = 0; i < records_.size(); ++i) {
        if (!records_[i]->has_ended() && due_at(records_[i]) <= limit) unstarted_.push_back(i);
    }
}

// Nothing tells whether the step's work was done, so the handler must not go on as if it had failed.
OpenSteps::~OpenSteps() {
    if (has_ended_) return;
    halt_on_exception([&] {
        if (first_failure_) run().recorder.job()->report_failed_step(*first_failure_, false);
        run().recorder.check_stop();
        throw JobFailure(fmt::format(
            "the handler has abandoned {}, as by a cancellation, an exit or a kill: let a step "
            "return or fail, and put any time limit inside it",
            call_.record.call.described()));
    });
}

void OpenSteps::halt_on_exception(const std::function<void()>& work) const noexcept try {
    work();
} catch (...) {
    run().gate.halt(std::current_exception());
}

std::size_t OpenSteps::unstarted() const {
    const std::lock_guard lock(mutex_);
    return unstarted_.size();
}

std::optional<std::size_t> OpenSteps::next() noexcept {
    std::unique_lock lock(mutex_);
    if (unstarted_.empty()) return std::nullopt;
    const auto index = unstarted_.front();
    unstarted_.pop_front();
    lock.unlock();
    halt_on_exception([&] {
        run().recorder.check_stop_in_database();
        // Without an entry, a replay that returns before this step would count as a success.
        if (call_.record.key.position == 0 && call_.record.stored_as == 0) store_start();
    });
    return run().gate.admits_work() ? std::optional(index) : std::nullopt;
}

void OpenSteps::store_start() {
    if (std::exchange(has_stored_start_, true)) return;
    call_.record.until.reset();
    call_.end(State::open, call_.record.value);
    run().recorder.check_stop_in_database();
}

// Another attempt would produce the same value.
void OpenSteps::check_size(const Record& step, const std::string& value) const {
    if (value.size() <= max_value_bytes) return;
    run().recorder.kill_job(
        too_large(fmt::format("the value of step \"{}\"", step.label()), value.size()));
}

void OpenSteps::finish(std::size_t index, std::string value) noexcept {
    halt_on_exception([&] {
        auto step = record(index);
        check_size(step, value);
        step.state = State::done;
        step.value = std::move(value);
        step.until.reset();
        record(index) = run().recorder.store(std::move(step));
    });
}

// A step that fails while its job has to stop has probably only obeyed the stop token. A handler must not
// compensate for that.
void OpenSteps::fail(std::size_t index, const StepFailed& failure, Outcome outcome) noexcept {
    halt_on_exception([&] {
        run().recorder.check_stop();
        const auto& details = failure.details();
        if (details.size() > StepFailed::max_bytes || !nlohmann::json::accept(details))
            run().recorder.kill_job(fmt::format(
                "the details with which step \"{}\" has failed must be JSON of at most {} bytes",
                printable(record(index).label()), StepFailed::max_bytes));
        store_failure(record(index), failure, outcome);
    });
}

void OpenSteps::store_failure(Record& step, const StepFailed& failure, Outcome outcome) {
    const auto job = run().recorder.job();
    const bool is_snooze = outcome.type() == Outcome::Type::snooze;
    auto failed = step;
    if (!is_snooze) {
        ++failed.failed_attempts;
        failed.value = encode_failure(failure);
    }
    const auto policy = policy_of_step(job->policy(), options_);
    if (outcome == retry())
        outcome = policy.after_failure(failed.failed_attempts, call_.store.timeline().jitter());
    outcome = policy.capped(outcome, failed.failed_attempts);
    const bool is_final = !consume::has_delay(outcome);
    failed.state = is_final ? State::failed : State::open;
    failed.until = is_final ? std::nullopt : std::optional(call_.store.now() + outcome.delay());
    step = run().recorder.store(std::move(failed));
    if (is_snooze) {
        const std::lock_guard lock(mutex_);
        pause_ = std::max(pause_, outcome.pauses());
        return;
    }

    const auto reported =
        consume::as_job_failure(failure_of(step), is_final ? dead_letter() : outcome);
    std::unique_lock lock(mutex_);
    if (!is_final && !first_failure_) {
        first_failure_ = reported;
        return;
    }
    lock.unlock();
    job->report_failed_step(reported, false);
}

std::vector<StepResult> OpenSteps::end() {
    run().gate.throw_if_halted();
    std::vector<StepResult> results;
    std::optional<Timestamp> next_attempt;
    for (const auto* step : records_) {
        if (step->state == State::done)
            results.push_back({.value = step->value.value_or(""), .name = step->label()});
        else if (step->state == State::failed)
            results.push_back({.failure = failure_of(*step), .name = step->label()});
        else if (step->until)
            next_attempt = std::min(next_attempt.value_or(Timestamp::max()), *step->until);
        else
            throw Interrupted(); // the handler has ended before this step could start
    }
    has_ended_ = true;
    if (first_failure_) run().recorder.job()->report_failed_step(*first_failure_, true);
    consume::Postponed postponed;
    postponed.failure = first_failure_;
    if (next_attempt) {
        const auto delay = *next_attempt - call_.store.now();
        postponed.outcome = Outcome(
            first_failure_ ? Outcome::Type::retry_after : Outcome::Type::snooze,
            retry_after(delay).delay(), pause_);
    }
    if (next_attempt || (!is_replay_ && run().context->replays->begin_for(run().id)))
        run().recorder.halt(std::make_exception_ptr(postponed));
    return results;
}

std::vector<StepStatement> OpenSteps::statements_to_change(Record changed) {
    auto& store = call_.store;
    const auto from = store.promise_of(run().key, uncommitted_.value());
    changed.version = run().recorder.next_version();
    uncommitted_ = std::move(changed);
    const auto to = store.promise_of(run().key, *uncommitted_);
    return {
        {sql::change_step_as_text(store.statements(), from, to)},
        {sql::select_step_as_text(store.statements(), to), true}};
}

std::vector<StepStatement> OpenSteps::first_statements() {
    halting_on_errors(run(), [&] { store_start(); });
    auto marked = uncommitted_.emplace(call_.record);
    marked.state = State::in_transaction;
    marked.value.reset();
    auto statements = statements_to_change(std::move(marked));
    // A missing table would look like any other error of the step. On SQLite it has to, because a transaction that
    // reads first cannot wait for the write lock.
    const auto& sql = call_.store.statements();
    if (!sql.table().dialect.capabilities().single_writer)
        statements.insert(
            statements.begin(), {sql.control().select_if_exists(sql::promises_table), true});
    return statements;
}

std::vector<StepStatement> OpenSteps::last_statements(std::string value) {
    check_size(call_.record, value);
    const auto visible =
        halting_on_errors(run(), [&] { return run().recorder.read(call_.record); });
    if (visible.state == State::in_transaction) reject_own_commit();
    auto done = call_.record;
    done.state = State::done;
    done.value = std::move(value);
    return statements_to_change(std::move(done));
}

void OpenSteps::end_transaction() noexcept {
    halt_on_exception([&] {
        auto stored = run().recorder.read(call_.record);
        if (stored.version == call_.record.version)
            run().recorder.kill_job(fmt::format(
                "{} cannot commit on its connection. Either that is not to the queue's database, "
                "or the step's function has rolled back: raise an error instead",
                call_.record.call.described()));
        if (stored.version != uncommitted_.value().version || stored.state != State::done)
            throw Interrupted(); // another worker has the step
        run().recorder.stored_elsewhere(stored);
        call_.record = std::move(stored);
    });
}

void OpenSteps::reject_own_commit() const {
    run().recorder.kill_job(fmt::format(
        "the function of {} has committed, so its writes are not tied to its value: leave the "
        "commit to rowq. Check those writes, and then use \"rowq redrive {} --from-step {}\"",
        call_.record.call.described(), run().key, printable(shell_word(call_.record.label()))));
}

} // namespace rowq::detail::workflow

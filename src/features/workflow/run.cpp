#include "features/workflow/run.hpp"

#include "features/workflow/retention.hpp"
#include "foundation/base/value_conversions.hpp"
#include "storage/db/conflict_retry.hpp"

#include <rowq/failure.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

namespace {

// Stored with the steps of a job whose row stays after its ack. If an application makes that row
// pending again, the job starts afresh.
constexpr std::string_view end_of_steps = "end";

std::string too_large(std::string_view what, std::size_t bytes) {
    return fmt::format(
        "{} has {} bytes, but the limit is {}: store it elsewhere, and return a reference to it",
        what, bytes, max_value_bytes);
}

} // namespace

thread_local const Run* Run::running_step_ = nullptr;

Run::Run(std::shared_ptr<const RunContext> context, const Content& job, Marker marker)
    : context_(std::move(context)), id_(job.id), queue_(job.queue), marker_(std::move(marker)) {}

std::optional<Id> Run::in_step(std::string_view table) {
    if (running_step_ == nullptr || running_step_->store_.described().name() != table)
        return std::nullopt;
    return running_step_->id_;
}

void Run::prepare() try {
    if (failure_) throw Error(*failure_);
    if (std::exchange(prepared_, true)) return;
    store_.statements();
    if (marker_.has_parents) wait_for_parents();
    is_first_start_ = marker_.expires_at && !suspended_ && !has_started_before();
} catch (const Error& error) {
    failure_ = error;
    throw;
}

// That a job is due is only a hint that its parents have ended: anyone may have changed its due time.
void Run::wait_for_parents() {
    parents_ = WorkflowSql::read_waits(store_.read(store_.statements().parent_waits_of(key_)));
    std::ranges::sort(parents_, {}, &Wait::ordinal);
    Names scopes;
    for (const auto& wait : parents_) scopes.push_back(wait.scope);
    if (judge(parents_, Reader(store_).outcomes(scopes), store_.now()).kind == Verdict::Kind::ready)
        return;
    store_.require_waiting();
    begin_waiting(parents_);
}

// The attempt column cannot tell whether a job has started: a snooze uses no attempt, and a crash uses
// one of each prefetched job. So the first start is stored like a step.
bool Run::has_started_before() {
    const std::lock_guard lock(steps_mutex_);
    load_steps();
    return std::ranges::any_of(steps_, [&](const auto& step) {
        return StepName::may_belong_to(step.first, incarnation_.value());
    });
}

claim::Effect Run::start_record() const { return store_.start_record(key_, incarnation_.value()); }

// If a receiver's record comes too late or fails, the settlement stores it. Only a crash can lose it, and
// the job then expires, which is the safe side.
void Run::start() {
    if (!is_first_start_) return;
    if (context_->has_receiver)
        context_->resolver->write_soon(start_record());
    else
        store_.write({start_record()});
}

bool Run::is_overdue() const { return is_first_start_ && marker_.is_overdue(store_.now()); }

void Run::add_effects(const consume::Decision& decision, bool has_run, Effects& effects) noexcept {
    using enum lifecycle::Event;
    if (!store_.is_open()) return; // the control tables cannot be used, so the row tells all
    const auto& sql = store_.statements();
    const auto event = decision.event();
    const std::lock_guard lock(mutex_);
    EventDetails details;
    if (event == ack) details = std::move(result_);
    if (event == die)
        details = {decision.failure ? decision.failure->last_error : "", context_->dead_letter};
    add_event_effects(
        store_, event, {id_, lifecycle::State::running, queue_, marker_}, effects,
        std::move(details));

    if (event == wait) {
        for (const auto& one : waits_) effects.push_back(Store::insert(sql.replace_waits, one));
    }
    // A dead letter must not expire in its new queue either.
    if (is_first_start_ && (has_run || event == die) && event != ack)
        effects.push_back(start_record());
    if (has_steps_ && store_.described().keeps_done_jobs() && (event == ack || event == drop)) {
        auto end = promise_for({}, {});
        end.name = end_of_steps;
        effects.push_back(Store::insert(sql.add_promises, end));
    }
    if (event == die && !context_->dead_letter.empty() &&
        !store_.described().moves_dead_letters_to_queue())
        effects.push_back(register_dead_letter_table(store_, context_->dead_letter));
}

void Run::committed(const consume::Decision& decision) noexcept {
    if (decision.event() == lifecycle::Event::wait)
        context_->resolver->notify(waits_.front().until);
    else if (marker_.keep_result && lifecycle::has_effects(decision.event()))
        context_->resolver->notify();
}

void Run::set_result(std::string value) {
    if (value.size() > max_value_bytes)
        return omit_result(too_large("the job's result", value.size()));
    const std::lock_guard lock(mutex_);
    result_ = {std::move(value)};
}

// Another attempt would produce the same value.
void Run::omit_result(std::string_view reason) {
    constexpr std::size_t max_reason_bytes = 1'000;
    if (requires_result()) throw JobFailure(std::string(reason), dead_letter());
    const std::lock_guard lock(mutex_);
    result_ = {
        .note = "its result was not kept: " + printable(shortened(reason, max_reason_bytes))};
}

std::vector<JobResult> Run::parents() {
    if (marker_.has_parents && parents_.empty())
        store_.reject(
            "the job's parents are unknown, because it was copied or moved, or rowq_waits has "
            "lost its rows: push it again",
            ErrorCode::not_found);
    Names jobs;
    for (const auto& wait : parents_) {
        if (wait.scope.starts_with(scope::job)) jobs.push_back(wait.scope);
    }
    Reader reader(store_);
    auto all = reader.results(jobs, reader.promises(jobs, true));
    for (const auto& wait : parents_) {
        if (!wait.scope.starts_with(scope::group)) continue;
        for (auto& member : reader.group_results(scope::subject(wait.scope)))
            all.push_back(std::move(member));
    }
    return all;
}

// A finished step does not call its function, so what is inside would not be counted on a later run.
void Run::begin_call() const {
    if (suspended_) throw Suspended();
    if (running_step_ == this)
        store_.reject("a step cannot contain another step or a wait: put them one after the other");
}

void Run::begin_wait() const {
    begin_call();
    if (context_->has_batches)
        store_.reject(
            "a batch handler cannot wait, because all its jobs would have to: handle such "
            "jobs one at a time");
    store_.require_waiting();
}

StepName Run::next_step(StepName::Type type, std::string_view name) {
    store_.check_name(type == StepName::Type::event ? "an event" : "a step", name);
    const std::lock_guard lock(steps_mutex_);
    if (!incarnation_) load_steps();
    return {incarnation_.value(), type, occurrences_[{type, std::string(name)}], std::string(name)};
}

void Run::load_steps() {
    const auto& sql = store_.statements();
    store_.require_steps();
    const Names scopes{scope::of(scope::steps, store_.key_of(id_))};
    const Effects reads{
        store_.bound(sql.select_promises(scopes, true)), store_.bound(sql.select_jobs({&id_, 1}))};
    const auto results = store_.database()->read(claim::effect_calls(reads), {.grows_pool = true});
    const auto rows = store_.read_jobs(results[1]);
    if (rows.empty() || rows.begin()->second.state == lifecycle::State::done) reject_ended();
    auto found = WorkflowSql::read_promises(results[0]);
    if (std::ranges::count(found, end_of_steps, &Promise::name) > 0) {
        Effects removals;
        for (const auto& old : std::exchange(found, {}))
            removals.push_back(store_.bound(sql.remove_step(old)));
        store_.write(removals);
    }
    for (auto& step : found) steps_[step.name] = std::move(step.value);
    has_steps_ = true;
    incarnation_ = rows.begin()->second.incarnation;
}

void Run::reject_ended() const {
    const bool leased = store_.described().strategy() == ClaimStrategy::lease;
    store_.reject(
        fmt::format("job {} has ended elsewhere, so its step was not stored", key_),
        leased ? ErrorCode::lease_lost : ErrorCode::lock_lost);
}

std::optional<Run::StepValue> Run::stored(const StepName& step) {
    const std::lock_guard lock(steps_mutex_);
    const auto found = steps_.find(step.text());
    return found == steps_.end() ? std::optional<StepValue>()
                                 : std::optional<StepValue>(std::in_place, found->second);
}

void Run::pass(const StepName& step) {
    const std::lock_guard lock(steps_mutex_);
    occurrences_[{step.type, step.name}] = step.occurrence + 1;
    steps_.erase(step.text());
    begun_.erase(step.text());
}

Promise Run::promise_for(const StepName& step, StepValue value) const {
    if (value && value->size() > max_value_bytes) // as it would in another attempt
        throw JobFailure(
            too_large(fmt::format("the value of step \"{}\"", step.name), value->size()),
            dead_letter());
    return store_.step_promise(key_, step, std::move(value));
}

// The primary key decides between this worker and one that has lost the job without noticing.
Run::StepValue Run::store_once(const StepName& step, StepValue value) {
    auto own = promise_for(step, std::move(value));
    const auto results = store_.write({Store::insert(store_.statements().add_promises, own)});
    return results.front().affected > 0 ? std::move(own.value) : first_value(own);
}

Run::StepValue Run::first_value(const Promise& own) const {
    auto first = WorkflowSql::read_promises(store_.read(store_.statements().select_promise(own)));
    if (first.empty()) reject_ended();
    return std::move(first.front().value);
}

std::optional<std::string> Run::find_step(std::string_view name) {
    begin_call();
    const auto step = next_step(StepName::Type::step, name);
    const auto found = stored(step);
    if (found) {
        pass(step);
        return found->value_or("");
    }
    // Nothing tells a second try from the next item of a loop, which must not take its place.
    const std::lock_guard lock(steps_mutex_);
    if (!begun_.insert(step.text()).second)
        store_.reject(fmt::format(
            "step \"{}\" is used again, although its last use has failed or is running: put the item "
            "into the name, or retry inside the step",
            printable(name)));
    return std::nullopt;
}

// Also after a suspension, because a step on another thread may have done its work by then.
std::string Run::store_step(std::string_view name, std::string value) {
    const auto step = next_step(StepName::Type::step, name);
    auto first = store_once(step, std::move(value));
    pass(step);
    return std::move(first).value_or("");
}

std::string Run::run_step(std::string_view name, const std::function<std::string(Tx&)>& body) {
    if (auto found = find_step(name)) return std::move(*found);
    const auto step = next_step(StepName::Type::step, name);
    auto value = db::retry_on_conflict(nullptr, [&] { return execute(step, body); });
    pass(step);
    return value;
}

// The step's row is inserted last, so that a frozen worker does not hold up its successor. If the
// job's row is still unfinished after that, retention cannot have deleted an earlier row of the step.
std::string Run::execute(const StepName& step, const std::function<std::string(Tx&)>& body) {
    const auto database = store_.database();
    const auto isolation = store_.described().isolation();
    std::shared_ptr<void> reservation;
    std::unique_ptr<db::PooledTransaction> open; // rolls back unless committed
    const auto writes = std::make_shared<db::HandlerTransaction>([&]() -> db::Connection& {
        reservation = context_->reserve_connection();
        open = database->open_transaction({.isolation = isolation});
        return open->session();
    });
    auto value = [&] {
        const std::shared_ptr<void> leave(nullptr, [&, outer = running_step_](void*) {
            running_step_ = outer;
            writes->close();
        });
        running_step_ = this;
        auto tx = Access::make<Tx>(writes);
        return body(tx);
    }();
    writes->check_committable();
    if (!open) return store_once(step, std::move(value)).value_or("");

    const auto& sql = store_.statements();
    const auto own = promise_for(step, value);
    const bool has_snapshot =
        !sql.table().dialect.capabilities().single_writer && isolation > Isolation::read_committed;
    Effects last{Store::insert(sql.add_promises, own)};
    if (!has_snapshot) last.push_back(store_.bound(sql.select_jobs({&id_, 1})));
    const auto results = open->session().run(claim::effect_calls(last));
    if (results.front().affected == 0) {
        open.reset();
        return first_value(own).value_or("");
    }
    const auto rows = has_snapshot ? Reader(store_).jobs({key_}) : store_.read_jobs(results.back());
    if (rows.empty() || rows.begin()->second.state == lifecycle::State::done ||
        rows.begin()->second.incarnation != step.incarnation)
        reject_ended();
    open->commit();
    open.reset();
    writes->committed();
    return value;
}

Timestamp Run::deadline(const StepName& step, std::chrono::milliseconds duration) {
    const auto found = stored(step);
    const auto value =
        found ? *found
              : store_once(
                    step, std::to_string((store_.now() + duration).time_since_epoch().count()));
    return clamped_time<std::chrono::microseconds>(
        parse_number<std::int64_t>(value.value_or("")).value_or(0));
}

void Run::sleep(std::string_view name, std::chrono::milliseconds duration) {
    begin_wait();
    duration = std::max(duration, {}); // as when sleeping until a time that has passed by now
    store_.check_duration("a sleep", duration);
    const auto step = next_step(StepName::Type::sleep, name);
    const auto until = deadline(step, duration);
    if (until > store_.now()) suspend({{.scope = scope::of(scope::sleep, name), .until = until}});
    pass(step);
}

// The answer is a step, so that an event that comes after the timeout does not change it.
std::optional<std::string> Run::wait_for_event(
    std::string_view name, std::optional<std::chrono::milliseconds> timeout) {
    begin_wait();
    if (timeout)
        store_.check_duration("the timeout for an event", *(timeout = std::max(*timeout, {})));
    const auto step = next_step(StepName::Type::event, name);
    auto answer = stored(step);
    if (!answer) {
        std::optional<Timestamp> until;
        if (timeout)
            until = deadline(
                {step.incarnation, StepName::Type::deadline, step.occurrence, step.name}, *timeout);
        const bool timed_out = until && *until <= store_.now();
        const auto event = scope::of(scope::event, name);
        const auto sent = Reader(store_).promises({event}, true);
        if (sent.empty() && !timed_out) suspend({{.scope = event, .until = until}});
        const bool in_time = !sent.empty() && (!timed_out || sent.at(event).changed_at <= until);
        answer.emplace(store_once(step, in_time ? sent.at(event).value : std::nullopt));
    }
    pass(step);
    return *answer;
}

// A waiting job keeps its place in a strict order, so a job behind it could never end the wait.
void Run::reject_jobs_ordered_behind(const Names& scopes) const {
    if (fifo_order_of(store_.described().ordering()) == FifoOrder::relaxed) return;
    Names jobs{key_};
    for (const auto& one : scopes) {
        if (one.starts_with(scope::job)) {
            jobs.push_back(scope::subject(one));
            continue;
        }
        for (const auto& member :
             WorkflowSql::read_promises(store_.read(store_.statements().sample_members(
                 scope::subject(one), std::array{ResultState::pending}, INT32_MAX))))
            jobs.push_back(scope::subject(member.scope));
    }
    auto rows = Reader(store_).jobs(jobs);
    const auto own = rows.extract(key_);
    for (const auto& [job, row] : rows) {
        if (own && !lifecycle::has_ended(row.state) && row.queue == own.mapped().queue &&
            row.ordered_key == own.mapped().ordered_key)
            store_.reject(fmt::format(
                "job {} cannot wait for job {}, which is ordered behind it: push that one to another queue{}",
                key_, job,
                groups_by_key(store_.described().ordering()) ? ", or with another partition key"
                                                             : ""));
    }
}

// Even if there is nothing to wait for, the waits keep the results for later runs.
void Run::await_scopes(const Names& scopes) {
    Reader reader(store_);
    auto outcomes = reader.outcomes(scopes);
    reader.omit_reused_ids(outcomes);
    std::vector<Wait> waits;
    for (const auto& one : std::set(scopes.begin(), scopes.end())) {
        if (one == scope::of(scope::job, key_) || one == scope::of(scope::group, marker_.group))
            store_.reject("a job cannot wait for itself, or for a group of which it is a member");
        if (!outcomes.contains(one)) store_.reject_unknown(one);
        waits.push_back(
            {.job = key_,
             .scope = one,
             .ordinal = outcomes.at(one).ordinal,
             .check_at = store_.now() + recheck_interval});
    }
    if (judge(waits, outcomes, store_.now()).kind != Verdict::Kind::ready) {
        reject_jobs_ordered_behind(scopes);
        suspend(std::move(waits));
    }
    Effects changes;
    for (const auto& wait : waits)
        changes.push_back(Store::insert(store_.statements().add_waits, wait));
    store_.write(changes);
}

std::vector<JobResult> Run::await(const std::vector<Id>& jobs) {
    begin_wait();
    if (jobs.size() > max_parents)
        store_.reject(
            fmt::format("a job can await at most {} jobs at once: use a job group", max_parents));
    Names scopes;
    for (const auto& job : jobs) scopes.push_back(scope::of(scope::job, store_.key_of(job)));
    for (;;) { // a redrive can come between the two
        await_scopes(scopes);
        Reader reader(store_);
        auto results = reader.results(scopes, reader.promises(scopes, true));
        if (std::ranges::count(results, ResultState::pending, &JobResult::state) == 0)
            return results;
    }
}

GroupStatus Run::await_group(const std::string& name) {
    begin_wait();
    store_.check_name("a job group", name);
    const auto awaited = scope::of(scope::group, name);
    await_scopes({awaited});
    auto group = Reader(store_).group(name);
    if (!group.complete()) suspend({{.scope = awaited}}); // a member was redriven
    return group;
}

// The settlement writes the waits, so a worker that has lost the job changes nothing.
void Run::begin_waiting(std::vector<Wait> waits) {
    const auto version = store_.next_serial();
    for (auto& wait : waits) {
        wait.job = store_.key_of(id_);
        wait.version = version;
        wait.check_at = wait.until.value_or(never_checked);
    }
    const std::lock_guard lock(mutex_);
    if (suspended_) return;
    waits_ = std::move(waits);
    suspended_ = true;
}

void Run::suspend(std::vector<Wait> waits) {
    begin_waiting(std::move(waits));
    throw Suspended();
}

} // namespace rowq::detail::workflow

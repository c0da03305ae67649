#include "features/workflow/recorder.hpp"

#include "engine/control/shared_state.hpp"
#include "features/workflow/reader.hpp"
#include "foundation/base/backoff.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

namespace {

// Stored with the steps of a job whose row stays after its ack. If an application makes that row
// pending again, the job starts afresh.
constexpr std::string_view end_of_steps = "end";

// A step that starts this soon after a confirmation needs no new one. A cancel can always commit between a check
// and the start, and this keeps that gap below what a person or another process can observe.
constexpr std::chrono::milliseconds max_confirmation_age{20};

StepName progress_name(const std::string& incarnation) {
    return {incarnation, StepName::Type::progress, 0, ""};
}

StepName cutoffs_name(const std::string& incarnation) {
    return {incarnation, StepName::Type::cutoffs, 0, ""};
}

// A redrive counts from 1 again, so progress in a later attempt than the present one is out of date.
int renewed_attempts(const std::optional<std::string>& progress, int attempt) {
    const int latest = parse_number<int>(progress.value_or("")).value_or(1);
    return latest >= 1 && latest <= attempt ? latest - 1 : 0;
}

// A sleep or a deadline is stored when its wait begins, which is no progress yet.
bool is_progress(const Record& record) {
    return record.state == Record::State::done &&
           (record.name.type == StepName::Type::step || record.name.deadline());
}

} // namespace

int read_renewed_attempts(Store& store, const Id& job, int attempt) try {
    const auto key = store.key_of(job);
    const auto& sql = store.statements();
    for (const auto& row :
         WorkflowSql::read_promises(store.read_briefly(sql.select_promises_ending_in(
             owner::of(owner::steps, key), progress_name("").text())))) {
        const auto own = Reader(store).jobs({key});
        if (!own.empty() && row.name == progress_name(own.begin()->second.incarnation).text())
            return renewed_attempts(row.value, attempt);
    }
    return 0;
} catch (const Error& error) {
    if (!control::is_unavailable(error) && error.code() != ErrorCode::invalid_config) throw;
    return 0; // the table cannot have steps
}

void Recorder::watch(const std::shared_ptr<consume::Job>& job) {
    std::call_once(is_watching_, [&] {
        job_ = job;
        attempt_ = job->attempt();
        reads_requests_ = job->can_be_cancelled();
        confirmed_at_ = job->started_at();
    });
}

Journal& Recorder::journal() {
    if (!journal_) load();
    return journal_.value();
}

void Recorder::load() {
    const auto& sql = store_.statements();
    const Names owners{owner::of(owner::steps, store_.key_of(id_))};
    const Effects reads{
        store_.bound(sql.select_promises(owners, true)), store_.bound(sql.select_jobs({&id_, 1}))};
    const auto results =
        store_.database()->read(claim::effect_calls(reads), {.use = db::Use::application});
    const auto rows = store_.read_jobs(results[1]);
    if (rows.empty() || rows.begin()->second.state == lifecycle::State::done) reject_ended();
    auto found = WorkflowSql::read_promises(results[0]);
    // Where steps are refused, a record of a wait may be that of an earlier job with this id.
    if (!found.empty() &&
        (std::ranges::count(found, end_of_steps, &Promise::name) > 0 || !store_.supports_steps())) {
        Effects removals;
        for (const auto& old : std::exchange(found, {}))
            removals.push_back(store_.bound(sql.remove_step(old)));
        store_.write(removals);
    }
    incarnation_ = rows.begin()->second.incarnation;
    std::vector<Record> records;
    for (auto& row : found) {
        had_records_ |= StepName::may_belong_to(row.name, incarnation_);
        if (auto record = Record::decode(std::move(row))) records.push_back(std::move(*record));
    }
    journal_.emplace(incarnation_, std::move(records));
    stored_answers_ = journal_->unused_answers(store_.next_serial());
    is_loaded_ = true;
}

const std::string& Recorder::incarnation() {
    if (is_loaded_) return incarnation_;
    const std::lock_guard lock(mutex_);
    static_cast<void>(journal());
    return incarnation_;
}

const std::vector<StoredAnswer>& Recorder::stored_answers() {
    if (!is_loaded_) store_.require_steps();
    static_cast<void>(incarnation());
    return stored_answers_;
}

bool Recorder::had_records() {
    static_cast<void>(incarnation());
    return had_records_;
}

void Recorder::apply_earlier_progress() {
    const auto& records = journal();
    const auto progress = records.find(progress_name(incarnation_));
    const int renewed = progress ? renewed_attempts(progress->value, attempt_) : 0;
    if (progress && renewed == 0) store_.write({store_.remove_record(key_, *progress)});
    if (const auto job = job_.lock()) job->renew_attempts(renewed);
    progress_stored_as_ = renewed > 0 ? progress.value().stored_as : 0;
    has_progressed_ = renewed == attempt_ - 1;
    knows_progress_ = true;
}

void Recorder::apply_earlier_cutoffs() {
    Branches::Patience patience;
    if (const auto stored = journal().find(cutoffs_name(incarnation_)))
        patience.earlier_cutoffs = parse_number<int>(stored->value.value_or("")).value_or(0);
    const auto job = job_.lock();
    if (const auto timeout = job ? job->timeout() : std::nullopt)
        patience.limit = runtime::Timeline::real().now() + *timeout * 3 / 4 - job->run_time();
    branches_.set_patience(patience);
}

Record Recorder::next(
    StepName::Type type, const std::string& name, const Journal::Arguments& arguments,
    const Branch& branch) {
    const std::lock_guard lock(mutex_);
    if (!knows_progress_) {
        apply_earlier_progress();
        apply_earlier_cutoffs();
    }
    auto use = journal().next(type, name, arguments, branch);
    if (!use.differs) return std::move(use.record);
    kill_job(fmt::format(
        "step \"{0}\" was stored for other arguments than it has now, so its value cannot be replayed: "
        "compute the arguments, or the items of its loop, in an earlier step. To run the step again, use "
        "\"rowq redrive {1} --from-step {2}\"",
        printable(name), key_, printable(shell_word(use.record.name.label()))));
}

std::optional<Record> Recorder::find(const StepName& name) {
    const std::lock_guard lock(mutex_);
    return journal().find(name);
}

void Recorder::open_failure(Record& failure, const Branch& branch) {
    const std::lock_guard lock(mutex_);
    confirmed_at_ = runtime::Time::min();
    if (failure.state == Record::State::retry)
        failure.ended = journal().next_position(store_.next_serial());
    journal().open_failure(failure, branch);
}

void Recorder::before_new_work(Record& record, const Branch& branch) {
    check_stop();
    std::unique_lock storing(storing_failures_);
    std::unique_lock lock(mutex_);
    if (record.name.type == StepName::Type::step) reject_skipped_compensation(branch);
    const auto failures = journal().before_new_work(branch);
    record.began = journal().next_position(store_.next_serial());
    lock.unlock();
    for (const auto& failure : failures) try {
            // Otherwise another worker has stored its own outcome, which only a new run can replay.
            if (store_.write(store_.store_record(key_, failure)).back().affected == 0)
                throw Interrupted();
        } catch (...) {
            halt(std::current_exception()); // before another branch can take the failure for stored
        }
    storing.unlock();
    if (record.name.type == StepName::Type::step) check_stop_in_database();
    check_stop();
}

// An exception from outside the steps cannot be replayed. If the handler has compensated for one, a run without it
// would go on as if the undone steps were still in effect.
void Recorder::reject_skipped_compensation(const Branch& branch) {
    const auto skipped = journal().skipped_compensation(branch);
    if (!skipped) return;
    kill_job(fmt::format(
        "an earlier run has reacted with step \"{}\" to an exception from outside the steps, and this run takes "
        "another path: move the code that has failed into a step. Then use \"rowq redrive {} --from-step\" with "
        "the first step that must be repeated",
        printable(skipped->label()), key_));
}

void Recorder::check_stop() {
    if (const auto cause = branches_.halted_by()) std::rethrow_exception(cause);
    const auto job = job_.lock();
    if (!job || job->must_stop()) halt(std::make_exception_ptr(Interrupted()));
}

void Recorder::check_stop_in_database() {
    if (confirmed_at_.load() > store_.timeline().now() - max_confirmation_age) return;
    if (store_.read(store_.statements().select_if_job_may_go_on(id_, attempt_, reads_requests_))
            .rows() == 0)
        halt(std::make_exception_ptr(Interrupted()));
    confirmed_at_ = store_.timeline().now();
}

void Recorder::halt(const std::exception_ptr& cause) {
    branches_.halt(cause);
    std::rethrow_exception(cause);
}

void Recorder::kill_job(const std::string& message) {
    halt(std::make_exception_ptr(JobFailure(message, dead_letter())));
}

void Recorder::reject_ended() const {
    const bool leased = store_.described().strategy() == ClaimStrategy::lease;
    store_.reject(
        fmt::format("job {} has ended elsewhere, so its step was not stored", key_),
        leased ? ErrorCode::lease_lost : ErrorCode::lock_lost);
}

Effects Recorder::statements_to_store(Record& record) {
    const std::lock_guard lock(mutex_);
    record.ended = journal().next_position(std::max(record.ended, store_.next_serial()));
    Effects changes;
    // Otherwise a step with the attempt or the time in its name would renew the attempts for ever.
    if (!has_caught_up_) has_caught_up_ = !journal().unreached_latest();
    if (is_progress(record) && has_caught_up_ && !has_progressed_)
        changes = store_.store_record(
            key_, {.name = progress_name(incarnation_),
                   .value = std::to_string(attempt_),
                   .ended = record.ended,
                   .stored_as = progress_stored_as_});
    std::ranges::move(store_.store_record(key_, record), std::back_inserter(changes));
    // Merged with the insert before it, this one would have no count of its own.
    changes.back().query = std::exchange(changes.back().inserts, nullptr)->front();
    if (record.name.type == StepName::Type::step) confirmed_at_ = runtime::Time::min();
    return changes;
}

// The work is done, so a step is stored even if its job has to stop. Giving up would repeat that work,
// so an outage is waited out, as for an ack, until the job has to stop. If the reply to an earlier
// try was lost, the next one finds the stored value.
std::optional<std::string> Recorder::store(Record& record) {
    constexpr Backoff backoff{std::chrono::milliseconds(50), std::chrono::seconds(1)};
    // About five minutes. A claim can outlive the failure, if only new connections are refused.
    constexpr int max_tries = 300;
    const auto changes = statements_to_store(record);
    for (int tries = 1;; ++tries) try {
            return try_to_store(record, changes);
        } catch (const Error& error) {
            const bool is_unreachable = error.code() == ErrorCode::connect ||
                                        error.connection_lost() ||
                                        error.cause() == ErrorCause::read_only;
            const auto job = job_.lock();
            if (!is_unreachable || tries == max_tries || !job || job->must_stop()) throw;
            runtime::pause(backoff.delay(tries));
        }
}

std::optional<std::string> Recorder::try_to_store(Record& record, const Effects& changes) {
    const bool is_stored = changes.size() == 1 && store_if_job_may_go_on(record);
    if (!is_stored && store_.write(changes).back().affected == 0) return first_value(record);
    stored(record);
    return record.value;
}

bool Recorder::store_if_job_may_go_on(const Record& record) {
    const bool is_value =
        record.name.type == StepName::Type::step && record.state == Record::State::done;
    const bool is_stored = writer_.store_if_job_may_go_on(
        {store_.promise_of(key_, record), id_, attempt_, reads_requests_, is_value});
    confirmed_at_ = is_stored ? store_.timeline().now() : runtime::Time::min();
    return is_stored;
}

void Recorder::stored(Record& record) {
    record.stored_as = record.ended;
    if (!is_progress(record) || !has_caught_up_ || has_progressed_.exchange(true)) return;
    if (const auto job = job_.lock()) job->renew_attempts(attempt_ - 1);
}

std::optional<std::string> Recorder::first_value(const Record& own) {
    auto rows = WorkflowSql::read_promises(
        store_.read(store_.statements().select_promise(store_.promise_of(key_, own))));
    if (rows.empty()) reject_ended();
    auto first = Record::decode(std::move(rows.front())).value();
    if (first.state != Record::State::done || own.state != first.state ||
        own.arguments != first.arguments)
        halt(std::make_exception_ptr(Interrupted()));
    return std::move(first.value);
}

std::string Recorder::find_or_store(const StepName& name, std::string value) {
    if (const auto found = find(name)) return found->value.value_or("");
    std::unique_lock lock(mutex_);
    Record record{
        .name = name,
        .value = std::move(value),
        .began = journal().next_position(store_.next_serial())};
    lock.unlock();
    record.value = store(record);
    lock.lock();
    journal().add(record);
    return record.value.value_or("");
}

std::string Recorder::failed_parents(std::string now_failed) {
    const std::lock_guard lock(mutex_);
    if (failed_parents_) return *failed_parents_;
    auto record = journal().next(StepName::Type::parents, "parents", {}, {}).record;
    if (record.state == Record::State::seen) journal().open_failure(record, {});
    if (record.state != Record::State::retry)
        return failed_parents_.emplace(record.value.value_or(""));
    record.value = now_failed;
    record.began = record.ended = journal().next_position(store_.next_serial());
    if (!now_failed.empty()) journal().open_failure(std::move(record), {});
    return failed_parents_.emplace(std::move(now_failed));
}

void Recorder::add_cutoffs(Journal::Changes& changes) {
    const auto stored = journal().find(cutoffs_name(incarnation_));
    if (const int count = branches_.cutoffs(); count > 0)
        changes.stored.push_back(
            {.name = cutoffs_name(incarnation_),
             .value = std::to_string(count),
             .ended = journal().next_position(store_.next_serial()),
             .stored_as = stored ? stored->stored_as : 0});
    else if (stored)
        changes.removed.push_back(*stored);
}

// A job can be released or cancelled at a shutdown, while a call still holds a mutex. Nothing has depended
// on an open failure that is not stored, so those events need no change.
void Recorder::add_effects(lifecycle::Event event, Effects& effects) {
    using enum lifecycle::Event;
    if (!is_loaded_ || event == release || event == cancel || event == remove) return;
    const std::lock_guard storing(storing_failures_);
    const std::lock_guard lock(mutex_);
    auto changes = journal().settle(event);
    if (event == wait) add_cutoffs(changes);
    for (const auto& record : changes.stored)
        std::ranges::move(store_.store_record(key_, record), std::back_inserter(effects));
    for (const auto& record : changes.removed)
        effects.push_back(store_.remove_record(key_, record));
    if (store_.described().keeps_done_jobs() && (event == ack || event == drop)) {
        auto end = store_.promise_of(key_, {.ended = store_.next_serial()});
        end.name = end_of_steps;
        effects.push_back(Store::insert(store_.statements().add_promises, end));
    }
}

} // namespace rowq::detail::workflow

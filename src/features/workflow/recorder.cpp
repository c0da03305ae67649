#include "features/workflow/recorder.hpp"

#include "core/foundation/base/backoff.hpp"
#include "features/workflow/former_dead_letters.hpp"
#include "features/workflow/sql/jobs.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/steps.hpp"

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

RecordKey progress_key(const std::string& incarnation) {
    return {incarnation, RecordKey::Type::progress};
}

// A redrive counts from 1 again, so progress in a later attempt than the present one is out of date.
int attempts_before(const std::optional<Record>& progress, int attempt) {
    if (!progress) return 0;
    const int latest = parse_number<int>(progress->value.value_or("")).value_or(1);
    return latest >= 1 && latest <= attempt ? latest - 1 : 0;
}

// A sleep and a parallel call are stored when they begin, which is no progress yet.
bool is_progress(const Record& record) {
    return record.state == Record::State::done &&
           (record.is_step() ||
            (record.call.is_wait() && record.call.type != CallName::Type::sleep));
}

// A handler that has written in an open transaction holds SQLite's only write lock.
Error with_hint_at_own_lock(const Error& error) {
    return {
        error.code(),
        error.text() +
            "; if the handler has a transaction open around its step, end that first, and let the "
            "step commit by itself: job.using(connection=connection).step(...) in Python, or "
            "flow.step(name, connection, ...) in C++",
        error.details()};
}

} // namespace

void Recorder::watch(const std::shared_ptr<consume::Job>& job) {
    std::call_once(is_watching_, [&] {
        job_ = job;
        attempt_ = job->attempt();
        reads_requests_ = job->can_be_cancelled();
        confirmed_at_ = job->started_at();
    });
}

std::shared_ptr<consume::Job> Recorder::job() {
    auto job = job_.lock();
    if (!job) halt(std::make_exception_ptr(Interrupted()));
    return job;
}

bool Recorder::has_given_up() const {
    const auto job = job_.lock();
    return job && job->has_given_up();
}

Journal& Recorder::journal() {
    if (!journal_) load();
    return journal_.value();
}

void Recorder::load() {
    store_.confirm_time();
    const auto& sql = store_.statements();
    const Names owners{owner::of(owner::steps, store_.key_of(id_))};
    const Effects reads{
        store_.bound(sql::select_promises(sql, owners, true)),
        store_.bound(sql::select_job_and_headers(sql, id_))};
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
            removals.push_back(store_.bound(sql::remove_step(sql, old)));
        store_.write(removals);
    }
    incarnation_ = rows.begin()->second.incarnation;
    mark_ = store_.mark_journal(rows.begin()->second);
    constexpr std::int64_t max_version = INT64_MAX - INT32_MAX; // rows are untrusted
    std::vector<Record> records;
    for (auto& row : found) {
        auto record = Record::decode(std::move(row));
        was_deadline_lifted_ |= record && record->lifts_deadline(incarnation_);
        if (!record || record->key.incarnation != incarnation_) continue;
        last_version_ = std::max(last_version_, std::min(record->version, max_version));
        if (record->key.type == RecordKey::Type::progress) progress_ = record;
        if (record->key.type == RecordKey::Type::parents) parents_ = record;
        if (record->key.type == RecordKey::Type::dead_letter) dead_letter_ = record;
        if (record->key.type == RecordKey::Type::first_due) first_due_ = record;
        records.push_back(std::move(*record));
    }
    journal_.emplace(incarnation_, std::move(records));
    has_journal_ = !journal_->is_empty();
    is_loaded_ = true;
}

void Recorder::read_records() {
    if (is_loaded_) return;
    const std::lock_guard lock(mutex_);
    static_cast<void>(journal());
}

const std::string& Recorder::incarnation() {
    read_records();
    return incarnation_;
}

bool Recorder::was_deadline_lifted() {
    read_records();
    return was_deadline_lifted_;
}

int Recorder::renewed_attempts(int attempt) {
    read_records();
    const std::lock_guard lock(mutex_);
    return attempts_before(progress_, attempt);
}

Timestamp Recorder::first_due_time(Timestamp due_at, int attempt) {
    const std::lock_guard lock(mutex_);
    const bool is_retry = !journal().is_empty() || attempt > 1; // that of a step uses no attempt
    if (first_due_ && is_retry) return first_due_->until.value_or(due_at);
    // A redrive counts the attempts from 1 again, so such a record is out of date.
    if (first_due_) store_.write({store_.remove_record(key_, *first_due_)});
    first_due_ = {
        .key = {incarnation_, RecordKey::Type::first_due},
        .until = due_at,
        .version = store_.next_serial()};
    return due_at;
}

void Recorder::apply_earlier_progress() {
    const int renewed = attempts_before(progress_, attempt_);
    if (progress_ && renewed == 0) {
        store_.write({store_.remove_record(key_, *progress_)});
        progress_.reset();
    }
    if (const auto job = job_.lock()) job->renew_attempts(renewed);
    has_progressed_ = renewed == attempt_ - 1;
}

Journal& Recorder::journal_for_call() {
    auto& loaded = journal();
    if (!has_made_call_) apply_earlier_progress();
    has_made_call_ = true;
    has_journal_ = true;
    return loaded;
}

Entry Recorder::find(const CallName& call, const Names& members) {
    const std::lock_guard lock(mutex_);
    return journal_for_call().find(call, members);
}

void Recorder::update(Entry entry) noexcept {
    const std::lock_guard lock(mutex_);
    if (journal_) journal_->update(std::move(entry));
}

bool Recorder::added(const std::string& name, const std::string& key) {
    const std::lock_guard lock(mutex_);
    return journal_for_call().added(name, key);
}

bool Recorder::removed(const std::string& name, const std::string& key) {
    const std::lock_guard lock(mutex_);
    return journal_for_call().removed(name, key);
}

void Recorder::check_complete(const std::string& queue) {
    if (!is_loaded_) return;
    const std::lock_guard lock(mutex_);
    const auto is_dead_letter = [&] {
        return dead_letter_ ? dead_letter_->value == queue
                            : is_former_dead_letter_queue(store_, queue);
    };
    if (has_made_call_ || (!journal().is_empty() && !is_dead_letter())) journal().check_complete();
}

void Recorder::check_stop() {
    gate_.throw_if_halted();
    if (job()->must_stop()) halt(std::make_exception_ptr(Interrupted()));
}

void Recorder::check_stop_in_database() {
    check_stop();
    if (confirmed_at_.load() > store_.timeline().now() - max_confirmation_age) return;
    const auto query =
        sql::select_if_job_may_go_on(store_.statements(), id_, attempt_, reads_requests_);
    bool may_go_on = false;
    wait_out_outage([&] { may_go_on = store_.read(query).rows() > 0; });
    if (!may_go_on) halt(std::make_exception_ptr(Interrupted()));
    confirmed_at_ = store_.timeline().now();
    check_stop();
}

void Recorder::halt(const std::exception_ptr& cause) {
    gate_.halt(cause);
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

std::int64_t Recorder::next_version() {
    const std::lock_guard lock(mutex_);
    return last_version_ = std::max(last_version_ + 1, store_.next_serial());
}

Effects Recorder::statements_for_progress(const Record& record) {
    if (!is_progress(record) || has_progressed_) return {};
    const std::lock_guard lock(mutex_);
    return store_.store_record(
        key_, {.key = progress_key(incarnation_),
               .value = std::to_string(attempt_),
               .version = record.version,
               .stored_as = progress_ ? progress_->stored_as : 0});
}

Effects Recorder::statements_to_store(Record& record) {
    record.version = std::max(record.version, next_version());
    auto changes = statements_for_progress(record);
    std::ranges::move(store_.store_record(key_, record), std::back_inserter(changes));
    // Merged with the insert before it, this one would have no count of its own.
    changes.back().query = std::exchange(changes.back().inserts, nullptr)->front();
    if (record.is_step()) confirmed_at_ = runtime::Time::min();
    return changes;
}

// Repeats `work` during an outage, until the job has to stop. A statement that times out behind a lock on the job
// table has lost its connection too.
void Recorder::wait_out_outage(const std::function<void()>& work) const {
    constexpr Backoff backoff{std::chrono::milliseconds(50), std::chrono::seconds(1)};
    // About five minutes. A claim can outlive the failure, if only new connections are refused.
    constexpr int max_tries = 300;
    for (int tries = 1;; ++tries) try {
            return work();
        } catch (const Error& error) {
            const bool is_unreachable = error.code() == ErrorCode::connect ||
                                        error.connection_lost() ||
                                        error.cause() == ErrorCause::read_only;
            const auto job = job_.lock();
            if (!is_unreachable || tries == max_tries || !job || job->must_stop()) throw;
            runtime::pause(backoff.delay(tries));
        }
}

// The work is done, so a step is stored even if its job has to stop. Giving up would repeat that work. If the
// reply to an earlier try was lost, the next one finds the stored value.
Record Recorder::store(Record record) try {
    const auto changes = statements_to_store(record);
    Record stored;
    wait_out_outage([&] { stored = try_to_store(record, changes); });
    return stored;
} catch (const Error& error) {
    if (store_.database()->kind() == db::Kind::sqlite &&
        error.cause() == ErrorCause::lock_not_available)
        throw with_hint_at_own_lock(error);
    throw;
}

Record Recorder::try_to_store(Record& record, const Effects& changes) {
    const bool is_stored = changes.size() == 1 && store_if_job_may_go_on(record);
    if (!is_stored && store_.write(changes).back().affected == 0) return first_stored(record);
    stored(record);
    return record;
}

bool Recorder::store_if_job_may_go_on(const Record& record) {
    const bool is_value = record.is_step() && record.state == Record::State::done;
    const bool is_stored = writer_.store_if_job_may_go_on(
        {store_.promise_of(key_, record), id_, attempt_, reads_requests_, is_value});
    confirmed_at_ = is_stored ? store_.timeline().now() : runtime::Time::min();
    return is_stored;
}

void Recorder::stored(Record& record) {
    record.stored_as = record.version;
    if (!is_progress(record) || has_progressed_.exchange(true)) return;
    if (const auto job = job_.lock()) job->renew_attempts(attempt_ - 1);
}

void Recorder::stored_elsewhere(Record& record) {
    confirmed_at_ = runtime::Time::min();
    if (const auto changes = statements_for_progress(record); !changes.empty())
        store_.write(changes);
    stored(record);
}

Record Recorder::read(const Record& own) {
    auto rows = WorkflowSql::read_promises(
        store_.read(sql::select_promise(store_.statements(), store_.promise_of(key_, own))));
    if (rows.empty()) reject_ended();
    return Record::decode(std::move(rows.front())).value();
}

// Of another worker's record, only a value can take the place of this run's. Anything else needs a replay.
Record Recorder::first_stored(const Record& own) {
    auto first = read(own);
    const bool are_values = is_progress(first) && is_progress(own) && first.call == own.call;
    if (first.version != own.version && !are_values) halt(std::make_exception_ptr(Interrupted()));
    return first;
}

// A job that is done stays done, so there is nothing to store unless a parent has failed.
std::string Recorder::failed_parents(std::string now_failed) {
    std::unique_lock lock(mutex_);
    static_cast<void>(journal());
    if (parents_ || now_failed.empty()) return parents_ ? parents_->value.value_or("") : "";
    lock.unlock();
    Record own{
        .key = {incarnation_, RecordKey::Type::parents, 0, "parents"},
        .value = std::move(now_failed),
        .version = next_version()};
    own.stored_as = own.version;
    const auto insert =
        Store::insert(store_.statements().add_promises, store_.promise_of(key_, own));
    auto first = store_.write({insert}).back().affected > 0 ? std::move(own) : read(own);
    lock.lock();
    return parents_.emplace(std::move(first)).value.value_or("");
}

void Recorder::end_journal(Effects& effects) {
    if (!is_loaded_) return;
    auto end = store_.promise_of(key_, {.version = store_.next_serial()});
    end.name = end_of_steps;
    effects.push_back(Store::insert(store_.statements().add_promises, end));
}

// A job can be released or cancelled at a shutdown, while a call still holds the mutex. So only a death takes it.
void Recorder::add_effects(
    lifecycle::Event event, const std::string& dead_letter_queue, Effects& effects) {
    using enum lifecycle::Event;
    if (!is_loaded_) return;
    const bool is_done = event == ack || event == drop;
    if (!is_done && has_journal_ && mark_) effects.push_back(*mark_);
    if (first_due_ && event == retry_later && first_due_->stored_as == 0)
        effects.push_back(store_.store_record(key_, *first_due_).front());
    if (first_due_ && (event == expire || event == die))
        effects.push_back(store_.forget_first_due(key_, incarnation_));
    if (event == die) add_effects_of_death(dead_letter_queue, effects);
}

void Recorder::add_effects_of_death(const std::string& dead_letter_queue, Effects& effects) {
    const std::lock_guard lock(mutex_);
    auto records = journal().reopened_failures();
    if (!dead_letter_queue.empty() && !journal().is_empty())
        records.push_back(
            {.key = {incarnation_, RecordKey::Type::dead_letter},
             .value = dead_letter_queue,
             .stored_as = dead_letter_ ? dead_letter_->stored_as : 0});
    for (auto& record : records) {
        record.version = ++last_version_;
        std::ranges::move(store_.store_record(key_, record), std::back_inserter(effects));
    }
    // No entry depends on how the parents had ended, so a redrive may look again.
    if (parents_ && journal().is_empty()) effects.push_back(store_.remove_record(key_, *parents_));
}

} // namespace rowq::detail::workflow

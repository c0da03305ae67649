#include "core/engine/consume/deliver/job.hpp"

#include "core/engine/consume/deliver/completer.hpp"
#include "core/foundation/base/json_object.hpp"
#include "core/model/lifecycle/failed_step.hpp"

#include <rowq/internal/database.hpp>
#include <rowq/internal/text.hpp>

#include <algorithm>
#include <exception>
#include <utility>

namespace rowq::detail::consume {

namespace {

struct HashColumnValue {
    template <class T>
    std::size_t operator()(const T& value) const {
        return std::hash<T>()(value);
    }
    std::size_t operator()(const Headers& text) const { return std::hash<std::string>()(text); }
    std::size_t operator()(const Timestamp& time) const {
        return (*this)(time.time_since_epoch().count());
    }
    std::size_t operator()(const Bytes& bytes) const {
        return (*this)(std::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size()));
    }
};

// A settlement may add the marker, and the database may then change the order of the headers. That
// must not reset the attempts of a job that are counted in memory.
std::size_t hash_without_marker(const std::string& headers) {
    const HashColumnValue hash;
    std::size_t sum = 0;
    for (const auto& one : split_json_object(headers).value_or(JsonMembers())) {
        if (one.name != lifecycle::Marker::header) sum += hash(one.name) * 31 + hash(one.json);
    }
    return sum;
}

std::size_t fingerprint_of(const Content& content, const TableSpec& table) {
    const HashColumnValue hash;
    std::size_t result =
        content.row_json_hash ? *content.row_json_hash : std::visit(hash, content.payload);
    const auto mix = [&](std::size_t part) { result = result * 1'000'003 + part; };
    mix(hash(content.incarnation));
    mix(table.has(Role::attempt) ? hash(content.headers) : hash_without_marker(content.headers));
    mix(hash(content.queue));
    mix(hash(content.kind));
    mix(hash(content.partition_key));
    for (const auto& value : content.row) mix(std::visit(hash, value));
    return result;
}

} // namespace

// A trace has the message too, and ends with the cause by which errors are grouped.
JobFailure as_job_failure(const StepFailed& failure, Outcome outcome) {
    auto text = std::string(lifecycle::failed_step_prefix) + failure.step() + "\" failed";
    if (failure.code() != StepFailed::Contents().code) text += " with " + failure.code();
    if (failure.trace().empty()) text.append(": ").append(failure.what());
    return JobFailure(text, outcome, failure.trace());
}

lifecycle::Event Decision::event() const noexcept {
    using To = lifecycle::Event;
    if (termination) return termination->event;
    if (!outcome) return To::release;
    switch (outcome->type()) {
    case Outcome::Type::ack: return To::ack;
    case Outcome::Type::drop: return To::drop;
    case Outcome::Type::retry: return To::retry;
    case Outcome::Type::retry_after: return To::retry_later;
    case Outcome::Type::dead_letter: return To::die;
    case Outcome::Type::snooze: break;
    }
    return lifecycle::is_wait_mark(due_at) ? To::wait : To::snooze;
}

Job::Job(
    std::unique_ptr<claim::ClaimedJob> held, const TableSpec& table, int max_attempts,
    std::weak_ptr<Completer> completer, runtime::Timeline timeline)
    : DeliveryState(std::move(held->content)),
      ScheduledJob(content, max_attempts, held->place > 0),
      completer_(std::move(completer)),
      timeline_(std::move(timeline)),
      table_(table.name()),
      signal_(held->signal),
      sequence_(held->sequence),
      fingerprint_(fingerprint_of(content, table)),
      held_(std::move(held)) {
    // The settlement needs these parts of the content that was moved out.
    held_->content.id = content.id;
    held_->content.incarnation = content.incarnation;
    if (table.all_fifo_groups()) held_->content.queue = content.queue;
}

std::unique_ptr<claim::ClaimedJob> Job::take(const Decision& decision, SettledCallback callback) {
    const std::lock_guard lock(mutex_);
    if (!held_) return nullptr;
    if (transaction_) transaction_->close();
    decision_ = decision;
    ended_at_.store(timeline_.now(), std::memory_order_relaxed);
    if (callback) callback_ = std::move(callback);
    return std::move(held_);
}

bool Job::was_taken() const {
    const std::lock_guard lock(mutex_);
    return !held_;
}

void Job::attach(std::shared_ptr<Attachment> attachment) noexcept {
    attachment_ = std::move(attachment);
    attached_.store(attachment_.get(), std::memory_order_release);
}

std::shared_ptr<Attachment> Job::require_attachment() {
    const auto completer = live_completer();
    if (!completer) throw closed_error();
    const std::lock_guard lock(mutex_);
    if (!attachment_) attach(completer->config().attach(content, true));
    return attachment_;
}

void Job::log(std::string_view text) {
    if (!record || !process_.is_current()) return;
    const std::lock_guard lock(mutex_);
    if (held_) record->log(text);
}

std::unique_ptr<DeliveryRecord> Job::copy_record() const {
    const std::lock_guard lock(mutex_);
    return held_ ? record->copy() : nullptr;
}

void Job::set_progress(double fraction, std::string_view message) {
    constexpr std::size_t max_bytes = 200;
    auto stored = shortened(mask_passwords(message), max_bytes);
    const std::lock_guard lock(mutex_);
    progress_ = {fraction > 0 ? std::min(fraction, 1.0) : 0, std::move(stored)};
}

std::optional<JobProgress> Job::progress() const {
    const std::lock_guard lock(mutex_);
    return progress_;
}

bool Job::expired(Timestamp now) {
    const std::lock_guard lock(mutex_);
    return held_ && held_->ended(now);
}

bool Job::may_be_taken(Timestamp now) {
    const std::lock_guard lock(mutex_);
    return held_ && held_->may_be_taken(now);
}

void Job::free_connection() noexcept {
    const std::lock_guard lock(mutex_);
    if (held_) held_->free_resources();
}

void Job::free_payload() noexcept {
    content.headers = std::string();
    content.payload = Null();
    content.row = std::vector<Value>();
}

void Job::override_attempt(int attempt) {
    const std::lock_guard lock(mutex_);
    if (!held_) return;
    attempt_was_raised_ = attempt > content.attempt;
    content.attempt = attempt;
}

bool Job::handler_has_connection() const {
    const std::lock_guard lock(mutex_);
    return transaction_ && transaction_->native_in_use();
}

std::shared_ptr<TxState> Job::open_transaction() { return open_transaction_with({}); }

std::shared_ptr<TxState> Job::open_transaction_with(std::span<Job* const> others) {
    const std::lock_guard lock(mutex_);
    if (!held_) throw closed_error();
    held_->open_transaction();
    transaction_ = held_->transaction;
    for (Job* other : others) {
        const std::lock_guard other_lock(other->mutex_);
        if (!other->held_) throw other->closed_error();
        held_->share_transaction(*other->held_);
        other->transaction_ = transaction_;
    }
    return transaction_;
}

void Job::begin_call(const Clock& clock) {
    started_at_ = timeline_.now();
    if (content.due_at) wait_time_ = std::max(clock.now() - *content.due_at, Duration::zero());
    ran_ = true;
    handler_thread_ = std::this_thread::get_id();
}

Job::Duration Job::run_time() const noexcept {
    const Time end = ended_at_.load(std::memory_order_relaxed);
    return std::chrono::duration_cast<Duration>(
        (end == Time::max() ? timeline_.now() : end) - started_at_);
}

bool Job::interrupt(Interruption reason) {
    const auto bit = static_cast<unsigned>(reason);
    if ((interruptions_.fetch_or(bit) & bit) != 0) return false;
    signal_->request_stop();
    return true;
}

// A handler can read the reason for an abort before the tokens have been triggered.
bool Job::has_given_up() const {
    return signal_->has_stopped_token() ||
           (heeds_abort && (signal_->abort_requested() || interruptions_ != 0 || maybe_lost()));
}

bool Job::must_stop() {
    const auto completer = live_completer();
    return !completer || completer->policy().must_stop(*this);
}

JobPolicy Job::policy() const {
    const auto completer = live_completer();
    if (!completer) throw closed_error();
    return completer->config().policies.of(content);
}

void Job::report_failed_step(const JobFailure& failure, bool ends_run) const {
    if (const auto completer = live_completer())
        completer->policy().report_failed_step(*this, failure, ends_run);
}

bool Job::can_be_cancelled() const {
    const auto completer = live_completer();
    return completer && completer->policy().reads_cancel_requests();
}

bool Job::end_call() noexcept {
    handler_thread_ = std::thread::id{};
    return dropped_while_unwinding_;
}

void Job::settle(Outcome outcome) {
    process_.check("delivery");
    const auto completer = live_completer();
    if (!completer) throw closed_error();
    completer->settle_owned(*this, outcome, Completer::Caller::waits);
    std::unique_lock lock(mutex_);
    result_published_.wait(lock, [this] { return has_result_; });
    if (error_) throw Error(*error_);
}

void Job::settle_async(Outcome outcome, SettledCallback callback) {
    try {
        process_.check("delivery");
        const auto completer = live_completer();
        if (!completer) throw closed_error();
        completer->settle_owned(*this, outcome, Completer::Caller::continues, callback);
    } catch (const Error& error) {
        if (callback) callback(&error);
    }
    free_payload();
}

void Job::fail(const std::exception& error) {
    if (const auto completer = live_completer()) completer->fail_owned(*this, error);
    free_payload();
}

void Job::release_unsettled() noexcept {
    // The handler is throwing: keep the job unsettled, so the failure policy can pick its outcome.
    if (handler_thread_.load() == std::this_thread::get_id() && std::uncaught_exceptions() > 0)
        dropped_while_unwinding_ = true;
    else if (const auto completer = live_completer())
        completer->drop(*this);
}

void Job::settled(const std::exception_ptr& failure) noexcept {
    if (transaction_ && !failure && decision_.outcome == ack()) transaction_->committed();
    if (attachment() != nullptr && !failure) attachment()->committed(decision_);
    if (const auto completer = live_completer()) completer->on_settled(*this, failure);
}

void Job::publish_result(std::optional<Error> error) noexcept {
    {
        const std::lock_guard lock(mutex_);
        error_ = std::move(error);
        has_result_ = true;
        result_published_.notify_all();
    }
    if (!callback_) return;
    const claim::CallbackScope scope;
    std::exchange(callback_, nullptr)(error_ ? &*error_ : nullptr);
}

bool Job::wait_until_settled(runtime::Deadline deadline) const {
    std::unique_lock lock(mutex_);
    return deadline.wait(result_published_, lock, [this] { return has_result_; }) && !error_;
}

std::shared_ptr<Completer> Job::live_completer() const noexcept {
    return process_.is_current() ? completer_.lock() : nullptr;
}

Error Job::closed_error() const {
    return Error(
               ErrorCode::closed, "the broker has stopped and released this job for redelivery; "
                                  "this call had no effect")
        .at(table_, content.queue.empty() ? table_ : content.queue, id());
}

} // namespace rowq::detail::consume

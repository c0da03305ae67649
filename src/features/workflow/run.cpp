#include "features/workflow/run.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "features/workflow/death_hooks.hpp"
#include "features/workflow/sql/waits.hpp"

#include <rowq/failure.hpp>
#include <rowq/internal/database.hpp>

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

thread_local const Run* Run::in_step = nullptr;

bool TestReplays::begin_for(const Id& job) {
    if (!*is_enabled_) return false;
    const std::lock_guard lock(mutex_);
    jobs_.insert(job);
    return true;
}

bool TestReplays::covers(const Id& job) {
    if (!*is_enabled_) return false;
    const std::lock_guard lock(mutex_);
    return jobs_.contains(job);
}

Run::Run(
    std::shared_ptr<const RunContext> shared, const Content& job, Marker found,
    const consume::JobPolicy& policy)
    : context(std::move(shared)),
      id(job.id),
      marker(std::move(found)),
      row_{id, lifecycle::State::running, job.queue, marker},
      death_hook_(find_death_hook(context->death_hooks, job.queue, job.kind)),
      attempt_(job.attempt),
      due_at_(job.due_at),
      expires_(is_death_hook(job.headers) ? std::nullopt : policy.expires) {
    row_.incarnation = lifecycle::stored_incarnation(job.incarnation);
    if (death_hook_ == nullptr) return;
    row_.kind = job.kind;
    row_.headers = job.headers;
}

void Run::prepare() try {
    if (failure_) throw Error(*failure_);
    if (std::exchange(prepared_, true)) return;
    store.statements();
    store.confirm_time();
    if (marker.has_journal || context->replays->covers(id)) recorder.read_records();
    if (marker.has_parents) wait_for_parents();
    if (!halted_by()) deadline_ = read_deadline();
} catch (const Error& error) {
    failure_ = error;
    throw;
}

// That a job is due is only a hint that its parents have ended: anyone may have changed its due time.
void Run::wait_for_parents() {
    parents_ = WorkflowSql::read_waits(store.read(sql::parent_waits_of(store.statements(), key)));
    std::ranges::sort(parents_, {}, &Wait::ordinal);
    Names owners;
    for (const auto& wait : parents_) owners.push_back(wait.owner);
    if (judge(parents_, Reader(store).outcomes(owners), store.now()).kind == Verdict::Kind::ready)
        return;
    store.require_waiting();
    gate.suspend(parents_);
}

// A job's own deadline takes precedence over the worker's setting.
std::optional<Timestamp> Run::read_deadline() {
    if (!marker.expires_at && !expires_) return std::nullopt;
    store.require_steps();
    if (recorder.was_deadline_lifted()) return std::nullopt;
    if (marker.expires_at || !due_at_) return marker.expires_at;
    return recorder.first_due_time(*due_at_, attempt_) + expires_.value();
}

bool Run::is_overdue() const { return deadline_ && *deadline_ <= store.now(); }

// A step may settle its own delivery. Any other open call could still fail, or need a wait.
void Run::close(bool has_succeeded) noexcept {
    try {
        const auto open = gate.open_call();
        if (has_succeeded && open && in_step != this)
            throw JobFailure("the handler has returned during " + open->described());
        if (has_succeeded && !open && !halted_by() && !context->has_batches)
            recorder.check_complete(row_.queue);
    } catch (...) {
        gate.halt(std::current_exception());
    }
    gate.close();
}

// A step that settles its own delivery would wait for itself.
bool Run::after_open_call(std::function<void()> action) {
    return in_step != this && gate.after_open_call(std::move(action));
}

void Run::add_effects(const consume::Decision& decision, Effects& effects) noexcept {
    using enum lifecycle::Event;
    if (!store.is_open()) return; // the control tables cannot be used, so the row tells all
    const auto event = decision.event();
    const std::lock_guard lock(mutex_);
    EventDetails details;
    if (event == ack) details = std::move(result_);
    if (event == die)
        details = {decision.failure ? decision.failure->last_error : "", context->dead_letter};
    if (event == die && decision.failure)
        details.attempt = static_cast<int>(decision.failure->attempt);
    details.death_hook = death_hook_;
    add_event_effects(store, event, row_, effects, std::move(details));

    if (event == wait) add_waits(effects);
    const bool moves_to_queue = store.described().moves_dead_letters_to_queue();
    if ((event == ack || event == drop) && context->keeps_done_jobs) recorder.end_journal(effects);
    recorder.add_effects(event, moves_to_queue ? context->dead_letter : "", effects);
}

// The settlement writes the waits, so a worker that has lost the job changes nothing.
void Run::add_waits(Effects& effects) {
    const auto version = store.next_serial();
    for (auto& wait : gate.waits()) {
        wait.job = key;
        wait.job_incarnation = incarnation();
        wait.version = version;
        wait.check_at = wait.until.value_or(never_checked);
        effects.push_back(Store::insert(store.statements().replace_waits, wait));
    }
}

void Run::committed(const consume::Decision& decision) noexcept {
    if (death_hook_ != nullptr &&
        lifecycle::find(row_.state, decision.event())->effects.pushes_death_hook)
        store.wake(death_hook_->queue.empty() ? row_.queue : death_hook_->queue);
    if (decision.event() == lifecycle::Event::wait) {
        for (const auto& wait : gate.waits()) context->resolver->notify(wait.until);
    } else if (marker.keep_result && lifecycle::has_effects(decision.event())) {
        context->resolver->notify();
    }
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
        .value_error = "its result was not kept: " +
                       printable(shortened(mask_passwords(reason), max_reason_bytes))};
}

void Run::note_receipt(const std::string& event_owner, std::int64_t version) {
    const std::lock_guard lock(mutex_);
    receipts_[event_owner] = version;
}

bool Run::has_received(const Promise& event) {
    const std::lock_guard lock(mutex_);
    return receipts_.contains(event.owner) && receipts_.at(event.owner) >= event.ordinal;
}

} // namespace rowq::detail::workflow

#include "core/engine/consume/loops/wakeups.hpp"

namespace rowq::detail::consume {

void Wakeups::wake() {
    const std::lock_guard lock(shared_.mutex);
    expects_job_ = queue_.table.has(Role::due_at) && queue_.dialect.capabilities().has_own_clock;
    wake_locked();
    shared_.dispatch(queue_.timeline.now());
}

void Wakeups::wake_locked() {
    admission_.wake();
    intake_.pacer.wake();
}

// A due time that the database's clock has set may lie slightly in the future of the host's. So a wake-up that
// finds nothing is followed by one more claim.
void Wakeups::claim_returned(bool found_jobs, runtime::Time now) {
    if (std::exchange(expects_job_, false) && !found_jobs)
        intake_.pacer.claim_by(now + tuning::clock_skew);
    intake_.pacer.claim_by(std::min(history_.next_expiry(), admission_.next_key_to_return()));
}

void Wakeups::wake_keys(const ChangedKeys& keys) {
    if (!keys) admission_.look_at_key(std::nullopt);
    for (const auto& key : keys.value_or(std::vector<std::string>())) admission_.look_at_key(key);
    if (admission_.selects_keys()) wake();
}

Intake::Load Wakeups::load() const {
    const std::lock_guard lock(shared_.mutex);
    return intake_.load(queue_.timeline.now());
}

void Wakeups::set_notifications(QueuePacer::Notifications state) {
    const std::lock_guard lock(shared_.mutex);
    intake_.pacer.set_notifications(state);
}

void Wakeups::set_process_rate(double jobs_per_second) {
    const std::lock_guard lock(shared_.mutex);
    intake_.pacer.set_process_rate(jobs_per_second);
}

// A poll is wanted even if all workers are busy, so that the first free one knows of the jobs.
std::optional<Wakeups::Poll> Wakeups::next_poll() const {
    const std::lock_guard lock(shared_.mutex);
    if (intake_.claims() > 0 || intake_.is_stopping() || admission_.paused()) return std::nullopt;
    const auto poll = intake_.pacer.next_poll(queue_.timeline.now());
    if (!poll) return std::nullopt;
    return Poll{*poll, question_()};
}

void Wakeups::answer(std::span<const Answer> answers) {
    if (answers.empty()) return;
    for (const auto& one : answers) {
        if (one.kind == Answer::Kind::found_nothing) one.to->errors_.poll_found_nothing();
    }
    const Wakeups& first = *answers.front().to;
    const std::lock_guard lock(first.shared_.mutex);
    const auto now = first.queue_.timeline.now();
    for (const auto& one : answers) one.to->apply(one, now);
    for (const auto& one : answers) one.to->shared_.dispatch(now);
}

void Wakeups::apply(const Answer& answer, runtime::Time now) {
    switch (answer.kind) {
    case Answer::Kind::found_jobs: return wake_locked();
    case Answer::Kind::found_nothing:
        intake_.poll_found_nothing(answer.epoch, now);
        return intake_.pacer.claim_by(history_.next_expiry());
    case Answer::Kind::claim:
        // As a notification would, it makes the claim look everywhere.
        if (intake_.pacer.notifications() == QueuePacer::Notifications::are_paused)
            admission_.wake();
        return intake_.pacer.claim_by(now);
    }
}

void Wakeups::poll_failed(const Error& error) {
    errors_.poll_failed(error);
    const std::lock_guard lock(shared_.mutex);
    intake_.pacer.poll_failed();
    shared_.dispatch(queue_.timeline.now());
}

} // namespace rowq::detail::consume

#include "core/engine/consume/wakeups.hpp"

#include <utility>

namespace rowq::detail::consume {

void Wakeups::wake() {
    const std::lock_guard lock(shared_.mutex);
    wake_locked();
    shared_.dispatch(queue_.timeline.now());
}

void Wakeups::wake_locked() {
    if (queue_.table.has(Role::due_at) && queue_.dialect.capabilities().has_own_clock)
        scheduler_.pacer().expect_clock_skew();
    admission_.wake();
    scheduler_.wake();
}

Scheduler::Load Wakeups::load() const {
    const std::lock_guard lock(shared_.mutex);
    return scheduler_.load(queue_.timeline.now(), shared_.free_shared_workers());
}

void Wakeups::poll_at_pace() {
    const std::lock_guard lock(shared_.mutex);
    scheduler_.pacer().poll_at_pace();
}

void Wakeups::pause_notifications() {
    const std::lock_guard lock(shared_.mutex);
    are_notifications_paused_ = true;
    scheduler_.pacer().stand_in_for_notifications();
}

void Wakeups::resume_notifications() {
    const std::lock_guard lock(shared_.mutex);
    if (std::exchange(are_notifications_paused_, false)) scheduler_.pacer().rely_on_notifications();
}

// A poll is wanted even if all workers are busy, so that the first free one knows of the jobs.
std::optional<Wakeups::Poll> Wakeups::next_poll() const {
    const std::lock_guard lock(shared_.mutex);
    const auto poll = scheduler_.pacer().next_poll();
    if (!poll || scheduler_.stopping() || admission_.paused()) return std::nullopt;
    return Poll{*poll, polls_by_claim_ || claims_.has_bloated_head()};
}

void Wakeups::poll_by_claim() {
    const std::lock_guard lock(shared_.mutex);
    if (are_notifications_paused_) { // as a notification would, it makes the claim look everywhere
        admission_.wake();
        scheduler_.wake();
    }
    scheduler_.pacer().claim_now();
    shared_.dispatch(queue_.timeline.now());
}

void Wakeups::poll_finished(bool jobs_are_due, PollPacer::WakeEpoch epoch) {
    if (!jobs_are_due) errors_.poll_found_nothing();
    const std::lock_guard lock(shared_.mutex);
    const auto now = queue_.timeline.now();
    if (jobs_are_due) {
        admission_.wake();
        scheduler_.poll_found_jobs();
    } else {
        scheduler_.poll_found_nothing(epoch, now);
        scheduler_.pacer().claim_by(history_.next_expiry());
    }
    shared_.dispatch(now);
}

void Wakeups::poll_failed(const Error& error) {
    errors_.poll_failed(error);
    const std::lock_guard lock(shared_.mutex);
    const auto now = queue_.timeline.now();
    if (error.cause() == ErrorCause::read_only) scheduler_.pacer().shorten_backoff();
    scheduler_.poll_failed(now);
    shared_.dispatch(now);
}

} // namespace rowq::detail::consume

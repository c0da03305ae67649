#include "core/engine/consume/schedule/queue_pacer.hpp"

#include <algorithm>

namespace rowq::detail::consume {

// The upper bound keeps multiples of the interval from overflowing.
QueuePacer::QueuePacer(std::chrono::milliseconds poll_interval, std::uint32_t seed) noexcept
    : interval_(std::min<std::chrono::milliseconds>(poll_interval, std::chrono::years(1))),
      random_(seed) {}

void QueuePacer::wake() noexcept {
    is_woken_ = true;
    ++epoch_;
    is_drained_ = false;
}

void QueuePacer::claim_began() noexcept {
    is_woken_ = false;
    deadline_ = Time::max();
}

void QueuePacer::forget_full_claims() noexcept {
    may_have_left_jobs_ = false;
    max_claims_ = 1;
    jobs_in_a_row_ = 0;
}

// A claim that began before the latest wake-up has not seen the jobs that this announced. Another claim may have
// answered that wake-up already, so what it has found must stand.
void QueuePacer::claim_returned(std::size_t jobs, bool full, WakeEpoch began, Time now) noexcept {
    failures_ = 0;
    if (full) {
        may_have_left_jobs_ |= jobs > 0;
        max_claims_ += jobs;
        jobs_in_a_row_ += jobs;
    } else if (began == epoch_) {
        forget_full_claims();
    } else {
        jobs_in_a_row_ = 0;
    }
    looked_at_ = now;
    has_poll_failed_ = false;
    if (jobs == 0) return;
    found_jobs_at_ = now;
    is_drained_ = false;
}

void QueuePacer::claim_failed(ClaimFailure failure, Time now) noexcept {
    is_woken_ = true;
    if (failure == ClaimFailure::not_sent) return;
    forget_full_claims();
    if (now < retry_at_) return; // concurrent failures count once
    if (failure == ClaimFailure::conflict || failure == ClaimFailure::table_locked) failures_ = 0;
    if (failure == ClaimFailure::read_only)
        failures_ = std::min(failures_, tuning::max_doublings_in_failover);
    retry_at_ = now + tuning::claim_backoff.delay(++failures_, jitter());
}

void QueuePacer::job_done(Feedback feedback, Time now) noexcept {
    if (feedback == Feedback::acked) pauses_ = 0;
    if (feedback == Feedback::acked || feedback == Feedback::none) return;
    if (now < paused_until_) return; // concurrent failures count once
    if (feedback == Feedback::failover)
        pauses_ = std::min(pauses_, tuning::max_doublings_in_failover);
    const auto& backoff =
        feedback == Feedback::conflict ? tuning::conflict_backoff : tuning::settlement_backoff;
    paused_until_ = now + backoff.delay(++pauses_, jitter());
}

QueuePacer::Time QueuePacer::next_claim() const noexcept {
    return std::max({expects_jobs() ? Time{} : deadline_, retry_at_, paused_until_});
}

void QueuePacer::set_process_rate(double jobs_per_second) noexcept {
    const auto wait =
        std::chrono::duration<double>(tuning::jobs_per_poll) / std::max(jobs_per_second, 1.0);
    own_pace_ =
        std::clamp(std::chrono::duration_cast<Duration>(wait), tuning::fastest_pace, tuning::pace);
}

bool QueuePacer::has_traffic(Time now) const noexcept {
    const auto interval =
        notifications_ == Notifications::are_missing ? interval_ : tuning::default_poll_interval;
    return found_jobs_at_ && now < *found_jobs_at_ + tuning::quiet_intervals * interval;
}

// Paused notifications would have announced a job at once, so even a long interval must not delay it. Where there
// are none, the interval is the user's choice between cost and delay, and traffic is polled more often.
QueuePacer::Duration QueuePacer::poll_wait(Time now) const noexcept {
    if (has_poll_failed_) return tuning::default_poll_interval;
    if (notifications_ == Notifications::are_paused)
        return std::min(interval_, has_traffic(now) ? own_pace_ : tuning::pace);
    if (notifications_ == Notifications::arrive || !has_traffic(now)) return interval_;
    const auto scaled = interval_ / tuning::polls_per_interval * (1.0 * own_pace_ / tuning::pace);
    return std::min(
        interval_, std::max(std::chrono::duration_cast<Duration>(scaled), tuning::fastest_pace));
}

bool QueuePacer::is_paced(Time now) const noexcept {
    return notifications_ != Notifications::arrive && has_traffic(now) &&
           poll_wait(now) <= tuning::pace;
}

bool QueuePacer::can_await_poll(Time now) const noexcept {
    return !is_woken_ && deadline_ > now && !has_backlog() && is_paced(now);
}

std::optional<QueuePacer::Poll> QueuePacer::next_poll(Time now) const noexcept {
    const Poll poll{looked_at_, poll_wait(now), epoch_};
    if (expects_jobs() && !can_await_poll(now)) return std::nullopt;
    if (deadline_ <= std::max(now, poll.after + poll.wait)) return std::nullopt;
    return poll;
}

void QueuePacer::poll_found_nothing(Time now) noexcept {
    if (can_await_poll(now)) forget_full_claims();
    looked_at_ = now;
    has_poll_failed_ = false;
}

double QueuePacer::jitter() noexcept {
    return std::uniform_real_distribution<double>(0, 1)(random_);
}

} // namespace rowq::detail::consume

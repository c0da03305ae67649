#include "core/engine/consume/poll_pacer.hpp"

#include "core/foundation/base/backoff.hpp"

#include <utility>

namespace rowq::detail::consume {

namespace {

// A claim can also fail because the pool is still backing off. The two delays add up, and together
// they must let work resume within 5 s of a failover.
constexpr std::chrono::milliseconds max_claim_backoff{3'000};

// No two polls are closer than this, unless the poll interval is shorter.
constexpr std::chrono::milliseconds shortest_wait{25};

// A claim whose oldest job has waited this long leaves the pace as it is. The value comes from the
// fleet simulation, in which it gives a median wait of about 20 ms.
constexpr std::chrono::milliseconds target_wait{20};

} // namespace

void PollPacer::poll_at_pace() noexcept {
    rely_on_notifications();
    min_wait_ = std::min(interval_, std::max<Duration>(interval_ / 25, shortest_wait));
}

// The notifications may be for another queue, for other kinds or for delayed jobs. So empty polls do not
// show that other processes keep this subscription's jobs from waiting. Only young jobs do.
void PollPacer::stand_in_for_notifications() noexcept {
    using namespace std::chrono_literals;
    wait_ = min_wait_ = std::min<Duration>(interval_, 40ms);
    max_quiet_wait_ = std::min<Duration>(interval_, 200ms);
    max_wait_ = std::min<Duration>(interval_, 1s);
}

PollPacer::Time PollPacer::next_claim(std::size_t pending_claims) const noexcept {
    if (pending_claims >= concurrency_) return Time::max();
    return state_ == State::active ? paused_until_ : std::max(deadline_, paused_until_);
}

std::optional<PollPacer::Poll> PollPacer::next_poll() const noexcept {
    if (state_ == State::active || deadline_ <= next_poll_) return std::nullopt;
    return Poll{next_poll_, state_ == State::idle ? wait_ : Duration::zero(), epoch_};
}

// The poll may have come early, along with that of another queue, and must not shorten a backoff.
void PollPacer::poll_found_jobs() noexcept {
    was_polled_ = true;
    wake();
    if (state_ == State::failing) claim_by(next_poll_);
}

void PollPacer::poll_found_nothing(Time now, WakeEpoch epoch, double jitter) noexcept {
    if (epoch != epoch_ || !next_poll()) return;
    was_polled_ = true;
    become_idle(now, jitter);
}

void PollPacer::found_jobs(std::optional<Duration> longest_wait) noexcept {
    expects_skew_ = false;
    seen_wait_ = std::max(seen_wait_, std::optional(longest_wait.value_or(Duration::max())));
}

void PollPacer::claim_was_full() noexcept {
    failures_ = 0;
    full_claims_ = std::min(full_claims_ + 1, backlog_threshold);
    concurrency_ = std::min(concurrency_ * 2, max_concurrency_);
    state_ = State::active;
}

void PollPacer::claim_was_short(Time now, WakeEpoch epoch, double jitter) noexcept {
    failures_ = 0;
    full_claims_ = 0;
    concurrency_ = 1;
    deadline_ = Time::max();
    if (epoch == epoch_)
        become_idle(now, jitter);
    else
        state_ = State::active;
}

void PollPacer::become_idle(Time now, double jitter) noexcept {
    state_ = State::idle;
    failures_ = 0;
    // A claim after a wake-up comes early, so young jobs or none do not mean that polls are too frequent.
    const double max_factor = std::exchange(was_polled_, false) ? 2 : 1;
    const auto seen = std::exchange(seen_wait_, std::nullopt);
    const double factor =
        seen ? std::min(1.0 * target_wait / std::max(*seen, Duration(1)), max_factor) : max_factor;
    const Duration longest = seen ? max_wait_ : std::max(wait_, max_quiet_wait_);
    wait_ = std::min(std::chrono::duration_cast<Duration>(wait_ * factor), longest);
    if (seen) wait_ = std::max(wait_, min_wait_);
    if (std::exchange(expects_skew_, false)) wait_ = std::min<Duration>(interval_, shortest_wait);
    next_poll_ = now + std::chrono::duration_cast<Time::duration>(wait_ * (1 - jitter / 4));
}

void PollPacer::claim_failed(Time now, double jitter) noexcept {
    deadline_ = Time::max();
    if (state_ == State::failing && now < next_poll_) return; // concurrent failures count once
    state_ = State::failing;
    full_claims_ = 0;
    concurrency_ = 1;
    next_poll_ = now + Backoff{first_backoff, max_claim_backoff}.delay(++failures_, jitter);
}

void PollPacer::claim_was_contended(Time now, double jitter) noexcept {
    failures_ = 0;
    claim_failed(now, jitter);
}

void PollPacer::shorten_backoff() noexcept {
    constexpr int max_doublings = 3;
    failures_ = std::min(failures_, max_doublings);
    pauses_ = std::min(pauses_, max_doublings);
}

void PollPacer::pause(Time now, double jitter, std::chrono::milliseconds first) noexcept {
    if (now < paused_until_) return; // concurrent failures count once
    paused_until_ = now + Backoff{first, max_pause}.delay(++pauses_, jitter);
}

void PollPacer::wake() noexcept {
    ++epoch_;
    if (state_ == State::idle) state_ = State::active;
}

} // namespace rowq::detail::consume

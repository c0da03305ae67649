// Mood changes of a claim loop.
#include "broker/claim_pacer.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::broker {

namespace {

// A span less a random part of it: brokers that start together drift apart.
ClaimPacer::Time after(
    ClaimPacer::Time now, std::chrono::milliseconds span, double part, double share) {
    const std::chrono::duration<double, std::milli> whole(span);
    return now + std::chrono::duration_cast<ClaimPacer::Time::duration>(whole * (1 - part * share));
}

std::chrono::milliseconds backoff(
    int failures, std::chrono::milliseconds first = ClaimPacer::first_backoff) {
    return std::min(ClaimPacer::longest_backoff, first * (1 << std::min(failures, 10)));
}

} // namespace

bool ClaimPacer::may_claim(Time now, std::size_t in_flight, std::size_t hanging) const noexcept {
    if (now < paused_until_ || in_flight >= limit_.most()) return false;
    const std::size_t others = in_flight - hanging;
    if (mood_ == Mood::hot) return others < std::min(abreast_, limit_.now());
    return others == 0 && now >= next_;
}

void ClaimPacer::full(Time now, std::size_t rows, std::size_t others) noexcept {
    if (now < paused_until_)
        limit_.interrupted();
    else
        limit_.ended(now, rows, others);
    failures_ = 0;
    full_ = std::min(full_ + 1, several);
    abreast_ = std::min(abreast_ * 2, limit_.most());
    mood_ = Mood::hot;
}

void ClaimPacer::fell_short(Time now, Ticket ticket, double share, bool everywhere) noexcept {
    failures_ = 0;
    full_ = 0;
    abreast_ = 1;
    limit_.interrupted();
    const bool woken = ticket != wake_ups_;
    mood_ = woken ? Mood::hot : Mood::cold;
    if (!woken && std::exchange(early_, false)) wait_ = std::min(interval_, soonest);
    const auto next = after(now, wait_, 0.25, share);
    next_ = everywhere ? next : std::min(next_, next);
    if (woken) return;
    wait_ = wait_ < interval_ / 2 ? wait_ * 2 : interval_;
}

void ClaimPacer::failed(Time now, double share) noexcept {
    if (mood_ == Mood::failing && now < next_) return; // one outage, met by several claims at once
    mood_ = Mood::failing;
    full_ = 0;
    abreast_ = 1;
    limit_.interrupted();
    next_ = after(now, backoff(failures_++), 0.5, share);
}

void ClaimPacer::shorten_backoff() noexcept {
    constexpr int max_doublings = 3;
    failures_ = std::min(failures_, max_doublings);
    refusals_ = std::min(refusals_, max_doublings);
}

void ClaimPacer::locked(Time now, double share) noexcept {
    failures_ = 0;
    failed(now, share);
}

void ClaimPacer::refused(Time now, double share, std::chrono::milliseconds first) noexcept {
    if (now < paused_until_) return; // by several workers at once
    paused_until_ = after(now, backoff(refusals_++, first), 0.5, share);
}

void ClaimPacer::wake() noexcept {
    ++wake_ups_;
    if (mood_ == Mood::cold) mood_ = Mood::hot;
}

} // namespace rowq::detail::broker

// When a subscription looks for work: pure, driven by its workers, tested without waiting.
#pragma once

#include "broker/concurrency_limit.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace rowq::detail::broker {

// Three moods. Hot: the last claim was full, so the next follows at once, and each full one doubles how many go side by side, up to the
// limit: a single row must not send all idle workers to the database. Cold: a claim came back short; one claim when the poll interval is
// over, or a wake-up. Failing: like cold, after an exponential back-off that a wake-up does not cut short.
// Where nobody tells of rows that other processes write, it looks sooner after a claim that found some, since more may follow: after a sixteenth of the
// poll interval, then twice as late with each claim that finds none.
// After a wake-up, too, that no row was found for.
// Beside them a pause after refused settlements, which grows until one is accepted: rows come in all right, but none can leave.
// Not thread safe: the caller locks. Randomness is passed in as a share in [0, 1).
class ClaimPacer {
public:
    using Time = std::chrono::steady_clock::time_point;
    using Ticket = std::uint64_t;

    // Bounds of the back-off after failed claims and refused settlements.
    static constexpr std::chrono::milliseconds first_backoff{100};
    static constexpr std::chrono::milliseconds longest_backoff{5'000};
    // After a settlement that another transaction came before: that one has got on, so this one will soon, too.
    static constexpr std::chrono::milliseconds after_conflict{25};

    // No sooner look than that, unless the poll interval is shorter.
    static constexpr std::chrono::milliseconds soonest{25};

    ClaimPacer(std::chrono::milliseconds interval, std::size_t side_by_side) noexcept
        : interval_(interval), limit_(side_by_side) {}

    // From now on, nobody tells.
    void adapt() noexcept { first_wait_ = std::min(interval_, std::max(interval_ / 16, soonest)); }

    // hanging: of the claims in flight, those that are to keep nobody waiting.
    [[nodiscard]] bool may_claim(
        Time now, std::size_t in_flight, std::size_t hanging = 0) const noexcept;
    // The same for a worker that claims while it settles: one that came in between must not send it to rest.
    [[nodiscard]] bool may_go_on(
        Time now, std::size_t in_flight, std::size_t hanging = 0) const noexcept {
        return in_flight < limit_.most() &&
               may_claim(now, std::max(in_flight, hanging + 1) - 1, hanging);
    }

    // When may_claim() turns true by time alone, if nothing is in flight.
    [[nodiscard]] Time next() const noexcept {
        return mood_ == Mood::hot ? paused_until_ : std::max(next_, paused_until_);
    }

    // The poll interval is over, whatever has been looked at since.
    [[nodiscard]] bool polls(Time now) const noexcept { return now >= next_; }

    // A claim begins; its end is told with the ticket, so that a wake-up during the claim is remembered.
    [[nodiscard]] Ticket begin() const noexcept { return wake_ups_; }
    void found() noexcept { wait_ = first_wait_, early_ = false; }      // rows, few or many
    void full(Time now, std::size_t rows, std::size_t others) noexcept; // others: in flight
    // everywhere: else it looked only where rows were told of, and does not put off the next look.
    void fell_short(Time now, Ticket ticket, double share, bool everywhere = true) noexcept;
    // Moves the next poll forward to `time` if it would come later.
    void poll_by(Time time) noexcept { next_ = std::min(next_, time); }
    void failed(Time now, double share) noexcept;
    // Keeps the next backoff under a second, so that work resumes soon after a failover.
    void shorten_backoff() noexcept;
    void locked(Time now, double share) noexcept; // the whole table, for now: no failure

    // A settlement. first: the pause, where the last was accepted.
    void refused(Time now, double share, std::chrono::milliseconds first = first_backoff) noexcept;
    void accepted() noexcept { refusals_ = 0; }

    void wake() noexcept;
    // The last wake-up may have come before its row is due: database and host have clocks of their own.
    void may_be_early() noexcept { early_ = true; }

    // A claim that began after the last wake-up came back short.
    [[nodiscard]] bool rests() const noexcept { return mood_ == Mood::cold; }

    // Several claims in a row were full: rows wait for workers.
    [[nodiscard]] bool backlog() const noexcept { return full_ == several; }

private:
    static constexpr int several = 8;
    enum class Mood : std::uint8_t { hot, cold, failing };

    std::chrono::milliseconds interval_;
    std::chrono::milliseconds first_wait_ = interval_; // after rows were found
    std::chrono::milliseconds wait_ = interval_;       // after the next short claim
    ConcurrencyLimit limit_;
    std::size_t abreast_ = 1; // claims side by side, for now
    Mood mood_ = Mood::hot;
    bool early_ = false;
    Time next_{};
    Ticket wake_ups_ = 0;
    int full_ = 0; // claims since one that was not, up to several
    int failures_ = 0;
    Time paused_until_ = Time::min();
    int refusals_ = 0;
};

} // namespace rowq::detail::broker

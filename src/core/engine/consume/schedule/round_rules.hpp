// A transaction costs the database far more than a further job in it. So a process should
// send few, but without letting workers idle or jobs wait. These rules say when a round starts, and how much it
// asks for. They rely on the QueuePacer to say whether jobs may be due, and when the next poll comes.
#pragma once

#include "core/engine/consume/schedule/intake.hpp"

namespace rowq::detail::consume {

// What one subscription asks of its table's rounds. Does no I/O, and has no state of its own.
class RoundRules {
public:
    using Time = runtime::Time;

    // `max_prefetch` and `shares_transactions` are those of claim::DetachedClaims.
    RoundRules(const Intake& intake, std::size_t max_prefetch, bool shares_transactions) noexcept
        : intake_(intake), max_prefetch_(max_prefetch), shares_transactions_(shares_transactions) {}

    // How many jobs may wait for a worker.
    [[nodiscard]] std::size_t prefetch() const noexcept;

    // How many tasks a round that starts now may claim for it.
    [[nodiscard]] std::size_t claim_size(Time now) const noexcept;

    // When it needs a round for its claim. Time::max(): not before its state has changed.
    [[nodiscard]] Time claim_due(Time now) const noexcept;

    // When it needs a round for `count` plain acks, of which the first has waited `since`.
    [[nodiscard]] Time acks_due(std::size_t count, Time since, Time now) const noexcept;

private:
    [[nodiscard]] std::size_t max_prefetch() const noexcept;
    [[nodiscard]] std::int64_t room() const noexcept;
    [[nodiscard]] bool leaves_jobs_to_poll() const noexcept;

    const Intake& intake_;
    const std::size_t max_prefetch_;
    const bool shares_transactions_;
};

} // namespace rowq::detail::consume

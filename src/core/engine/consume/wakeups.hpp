// Tells a subscription that jobs may be due: after a push, a notification or a poll.
#pragma once

#include "core/engine/admission/admission.hpp"
#include "core/engine/consume/claim_errors.hpp"
#include "core/engine/consume/delivery_history.hpp"
#include "core/engine/consume/shared_scheduler.hpp"

namespace rowq::detail::consume {

// Thread safe. Nothing here waits for the database.
class Wakeups {
public:
    // All references must outlive this object. `polls_by_claim`: see Poll::needs_claim.
    Wakeups(
        const SharedScheduler& shared, const claim::Queue& queue, claim::Claims& claims,
        admission::Admission& admission, ClaimErrors& errors, const DeliveryHistory& history,
        bool polls_by_claim)
        : shared_(shared),
          queue_(queue),
          claims_(claims),
          admission_(admission),
          errors_(errors),
          history_(history),
          polls_by_claim_(polls_by_claim) {}

    // Triggers a claim.
    void wake();
    // Like wake(), for a caller that has the mutex and dispatches afterwards.
    void wake_locked();
    [[nodiscard]] Scheduler::Load load() const;
    // Call if the database has no notifications, or they do not arrive.
    void poll_at_pace();
    // Between these two calls, polls stand in for notifications.
    void pause_notifications();
    void resume_notifications();

    struct Poll : PollPacer::Poll {
        // It is not enough to ask whether jobs are due. The subscription also checks something when it
        // claims, or the question would read a bloated head that a claim skips.
        bool needs_claim;
    };
    // Answer it with one of the three functions that follow.
    [[nodiscard]] std::optional<Poll> next_poll() const;
    void poll_by_claim();
    void poll_finished(bool jobs_are_due, PollPacer::WakeEpoch epoch);
    void poll_failed(const Error& error);

private:
    const SharedScheduler& shared_;
    Scheduler& scheduler_ = shared_.scheduler;
    const claim::Queue& queue_;
    claim::Claims& claims_;
    admission::Admission& admission_;
    ClaimErrors& errors_;
    const DeliveryHistory& history_;
    const bool polls_by_claim_;
    bool are_notifications_paused_ = false; // guarded by the mutex
};

} // namespace rowq::detail::consume

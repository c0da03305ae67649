// Notices that a subscription has run out of jobs. It then reports that, has the queue inspected, and ends a drain.
#pragma once

#include "core/engine/consume/deliver/delivery_history.hpp"
#include "core/engine/consume/loops/queue_inspector.hpp"
#include "core/engine/consume/loops/shared_intake.hpp"

#include <optional>

namespace rowq::detail::consume {

// An inspection reads the database, so a worker takes it and carries it out. All calls but inspect() need the
// consumer's mutex.
class IdleDetector {
public:
    struct Inspection {
        bool is_idle; // no job was in flight either
        bool looks_at_rows;
        QueuePacer::WakeEpoch epoch;
    };

    // All references must outlive this object.
    IdleDetector(
        const SharedIntake& shared, const claim::Queue& queue, QueueInspector& inspector,
        const DeliveryHistory& history, const Reporter& reporter)
        : shared_(shared),
          queue_(queue),
          inspector_(inspector),
          history_(history),
          reporter_(reporter) {}

    // Call one of these after the Intake has heard of a claim's end.
    void claim_returned(const Claim& claim, bool found_jobs);
    void claim_failed() noexcept { is_idle_after_jobs_ = false; }

    [[nodiscard]] bool has_inspection() noexcept;
    [[nodiscard]] std::optional<Inspection> take_inspection() noexcept;
    // Returns whether it has just completed a drain. Throws what the database throws.
    [[nodiscard]] bool inspect(const Inspection& inspection);

private:
    const SharedIntake& shared_;
    Intake& intake_ = shared_.intake;
    const claim::Queue& queue_;
    QueueInspector& inspector_;
    const DeliveryHistory& history_;
    const Reporter& reporter_;

    std::optional<Inspection> inspection_;
    bool has_reported_idle_ = false;  // since it last found a job
    bool is_idle_after_jobs_ = false; // the last claim found nothing, but jobs were in flight
};

} // namespace rowq::detail::consume

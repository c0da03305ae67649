#include "core/engine/consume/loops/idle_detector.hpp"

#include <utility>

namespace rowq::detail::consume {

void IdleDetector::claim_returned(const Claim& claim, bool found_jobs) {
    is_idle_after_jobs_ = false;
    if (found_jobs) has_reported_idle_ = false;
    if (found_jobs || intake_.held_until() != runtime::never) return;

    const bool is_idle = intake_.is_idle();
    is_idle_after_jobs_ = !is_idle;
    const bool looks = !claim.is_paced || intake_.config.drains || inspector_.is_due(true);
    const bool has_become_idle = is_idle && !std::exchange(has_reported_idle_, true);
    if (looks || has_become_idle) inspection_ = {is_idle, looks, intake_.pacer.epoch()};
}

// When the last job in flight has ended, no further claim may come that would report it, because polls only ask.
bool IdleDetector::has_inspection() noexcept {
    const bool has_become_idle =
        is_idle_after_jobs_ && intake_.is_idle() && !intake_.pacer.expects_jobs();
    if (has_become_idle && !inspection_ && !std::exchange(has_reported_idle_, true))
        inspection_ = {.is_idle = true, .looks_at_rows = false, .epoch = intake_.pacer.epoch()};
    return inspection_.has_value();
}

std::optional<IdleDetector::Inspection> IdleDetector::take_inspection() noexcept {
    return has_inspection() ? std::exchange(inspection_, std::nullopt) : std::nullopt;
}

bool IdleDetector::inspect(const Inspection& inspection) {
    if (inspection.is_idle) reporter_.report({.type = BrokerEvent::Type::idle});
    if (!inspection.looks_at_rows) return false;
    const auto filter = history_.filter();
    inspector_.inspect(filter);
    if (!inspection.is_idle || !intake_.config.drains || !inspector_.is_drained(filter))
        return false;
    const std::lock_guard lock(shared_.mutex);
    if (!intake_.pacer.mark_drained(inspection.epoch)) return false;
    shared_.dispatch(queue_.timeline.now());
    return true;
}

} // namespace rowq::detail::consume

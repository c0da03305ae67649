// What a subscription tells the broker's health report and its heartbeat.
#pragma once

#include "core/engine/admission/admission.hpp"
#include "core/engine/consume/deliver/delivery_history.hpp"
#include "core/engine/consume/deliver/subscription_config.hpp"
#include "core/engine/consume/loops/claim_errors.hpp"
#include "core/engine/consume/loops/shared_intake.hpp"

#include <rowq/health.hpp>

#include <vector>

namespace rowq::detail::consume {

struct SubscriptionStatus {
    SubscriptionHealth health;
    JobList started;
    std::vector<Id> skipped;       // undecodable jobs that claims leave out
    bool blocked = false;          // no job can start until a stuck one ends
    std::size_t pool_size = 0;     // of its shared pool, if any
    std::size_t stuck_workers = 0; // its busy workers, if all its jobs are stuck
    std::vector<WorkerProblem> problems = {};
};

struct StatusSources {
    const SubscriptionConfig& config;
    const claim::Queue& queue;
    const SharedIntake& shared;
    const claim::Claims& claims;
    const admission::Admission& admission;
    const ClaimErrors& claim_errors;
    const DeliveryHistory& history;
};

// Call it without the consumer's mutex.
[[nodiscard]] SubscriptionStatus read_status(const StatusSources& from);

} // namespace rowq::detail::consume

// The Scheduler decides when to claim and how many jobs, but does no I/O. This sends its claims, and
// turns the claimed rows into jobs.
#pragma once

#include "core/engine/admission/batch_wait.hpp"
#include "core/engine/consume/claim_errors.hpp"
#include "core/engine/consume/completer.hpp"
#include "core/engine/consume/delivery_history.hpp"
#include "core/engine/consume/job_supervisor.hpp"

#include <atomic>
#include <stop_token>
#include <variant>

namespace rowq::detail::consume {

// Thread safe, as far as the scheduler allows concurrent claims.
class Claimer {
public:
    using Time = Scheduler::Time;
    using Reply = std::variant<Scheduler::ClaimResult, Scheduler::ClaimFailure>;

    // All references must outlive this object. Jobs get a weak pointer to `completer`.
    Claimer(
        const SubscriptionConfig& config, const claim::Queue& queue,
        admission::Admission& admission, DeliveryHistory& history, JobSupervisor& supervisor,
        ClaimErrors& errors, Reporter& reporter, const std::shared_ptr<Completer>& completer,
        std::stop_token shutdown);

    [[nodiscard]] bool waits_for_batches() const noexcept { return batch_wait_.enabled(); }

    // Call before send(), with the lock that guards `in_flight`. Returns whether the claim may take a
    // job that earlier claims had to leave out.
    [[nodiscard]] bool prepare(Scheduler::Claim& claim, const JobIndex& in_flight, Time now);
    // Claims jobs. If `settlement` is not null, sends it first, in the same round trip if possible.
    // Blocks, and reports errors instead of throwing them.
    [[nodiscard]] Reply send(Scheduler::Claim& claim, claim::FinishedJob* settlement);

private:
    void check_readiness();
    [[nodiscard]] std::shared_ptr<Job> make_job(std::unique_ptr<claim::ClaimedJob> held) const;
    [[nodiscard]] Scheduler::ClaimResult make_jobs(admission::Admitted& claimed, Timestamp began);

    const SubscriptionConfig& config_;
    const claim::Queue& queue_;
    admission::Admission& admission_;
    DeliveryHistory& delivery_history_;
    JobSupervisor& supervisor_;
    ClaimErrors& claim_errors_;
    Reporter& reporter_;
    const std::shared_ptr<Completer>& completer_handle_;
    std::stop_token shutdown_;
    admission::BatchWait batch_wait_;
    std::atomic<bool> was_unready_ = false;
};

} // namespace rowq::detail::consume

// Sends the claims that a consumer has decided on, and turns the claimed rows into jobs.
#pragma once

#include "core/engine/admission/batch_wait.hpp"
#include "core/engine/claim/detached_claim.hpp"
#include "core/engine/consume/deliver/completer.hpp"
#include "core/engine/consume/deliver/delivery_history.hpp"
#include "core/engine/consume/deliver/job_supervisor.hpp"
#include "core/engine/consume/loops/claim_errors.hpp"
#include "core/engine/consume/schedule/intake.hpp"

#include <atomic>
#include <stop_token>
#include <variant>

namespace rowq::detail::consume {

// Thread safe, except that claims must not overlap if it waits_for_batches().
class Claimer {
public:
    using Time = runtime::Time;
    using Reply = std::variant<Claimed, ClaimFailure>;

    // All references must outlive this object. Jobs get a weak pointer to `completer`.
    Claimer(
        const SubscriptionConfig& config, const claim::Queue& queue,
        admission::Admission& admission, DeliveryHistory& history, JobSupervisor& supervisor,
        ClaimErrors& errors, Reporter& reporter, const std::shared_ptr<Completer>& completer,
        std::stop_token shutdown);

    [[nodiscard]] bool waits_for_batches() const noexcept { return batch_wait_.enabled(); }

    // Call before send(), with the lock that guards `in_flight`. Returns whether the claim may take a
    // job that earlier claims had to leave out.
    [[nodiscard]] bool prepare(Claim& claim, const JobIndex& in_flight, Time now);
    // Whether nothing has to be asked or read before or after a claim, so that it may share a round trip.
    [[nodiscard]] bool can_share_round_trip() const;

    // These block, and report errors instead of throwing them.
    [[nodiscard]] Reply send(const Claim& claim);
    // Sends the settlement first, in the same round trip if the strategy allows.
    [[nodiscard]] Reply send_after(claim::FinishedJob settlement, const Claim& claim);

    // For a claim that the caller sends: what it asks for, and what came of it.
    [[nodiscard]] claim::ClaimRequest request_of(const Claim& claim) const;
    [[nodiscard]] Reply receive(
        claim::SharedClaim& claim, db::Result rows, Time sent, runtime::Duration own_time);
    [[nodiscard]] Reply fail(const std::exception_ptr& failure);

private:
    void check_readiness();
    [[nodiscard]] std::shared_ptr<Job> make_job(std::unique_ptr<claim::ClaimedJob> held) const;
    [[nodiscard]] admission::Request admission_request(const Claim& claim) const;
    [[nodiscard]] Claimed accept(admission::Admitted claimed, Time sent);
    void find_jobs_without_steps(const JobList& jobs) const;
    [[nodiscard]] bool has_stored_nothing(claim::ClaimedJob& held) const;
    [[nodiscard]] Claimed make_jobs(admission::Admitted& claimed);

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

#include "core/engine/consume/loops/claimer.hpp"

#include "core/engine/claim/session_claim.hpp"
#include "core/foundation/base/value_conversions.hpp"

namespace rowq::detail::consume {

using namespace std::chrono_literals;

namespace {

std::size_t size_in_bytes(const Content& content) {
    std::size_t size = size_of(content.payload) + content.headers.size();
    for (const auto& value : content.row) size += size_of(value);
    return size;
}

} // namespace

Claimer::Claimer(
    const SubscriptionConfig& config, const claim::Queue& queue, admission::Admission& admission,
    DeliveryHistory& history, JobSupervisor& supervisor, ClaimErrors& errors, Reporter& reporter,
    const std::shared_ptr<Completer>& completer, std::stop_token shutdown)
    : config_(config),
      queue_(queue),
      admission_(admission),
      delivery_history_(history),
      supervisor_(supervisor),
      claim_errors_(errors),
      reporter_(reporter),
      completer_handle_(completer),
      shutdown_(std::move(shutdown)),
      batch_wait_(queue, config.options->batch_wait) {}

bool Claimer::prepare(Claim& claim, const JobIndex& in_flight, Time now) {
    if (batch_wait_.enabled()) batch_wait_.set_in_flight(in_flight.ids());
    return delivery_history_.update_exclusions(now, claim.exclusions);
}

void Claimer::check_readiness() {
    try {
        config_.options->readiness_check();
    } catch (...) {
        was_unready_ = true;
        throw;
    }
    if (was_unready_.exchange(false))
        reporter_.report(
            {.type = BrokerEvent::Type::reconnected, .text = "ready again, so claims go on"});
}

bool Claimer::can_share_round_trip() const {
    const auto& options = *config_.options;
    return !options.readiness_check && !options.inbox && !batch_wait_.enabled() &&
           admission_.can_share_round_trip();
}

claim::ClaimRequest Claimer::request_of(const Claim& claim) const {
    return {
        claim.limit,
        shutdown_,
        {.excluded_jobs = claim.exclusions,
         .suspects_above = claim.suspects_above,
         .max_bytes = claim.max_bytes},
        claim.is_paced};
}

admission::Request Claimer::admission_request(const Claim& claim) const {
    return {claim.limit, shutdown_, request_of(claim).filter, claim.max_wait};
}

Claimer::Reply Claimer::send(const Claim& claim) try {
    if (claim.limit == 0) return Claimed{};
    if (config_.options->readiness_check) check_readiness();
    const Time sent = queue_.timeline.now();
    return accept(batch_wait_.claim(admission_, admission_request(claim)), sent);
} catch (...) {
    return fail(std::current_exception());
}

Claimer::Reply Claimer::send_after(claim::FinishedJob settlement, const Claim& claim) try {
    const Time sent = queue_.timeline.now();
    auto claimed = admission_.settle_and_claim(std::move(settlement), admission_request(claim));
    if (!claimed) return ClaimFailure::not_sent;
    return accept(std::move(*claimed), sent);
} catch (...) {
    return fail(std::current_exception());
}

Claimer::Reply Claimer::receive(
    claim::SharedClaim& claim, db::Result rows, Time sent, runtime::Duration own_time) try {
    return accept({claim.receive(std::move(rows), own_time)}, sent);
} catch (...) {
    return fail(std::current_exception());
}

Claimer::Reply Claimer::fail(const std::exception_ptr& failure) {
    return claim_errors_.claim_failed(reporter_.to_error(failure, "claim"));
}

Claimed Claimer::accept(admission::Admitted claimed, Time sent) {
    claim_errors_.claim_succeeded();
    auto result = make_jobs(claimed);
    if (!result.jobs.empty() && !shutdown_.stop_requested())
        reporter_.report(
            {.type = BrokerEvent::Type::claimed,
             .count = result.jobs.size(),
             .claim_time =
                 std::chrono::duration_cast<Job::Duration>(queue_.timeline.now() - sent)});
    return result;
}

std::shared_ptr<Job> Claimer::make_job(std::unique_ptr<claim::ClaimedJob> held) const {
    const int max_attempts = queue_.table.claims_count_attempts()
                                 ? queue_.table.attempt_limits().of(held->content.kind)
                                 : AttemptLimits::unlimited;
    if (queue_.table.has(Role::started_at)) held->content.claimed_at = queue_.clock.now();
    return std::make_shared<Job>(
        std::move(held), config_.table, max_attempts, completer_handle_, queue_.timeline);
}

// Saves recall_earlier_attempts() its read, for which all workers would share a few connections, and
// which a pooler cannot serve while claims hold all of its own. A snapshot could be too old.
bool Claimer::has_stored_nothing(claim::ClaimedJob& held) const {
    if (queue_.table.strategy() == ClaimStrategy::lease) return false;
    if (!config_.earlier_run_query || queue_.table.locks_separately()) return false;
    auto* session = dynamic_cast<claim::SessionClaim*>(&held);
    if (session == nullptr || !config_.may_hide_earlier_run(held.content)) return false;
    const auto query = config_.earlier_run_query(held.content.id);
    const auto found = query ? session->read({&query->query, query->parameters}) : std::nullopt;
    return found && found->rows() == 0;
}

// After a crash, a claim has many jobs whose leases have expired. One round trip then saves each the read of
// recall_earlier_attempts(), which also meets any error again.
void Claimer::find_jobs_without_steps(const JobList& jobs) const try {
    constexpr std::size_t worth_a_round_trip = 8;
    if (!config_.earlier_run_query || !config_.recall_attempts || jobs.size() < worth_a_round_trip)
        return;
    std::vector<Job*> asked;
    claim::Effects queries;
    for (const auto& scheduled : jobs) {
        Job& job = as_job(scheduled);
        if (!job.lease_expired()) continue;
        if (auto query = config_.earlier_run_query(job.id())) {
            asked.push_back(&job);
            queries.push_back(std::move(*query));
        }
    }
    if (asked.size() < worth_a_round_trip) return;
    const auto found = queue_.database.read(claim::effect_calls(queries), claim::claim_limits);
    for (std::size_t i = 0; i < asked.size(); ++i) {
        if (found[i].rows() == 0) asked[i]->renew_attempts(0);
    }
} catch (const Error&) {
    return;
}

Claimed Claimer::make_jobs(admission::Admitted& claimed) {
    Claimed result{
        .full = claimed.full,
        .blocked = claimed.blocked,
        .rescan_at = claimed.rescan_at,
        .limited_until = claimed.limited_until};
    const bool hides_crashes =
        queue_.table.claims_count_attempts() && !queue_.table.has_crash_marker();
    for (auto& held : claimed.rows) {
        result.bytes += size_in_bytes(held->content);
        const bool is_new = has_stored_nothing(*held);
        auto job = make_job(std::move(held));
        if (is_new) job->renew_attempts(0);
        if (hides_crashes && job->attempt() > unmarked_crashes)
            job->set_crashes(job->attempt() - 1, true);
        if (config_.attach) job->attach(config_.attach(job->content, false));
        result.jobs.push_back(std::move(job));
    }
    find_jobs_without_steps(result.jobs);
    if (config_.begin_records) config_.begin_records(queue_, result.jobs);
    // A receiver cannot wait for these readings. If one fails, the receiver gives the job back.
    for (std::size_t i = 0; config_.options->inbox && i < result.jobs.size(); ++i) {
        Job& job = as_job(result.jobs[i]);
        if (claim::failure_of([&] { static_cast<void>(supervisor_.is_named_now(job)); })) break;
        if (claim::failure_of([&] { config_.recall_earlier_attempts(job, job.attempt()); })) break;
        if (auto* attachment = job.attachment())
            static_cast<void>(claim::failure_of([&] { attachment->prepare(); }));
    }
    for (auto& held : claimed.rejected) {
        const auto job = make_job(std::move(held));
        if (claimed.evaded_filter) delivery_history_.delay(*job, 1s);
        result.rejected.push_back(job);
    }
    return result;
}

} // namespace rowq::detail::consume

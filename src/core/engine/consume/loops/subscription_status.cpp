#include "core/engine/consume/loops/subscription_status.hpp"

#include "core/engine/consume/loops/inbox.hpp"

#include <algorithm>

namespace rowq::detail::consume {
namespace {

void add_rejections(const StatusSources& from, SubscriptionStatus& status) {
    auto& health = status.health;
    health.settlement_error = from.history.settlement_error();
    if (const auto& read = from.config.options->destination_error)
        health.destination_error = read();
    if (!health.destination_error.empty())
        status.problems.push_back({"destination_unavailable", health.destination_error});
    constexpr std::size_t max_jobs = 50;
    for (const auto& [id, error] : from.history.rejections(max_jobs))
        status.problems.push_back({"settlement_rejected", error, {}, id});
    for (const auto& [id, error] : from.claims.skipped_rows().reasons(max_jobs))
        status.problems.push_back({"claim_rejected", error, {}, id});
}

// The free workers of a receiver are what its callers ask for.
void add_workers(
    const SubscriptionConfig& config, const Intake& intake, SubscriptionStatus& status) {
    auto& health = status.health;
    status.started = intake.jobs.started();
    std::size_t free = std::min(intake.free_workers(), intake.budget.free_workers());
    if (intake.config.has_receiver && health.workers == Inbox::unknown_workers)
        health.workers = std::max<std::size_t>(intake.running() + free, 1);
    else if (intake.config.has_receiver)
        free = health.workers - std::min(health.workers, intake.running());
    health.busy = health.workers - free;
    health.in_flight = intake.jobs.size();
    health.stuck = static_cast<std::size_t>(
        std::ranges::count_if(status.started, [](const auto& job) { return as_job(job).stuck(); }));
    const bool are_all_stuck = health.stuck > 0 && health.stuck == status.started.size();
    status.blocked =
        are_all_stuck && (health.busy == health.workers || config.reads_one_fifo_group());
    const auto& pool = config.options->worker_pool;
    if (!pool) return;
    health.worker_pool = pool->name;
    health.busy = health.workers - std::min(free, intake.budget.free_workers());
    status.pool_size = intake.budget.size();
    if (are_all_stuck) status.stuck_workers = intake.running();
}

} // namespace

SubscriptionStatus read_status(const StatusSources& from) {
    SubscriptionStatus status{
        {from.queue.table.name(), from.queue.subscription(), from.config.options->workers},
        {},
        from.history.skipped()};
    add_rejections(from, status);
    const std::lock_guard lock(from.shared.mutex);
    if (from.shared.intake.jobs.suspects.is_slot_taken())
        status.problems.push_back(
            {"suspect_running", "runs a suspect, and starts no other beside it yet"});
    add_workers(from.config, from.shared.intake, status);
    auto& health = status.health;
    health.paused = from.admission.paused();
    // A consumer that cannot claim now would keep an old error indefinitely.
    if (!health.paused && health.busy < health.workers) health.error = from.claim_errors.current();
    return status;
}

} // namespace rowq::detail::consume

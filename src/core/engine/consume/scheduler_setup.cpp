#include "core/engine/consume/scheduler_setup.hpp"

#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/fork.hpp"

namespace rowq::detail::consume {

// A receiver's workers only claim and release. With row and advisory locks, each claims one job.
std::size_t worker_count(const SubscriptionOptions& options) {
    constexpr std::size_t for_receivers = 16;
    return options.inbox ? for_receivers : options.workers;
}

SchedulerConfig scheduler_config(
    const SubscriptionConfig& config, const claim::Queue& queue, const claim::Claims& claims,
    const admission::Restrictions& restrictions) {
    const auto& options = *config.options;
    const ClaimStrategy strategy = queue.table.strategy();
    const auto& limits = queue.table.attempt_limits();
    const int limit = limits.highest(); // a batch handler has only one
    return {
        .workers = worker_count(options),
        .max_in_flight = options.max_in_flight,
        .batch_size = queue.batch,
        .batch_bytes = options.batch_bytes,
        // The queues of a pool take turns claim by claim, so large claims would blur their weights.
        .max_window =
            options.worker_pool && !options.inbox ? 2 * options.workers : PrefetchWindow::max_jobs,
        .max_prefetch = claims.max_prefetch(),
        .max_concurrent_claims =
            claims.prefetches() || queue.plan.due_ids ? 1 : worker_count(options),
        .single_fifo_group = config.reads_one_fifo_group(),
        .batch_shares_transaction = strategy == ClaimStrategy::row_lock && !claims.prefetches(),
        // Otherwise a job that fails its batches would kill the heads of other FIFO groups.
        .unshared_attempt = queue.table.fifo() && limit > 1 ? std::optional(limit) : std::nullopt,
        .drains = options.drain,
        .pulled = options.inbox != nullptr,
        .pool_size = options.worker_pool ? options.worker_pool->workers : 0,
        .max_tasks = options.worker_pool || options.inbox ? options.workers : 0,
        .restrictions = restrictions,
        .poll_interval = options.poll_interval,
        .has_spare_attempts = !queue.table.claims_count_attempts() || limits.all() != std::set{1},
        .suspect_slot = queue.table.has_crash_marker() && limits.any()
                            ? &db::process_local<SuspectSlot>()
                            : nullptr,
        .seed = static_cast<std::uint32_t>(runtime::random_number())};
}

} // namespace rowq::detail::consume

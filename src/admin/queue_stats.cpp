#include "admin/queue_stats.hpp"

#include "admin/job_counter.hpp"
#include "sql/job_states.hpp"

#include <algorithm>
#include <set>

namespace rowq::detail::admin {

namespace {

constexpr std::int64_t max_listed_queues = 1'000;

// The queues that are listed even if they have no jobs.
std::vector<std::string> queues_in_use(const JobTables& tables) {
    if (!tables.target().table.has(Role::queue)) return {""};
    std::set<std::string> queues;
    for (const auto& pause : tables.live().pauses) {
        if (pause.queue) queues.insert(*pause.queue);
    }
    for (const auto& worker : tables.live().workers) {
        for (const auto& subscription : worker.subscriptions) {
            if (!subscription.all_queues) queues.insert(subscription.queue);
        }
    }
    queues.erase("");
    return {queues.begin(), queues.end()};
}

std::size_t handlers_of_queue(const LiveState& live, const std::string& queue) {
    std::size_t handlers = 0;
    for (const auto& worker : live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            if (!worker.stopping && subscription.serves(queue)) handlers += subscription.workers;
        }
    }
    return handlers;
}

QueueStats stats_of_queue(const JobTables& tables, const std::string& name, QueueCounts& counts) {
    const LiveState& live = tables.live();
    QueueStats queue{
        .queue = name,
        .due = counts[JobState::due],
        .delayed = counts[JobState::delayed],
        .done = counts[JobState::done],
        .dead = counts[JobState::dead],
        .oldest_due = counts.oldest_due,
        .paused = live.pause_of(name) != nullptr};
    Count running = counts[JobState::running];
    if (live.available) {
        queue.workers = handlers_of_queue(live, name);
        // The heartbeats cover the running jobs in the rows that were not read.
        const auto reported =
            std::ranges::count(tables.views().front().running, name, &RunningJob::queue);
        if (running.accuracy != Count::Accuracy::exact)
            running = {std::max<std::int64_t>(running.value, reported)};
    }
    if (live.available || sql::records_state(tables.target().table, sql::RowState::running))
        queue.running = running;
    return queue;
}

} // namespace

TableStats table_stats(const JobTables& tables, const StatsOptions& options) {
    const auto in_use = queues_in_use(tables);
    auto counts = count_jobs(tables, tables.views().front(), in_use, options.exact);
    if (tables.views().size() > 1) {
        auto dead_letters = count_jobs(tables, tables.views().back(), in_use, options.exact);
        for (const JobState state : {JobState::running, JobState::done, JobState::dead}) {
            Count& sum = counts.queues[""][state];
            const Count more = dead_letters.queues[""][state];
            sum = {sum.value + more.value, std::max(sum.accuracy, more.accuracy)};
        }
    }
    TableStats stats{
        .now = tables.target().now,
        .more_queues = counts.more_queues,
        .paused = std::ranges::any_of(
            tables.live().pauses, [](const Pause& pause) { return !pause.queue; })};
    for (auto& [name, queue] : counts.queues) {
        if (options.exact || std::ssize(stats.queues) < max_listed_queues ||
            std::ranges::binary_search(in_use, name))
            stats.queues.push_back(stats_of_queue(tables, name, queue));
        else
            stats.more_queues = true;
    }
    return stats;
}

} // namespace rowq::detail::admin

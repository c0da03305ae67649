#include "operations/metrics/backlog_series.hpp"

#include <algorithm>
#include <chrono>
#include <map>

namespace rowq::detail::metrics {

namespace {

void add_count(Count& sum, const Count& count) {
    sum.value += count.value;
    sum.accuracy = std::max(sum.accuracy, count.accuracy);
}

// Adds a queue to those that share a label. The sum has the fewest workers of any queue with due
// jobs, so that a queue without workers stays visible.
void add_queue(QueueStats& sum, const QueueStats& queue) {
    if (queue.workers &&
        (sum.due.value == 0 || (queue.due.value > 0 && queue.workers < sum.workers)))
        sum.workers = queue.workers;
    add_count(sum.due, queue.due);
    add_count(sum.held, queue.held);
    add_count(sum.deferred, queue.deferred);
    add_count(sum.scheduled, queue.scheduled);
    add_count(sum.retrying, queue.retrying);
    add_count(sum.waiting, queue.waiting);
    add_count(sum.cancelled, queue.cancelled);
    add_count(sum.expired, queue.expired);
    add_count(sum.done, queue.done);
    add_count(sum.dead, queue.dead);
    if (queue.running)
        add_count(sum.running ? *sum.running : sum.running.emplace(), *queue.running);
    if (queue.oldest_due)
        sum.oldest_due = std::min(sum.oldest_due.value_or(Timestamp::max()), *queue.oldest_due);
    sum.paused = sum.paused && queue.paused;
}

void collect_queue(
    const QueueStats& queue, bool incomplete, Timestamp now, const Labels& labels,
    Families& families) {
    const auto count = [&](std::string_view state, const Count& jobs) {
        const auto of_state = with_label(labels, "state", state);
        families.gauge({"rowq_queue_jobs", "Jobs in the table, by state."}, of_state, jobs.value);
        families.gauge(
            {"rowq_queue_jobs_inexact", "1 if rowq_queue_jobs is a lower bound or an estimate."},
            of_state, incomplete || jobs.accuracy != Count::Accuracy::exact);
    };
    for (const JobState state : counted_states) {
        if (const auto jobs = queue.count(state)) count(to_string(state), *jobs);
    }
    count("held", queue.held);
    if (queue.oldest_due || (queue.due.value == 0 && !incomplete))
        families.gauge(
            {"rowq_queue_oldest_due_seconds", "How long the oldest due job has waited."}, labels,
            std::max(
                0.0, std::chrono::duration<double>(now - queue.oldest_due.value_or(now)).count()));
    families.gauge({"rowq_queue_paused", "1 if the queue is paused."}, labels, queue.paused);
    if (queue.workers)
        families.gauge(
            {"rowq_queue_workers", "Concurrent handlers that all live processes provide."}, labels,
            *queue.workers);
}

} // namespace

std::string BacklogSeries::assign(std::string_view queue) {
    auto label = queue.empty() ? table_ : label_value(queue);
    if (label != table_ && !queues_.contains(label)) {
        if (free_slots_ > 0)
            --free_slots_;
        else
            label = table_;
    }
    queues_.insert(label);
    return label;
}

void BacklogSeries::collect(const TableStats& stats, Families& families) {
    std::map<std::string, QueueStats> listed;
    for (const auto& queue : stats.queues) {
        const auto [sum, is_new] = listed.try_emplace(assign(queue.queue), queue);
        if (!is_new) add_queue(sum->second, queue);
    }
    if (stats.more_queues) queues_.insert(table_);
    const QueueStats empty{.paused = stats.paused};
    for (const auto& label : queues_) {
        const auto found = listed.find(label);
        const bool is_listed = found != listed.end();
        collect_queue(
            is_listed ? found->second : empty, stats.more_queues && (!is_listed || label == table_),
            stats.now, {{"table", table_}, {"queue", label}}, families);
    }
}

} // namespace rowq::detail::metrics

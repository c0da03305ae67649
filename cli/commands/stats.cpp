// rowq stats: shows the size and age of each queue's backlog.
#include "admin_json.hpp"
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "job_selection.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <memory>
#include <thread>

namespace rowq::cli {

namespace {

struct StatsCommand {
    JobSelection jobs;
    bool exact = false;
    bool watch = false;
};

// The number of unfinished jobs. Empty if it is not known exactly.
std::optional<std::int64_t> backlog_of(const QueueStats& queue) {
    std::int64_t jobs = 0;
    for (const Count& count : {queue.due, queue.delayed, queue.running.value_or(Count())}) {
        if (count.accuracy != Count::Accuracy::exact) return std::nullopt;
        jobs += count.value;
    }
    return jobs;
}

std::string backlog_change(const QueueStats& queue, const TableStats& before, Timestamp now) {
    const auto found = std::ranges::lower_bound(before.queues, queue.queue, {}, &QueueStats::queue);
    if (found == before.queues.end() || found->queue != queue.queue) return "-";
    const auto earlier = backlog_of(*found), later = backlog_of(queue);
    if (!earlier || !later || now <= before.now) return "-";
    const std::chrono::duration<double> elapsed = now - before.now;
    return fmt::format("{:+.0f}", static_cast<double>(*later - *earlier) / elapsed.count());
}

void print_stats_table(const TableStats& stats, const std::optional<TableStats>& before) {
    const bool live = std::ranges::any_of(
        stats.queues, [](const auto& each) { return each.workers.has_value(); });
    std::vector<std::vector<std::string>> cells;
    for (const auto& queue : stats.queues) {
        cells.push_back(
            {queue.queue.empty() ? "-" : queue.queue, to_string(queue.due),
             to_string(queue.delayed), queue.running ? to_string(*queue.running) : "-",
             to_string(queue.done), to_string(queue.dead),
             queue.oldest_due ? format_relative_time(*queue.oldest_due - stats.now) : "-"});
        if (live) {
            cells.back().push_back(std::to_string(queue.workers.value_or(0)));
            cells.back().emplace_back(queue.paused ? "yes" : "no");
        }
        if (before) cells.back().push_back(backlog_change(queue, *before, stats.now));
    }
    std::vector<std::string> head{"QUEUE", "DUE",  "DELAYED",   "RUNNING",
                                  "DONE",  "DEAD", "OLDEST DUE"};
    if (live) head.insert(head.end(), {"WORKERS", "PAUSED"});
    if (before) head.emplace_back("CHANGE/S");
    print_table(head, std::move(cells));
}

void print_stats_notes(const GlobalOptions& globals, const TableStats& stats) {
    const bool inexact = std::ranges::any_of(stats.queues, [](const QueueStats& queue) {
        return !backlog_of(queue) || queue.done.accuracy != Count::Accuracy::exact ||
               queue.dead.accuracy != Count::Accuracy::exact;
    });
    if (stats.paused) print_note(globals, "the whole table is paused; \"rowq resume\" ends that");
    if (inexact && !globals.json)
        print_note(globals, "N+ means at least N, and ~N about N; --exact counts every row");
    if (stats.more_queues) print_note(globals, "there may be more queues; --exact lists them all");
}

void run(const GlobalOptions& globals, const StatsCommand& command) {
    const AdminSession session(globals, {command.jobs.dead_letter});
    for (std::optional<TableStats> before;;) {
        auto stats = session.admin.stats({.exact = command.exact});
        if (globals.json) {
            for (const auto& queue : stats.queues) print_json(AdminJson::of(queue, stats.now));
        } else {
            print_stats_table(stats, before);
        }
        flush_output();
        if (!before) print_stats_notes(globals, stats);
        if (!command.watch) return;
        before = std::move(stats);
        std::this_thread::sleep_for(std::chrono::seconds(1));
    }
}

} // namespace

void add_stats(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<StatsCommand>();
    auto* stats = app.add_subcommand(
        "stats",
        "Count due, delayed, running, done and dead jobs per queue; show the oldest due job's age");
    stats->footer("Example:\n  rowq stats --watch");
    stats->add_flag(
        "--watch", command->watch,
        "Refresh every second and show the backlog's change, until interrupted");
    stats->add_flag(
        "--exact", command->exact,
        "Count every row. Default: large counts are capped or estimated");
    command->jobs.add_dead_letter(*stats);
    stats->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli

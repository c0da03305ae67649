// rowq stats: shows the size and age of each queue's backlog.
#include "admin_session.hpp"
#include "bulk_run.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"
#include "key_output.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cctype>
#include <chrono>
#include <memory>
#include <thread>

namespace rowq::cli {

namespace {

struct StatsCommand {
    bool exact = false;
    bool watch = false;
    bool keys = false;
    KeyQuery of_keys;
};

// The number of unfinished jobs. Empty if it is not known exactly.
std::optional<std::int64_t> backlog_of(const QueueStats& queue) {
    std::int64_t jobs = 0;
    for (const Count& count :
         {queue.due, queue.held, queue.deferred, queue.scheduled, queue.retrying, queue.waiting,
          queue.running.value_or(Count())}) {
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

// The jobs that the queue's kinds leave over. Empty if a count is inexact.
std::optional<Count> count_without_kind(const QueueStats& queue, JobState state) {
    auto rest = queue.count(state);
    if (!rest) return std::nullopt;
    for (const auto& kind : queue.kinds) {
        if (kind.jobs.at(state).accuracy != Count::Accuracy::exact) return std::nullopt;
        rest->value -= kind.jobs.at(state).value;
    }
    return rest;
}

void print_stats_table(const TableStats& stats, const std::optional<TableStats>& before) {
    const bool live = std::ranges::any_of(
        stats.queues, [](const auto& each) { return each.workers.has_value(); });
    std::vector states(counted_states.begin(), counted_states.end());
    std::erase_if(states, [&](JobState state) {
        return (state == JobState::deferred || state == JobState::waiting ||
                state == JobState::cancelled || state == JobState::expired) &&
               std::ranges::all_of(stats.queues, [&](const QueueStats& queue) {
                   return queue.count(state) == Count();
               });
    });
    const bool has_held =
        std::ranges::any_of(stats.queues, [](const auto& each) { return each.held.value > 0; });
    std::vector<std::vector<std::string>> cells;
    const auto add_row = [&](const std::string& name, const auto& count_of,
                             std::optional<Timestamp> oldest_due, std::string held = "-") {
        cells.push_back({name});
        for (const JobState state : states) {
            const std::optional<Count> count = count_of(state);
            cells.back().push_back(count ? to_string(*count) : "-");
        }
        if (has_held) cells.back().insert(cells.back().begin() + 2, std::move(held));
        cells.back().push_back(oldest_due ? format_relative_time(*oldest_due - stats.now) : "-");
    };
    for (const auto& queue : stats.queues) {
        add_row(
            queue.queue.empty() ? "-" : queue.queue,
            [&](JobState state) { return queue.count(state); }, queue.oldest_due,
            to_string(queue.held));
        if (live) {
            cells.back().push_back(std::to_string(queue.workers.value_or(0)));
            cells.back().emplace_back(queue.paused ? "yes" : "no");
        }
        if (before) cells.back().push_back(backlog_change(queue, *before, stats.now));
        for (const auto& kind : queue.kinds) {
            const auto count_of = [&](JobState state) {
                return kind.jobs.contains(state) ? std::optional(kind.jobs.at(state))
                                                 : std::nullopt;
            };
            add_row("  " + kind.kind, count_of, kind.oldest_due);
        }
        constexpr std::size_t max_listed_kinds = 100; // see QueueStats::kinds
        const auto rest = [&](JobState state) { return count_without_kind(queue, state); };
        const auto has_rest = [&](JobState state) {
            return rest(state).value_or(Count()).value > 0;
        };
        if (!queue.kinds.empty() && std::ranges::any_of(states, has_rest))
            add_row(queue.kinds.size() == max_listed_kinds ? "  (other)" : "  (none)", rest, {});
    }
    std::vector<std::string> head{cells.size() > stats.queues.size() ? "QUEUE/KIND" : "QUEUE"};
    for (const JobState state : states) {
        for (char& c : head.emplace_back(to_string(state))) c = static_cast<char>(std::toupper(c));
    }
    if (has_held) head.insert(head.begin() + 2, "HELD");
    head.emplace_back("OLDEST DUE");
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
    if (std::ranges::any_of(stats.queues, [](const auto& each) { return each.held.value > 0; }))
        print_note(globals, "held jobs wait for their partition key; --keys shows why");
    if (stats.more_queues) print_note(globals, "there may be more queues; --exact lists them all");
}

// A dropped job leaves no row, or one that looks done, so only the workers' counters show it.
void print_drops(const GlobalOptions& globals, const Admin& admin) try {
    std::int64_t dropped = 0;
    for (const auto& minute : admin.activity()) dropped += minute.dropped;
    if (dropped > 0)
        print_note(
            globals,
            fmt::format(
                "workers dropped {} job{} in the last hour", dropped, dropped == 1 ? "" : "s"));
} catch (const Error& error) {
    // The control tables are optional.
    if (error.code() != ErrorCode::schema && error.cause() != ErrorCause::permission_denied) throw;
}

void run(const GlobalOptions& globals, const StatsCommand& command) {
    const AdminSession session(globals);
    if (command.keys)
        return blame_arguments([&] { print_keys(globals, session.admin.keys(command.of_keys)); });
    for (std::optional<TableStats> before;;) {
        auto stats = session.admin.stats({.exact = command.exact});
        if (globals.json) {
            for (const auto& queue : stats.queues)
                print_json(dashboard::AdminJson::of(queue, stats.now));
        } else {
            print_stats_table(stats, before);
        }
        flush_output();
        if (!before) print_stats_notes(globals, stats);
        if (!before && !globals.json) print_drops(globals, session.admin);
        if (!command.watch) return;
        before = std::move(stats);
        std::this_thread::sleep_for(std::chrono::seconds(1));
    }
}

} // namespace

void add_stats(CLI::App& app, const GlobalOptions& globals) {
    const auto command = std::make_shared<StatsCommand>();
    auto* stats = app.add_subcommand(
        "stats", "Count the jobs of each queue and kind by state; show the oldest due job's age");
    stats->footer("Examples:\n  rowq stats --watch\n  rowq stats --keys --queue webhooks");
    stats->add_flag(
        "--watch", command->watch,
        "Refresh every second and show the backlog's change, until interrupted");
    stats->add_flag(
        "--exact", command->exact,
        "Count every row. Default: large counts are capped or estimated");
    auto* keys = stats->add_flag(
        "--keys", command->keys,
        "Show the partition keys with the most jobs, and those that are held up");
    keys->excludes("--watch", "--exact");
    stats->add_option("--queue", command->of_keys.queue, "With --keys: only this queue")
        ->needs(keys);
    stats
        ->add_option(
            "--limit", command->of_keys.limit, "With --keys: how many of each. Default: 10")
        ->check(CLI::Range(1, 1'000))
        ->needs(keys);
    stats->callback([&globals, command] { run(globals, *command); });
}

} // namespace rowq::cli

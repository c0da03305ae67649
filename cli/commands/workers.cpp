// rowq workers: lists the live processes that consume a table, from their heartbeats.
#include "admin_session.hpp"
#include "commands/commands.hpp"
#include "dashboard/admin_json.hpp"

#include <rowq/error.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace rowq::cli {

namespace {

std::string subscription_name(const WorkerSubscription& subscription) {

    std::string name = subscription.all_queues ? "(all)" : subscription.queue;
    if (name.empty()) name = "-";
    return subscription.fair ? name + " (fair)" : name;
}

std::string kinds_text(std::vector<std::string> kinds) {
    std::ranges::replace(kinds, std::string(), std::string("(none)"));
    return kinds.empty() ? "(all)" : shortened(fmt::format("{}", fmt::join(kinds, ",")), 60);
}

std::string subscription_state(const WorkerInfo& worker, const WorkerSubscription& subscription) {
    if (worker.unresponsive) return "unresponsive";
    if (worker.stopping) return "stopping";
    if (subscription.paused) return "paused";
    const bool is_rejected = std::ranges::any_of(worker.problems, [&](const WorkerProblem& one) {
        return one.job && one.queue.value_or("") == subscription.queue;
    });
    return subscription.error.empty() && !is_rejected ? "active" : "failing";
}

std::string busy_workers_text(const WorkerSubscription& one) {
    const auto text = fmt::format("{}/{}", one.busy, one.workers);
    return one.worker_pool.empty() ? text : fmt::format("{} (pool {})", text, one.worker_pool);
}

// Returns the oldest running jobs, such as "7 (stuck, started 5h ago), 9, 12, 5 more".
std::string running_ids(const WorkerSubscription& subscription, Timestamp now) {
    constexpr std::size_t max_shown = 3;
    const auto& jobs = subscription.running;
    std::vector<std::string> parts;
    for (std::size_t i = 0; i < std::min(jobs.size(), max_shown); ++i) {
        parts.push_back(to_string(jobs[i].id));
        if (i > 0 && !jobs[i].stuck) continue;
        parts.back() += fmt::format(
            " ({}started {})", jobs[i].stuck ? "stuck, " : "",
            format_relative_time(std::min(jobs[i].started_at, now) - now));
    }
    if (jobs.size() > max_shown) parts.push_back(fmt::format("{} more", jobs.size() - max_shown));
    return parts.empty() ? "-" : fmt::format("{}", fmt::join(parts, ", "));
}

void print_workers(
    const std::vector<WorkerInfo>& workers, const std::vector<WorkerInfo>& lost, Timestamp now) {
    const auto ago = [&](Timestamp time) {
        return format_relative_time(std::min<Timestamp>(time, now) - now);
    };
    std::vector<std::vector<std::string>> cells;
    std::vector<std::string> failures;
    for (const auto& worker : workers) {
        if (!worker.error.empty())
            failures.push_back(fmt::format("{} is skipped: {}", worker.name, worker.error));
        std::map<std::string, int> cases;
        for (const auto& problem : worker.problems) {
            if (++cases[problem.code] <= 3)
                failures.push_back(
                    fmt::format("{} {}: {}", worker.name, problem.code, problem.message));
        }
        for (const auto& one : worker.subscriptions) {
            const auto stuck = std::ranges::count(one.running, true, &RunningJob::stuck);
            cells.push_back(
                {worker.name, subscription_name(one), subscription_state(worker, one),
                 busy_workers_text(one), std::to_string(stuck), ago(worker.started_at),
                 ago(worker.heartbeat_at), worker.version, kinds_text(one.kinds),
                 running_ids(one, now)});
            if (!one.error.empty())
                failures.push_back(fmt::format("{} cannot claim: {}", worker.name, one.error));
            if (const auto& job = one.outcomes.failed_job; job && one.outcomes.failures > 1)
                failures.push_back(fmt::format(
                    "{} has had {} failed attempts in a row, the latest of job {}", worker.name,
                    one.outcomes.failures, to_string(*job)));
        }
    }
    for (const auto& worker : lost) {
        for (const auto& one : worker.subscriptions)
            cells.push_back(
                {worker.name, subscription_name(one), "lost", "-", "-", ago(worker.started_at),
                 ago(worker.heartbeat_at), worker.version, kinds_text(one.kinds), "-"});
    }
    print_table(
        {"PROCESS", "QUEUE", "STATE", "BUSY", "STUCK", "STARTED", "HEARTBEAT", "VERSION", "KINDS",
         "RUNNING"},
        std::move(cells));
    if (!failures.empty()) print_line("");
    for (const auto& failure : failures) print_line(printable(on_one_line(failure)));
}

// info() fails while a migration locks the job table. The latest heartbeat then gives the time.
TableInfo info_if_readable(const Admin& admin, const std::vector<WorkerInfo>& workers) try {
    return admin.info();
} catch (const Error&) {
    if (workers.empty())
        return {.now = std::chrono::floor<Timestamp::duration>(Timestamp::clock::now())};
    return {.now = std::ranges::max(workers, {}, &WorkerInfo::heartbeat_at).heartbeat_at};
}

void run_workers(const GlobalOptions& globals) {
    const AdminSession session(globals);
    const auto workers = session.admin.workers();
    if (globals.json) {
        for (const auto& worker : workers) print_json(dashboard::AdminJson().of(worker));
        return flush_output();
    }
    const auto info = info_if_readable(session.admin, workers);
    const auto lost = session.admin.lost_workers();
    if (!workers.empty() || !lost.empty()) print_workers(workers, lost, info.now);
    if (workers.empty())
        print_line(fmt::format(
            "No process has sent a heartbeat for table {} in the last 15 s.",
            printable(globals.table)));
    if (!info.read_only_reason.empty())
        print_line(
            printable("Workers cannot send heartbeats while " + info.read_only_reason + "."));
    else if (workers.empty())
        print_line("Start one with \"rowq work --exec CMD\".");
    flush_output();
}

} // namespace

void add_workers(CLI::App& app, const GlobalOptions& globals) {
    auto* workers = app.add_subcommand(
        "workers", "List the worker processes, with their queues and running jobs");
    workers->footer("Example:\n  rowq workers");
    workers->callback([&globals] { run_workers(globals); });
}

} // namespace rowq::cli

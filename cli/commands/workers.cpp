// rowq workers: lists the live processes that consume a table, from their heartbeats.
#include "admin_json.hpp"
#include "admin_session.hpp"
#include "commands/commands.hpp"

#include <rowq/error.hpp>
#include <rowq/text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <chrono>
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
    if (worker.stopping) return "stopping";
    if (subscription.paused) return "paused";
    return subscription.error.empty() ? "active" : "failing";
}

std::string busy_workers_text(const WorkerSubscription& one) {
    const auto text = fmt::format("{}/{}", one.busy, one.workers);
    return one.worker_pool.empty() ? text : fmt::format("{} (pool {})", text, one.worker_pool);
}

// Returns the ids of the oldest running jobs, such as "7 (stuck), 9, 12, 5 more".
std::string running_ids(const WorkerSubscription& subscription) {
    constexpr std::size_t max_shown = 3;
    const auto& jobs = subscription.running;
    std::vector<std::string> parts;
    for (std::size_t i = 0; i < std::min(jobs.size(), max_shown); ++i)
        parts.push_back(to_string(jobs[i].id) + (jobs[i].stuck ? " (stuck)" : ""));
    if (jobs.size() > max_shown) parts.push_back(fmt::format("{} more", jobs.size() - max_shown));
    return parts.empty() ? "-" : fmt::format("{}", fmt::join(parts, ", "));
}

void print_workers(const std::vector<WorkerInfo>& workers, Timestamp now) {
    const auto ago = [&](Timestamp time) {
        return format_relative_time(std::min<Timestamp>(time, now) - now);
    };
    std::vector<std::vector<std::string>> cells;
    std::vector<std::string> failures;
    for (const auto& worker : workers) {
        if (!worker.error.empty())
            failures.push_back(fmt::format("{} is skipped: {}", worker.name, worker.error));
        for (const auto& one : worker.subscriptions) {
            const auto stuck = std::ranges::count(one.running, true, &RunningJob::stuck);
            cells.push_back(
                {worker.name, subscription_name(one), subscription_state(worker, one),
                 busy_workers_text(one), std::to_string(stuck), ago(worker.started_at),
                 ago(worker.heartbeat_at), worker.version, kinds_text(one.kinds),
                 running_ids(one)});
            if (!one.error.empty())
                failures.push_back(fmt::format("{} cannot claim: {}", worker.name, one.error));
        }
    }
    print_table(
        {"PROCESS", "QUEUE", "STATE", "BUSY", "STUCK", "STARTED", "HEARTBEAT", "VERSION", "KINDS",
         "RUNNING"},
        std::move(cells));
    if (!failures.empty()) print_line("");
    for (const auto& failure : failures) print_line(printable(on_one_line(failure)));
}

// Falls back on the latest heartbeat, because info() fails while a migration locks the job table.
Timestamp time_for_ages(const Admin& admin, const std::vector<WorkerInfo>& workers) try {
    return admin.info().now;
} catch (const Error&) {
    return std::ranges::max(workers, {}, &WorkerInfo::heartbeat_at).heartbeat_at;
}

void run_workers(const GlobalOptions& globals) {
    const AdminSession session(globals);
    const auto workers = session.admin.workers();
    if (globals.json) {
        for (const auto& worker : workers) print_json(AdminJson().of(worker));
    } else if (workers.empty()) {
        print_line(fmt::format(
            "No process has sent a heartbeat for table {} in the last 15 s.\n"
            "Start one with \"rowq work --exec CMD\".",
            printable(globals.table)));
    } else {
        print_workers(workers, time_for_ages(session.admin, workers));
    }
    flush_output();
}

} // namespace

void add_workers(CLI::App& app, const GlobalOptions& globals) {
    auto* workers = app.add_subcommand(
        "workers", "List the live worker processes, with their queues and running jobs");
    workers->footer("Example:\n  rowq workers");
    workers->callback([&globals] { run_workers(globals); });
}

} // namespace rowq::cli

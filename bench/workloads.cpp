// Production-like workloads, each compared with a reference that is measured in the same round.
//
//   workloads [--only WORKLOAD[/DATABASE[/STRATEGY]]] [--rounds N] [--seconds N] [--rows N]
//
// For example, --only W2/mysql/lease. --seconds is the length of one measurement; bench/run has
// suitable values for each workload. --rows is the number of finished rows in W9, and of jobs in N2
// and N3. The exit status is 1 if a case could not be measured; a missed target is only reported.
#include "workloads/workloads.hpp"

#include "workloads/comparison.hpp"

#include <fmt/format.h>

#include <cstdio>

using namespace rowq::bench;
using namespace rowq::test;

namespace {

struct Workload {
    std::string_view name;
    void (*measure)(const WorkloadCase&);
    std::string_view description;
    std::vector<Server> servers = all_servers();
    std::vector<ClaimStrategy> strategies = {ClaimStrategy::lease};
};

std::vector<Workload> all_workloads() {
    using enum ClaimStrategy;
    auto networked = all_servers();
    std::erase(networked, Server::sqlite);
    return {
        {"W1", few_retries,
         "8 workers, max_attempts 25; every 100th job is on attempt 2, or fails once and has its "
         "failure recorded."},
        {"H1", with_history,
         "8 workers and an empty handler, with the history of runs, as by default."},
        {"W2",
         retries_at_startup,
         "A new broker with 64 workers, a 20 ms handler and max_attempts 5; every 10th job is on "
         "attempt 3.",
         all_servers(),
         {lease, advisory}},
        {"W3", steady_failures,
         "1,000 jobs/s arrive from startup, for 64 workers with a 20 ms handler and max_attempts "
         "5; 5 % fail every time. The target is defined over 120 s. Runs under 60 s use a tenth "
         "of the default backoff, so that failing jobs still reach their last attempt."},
        {"W4", low_max_attempts, "8 workers, max_attempts 2, no failures."},
        {"W5",
         steady_batches,
         "10,000 jobs/s arrive in batches of 200, for 8 workers in the publishing process. Waits "
         "include the push, and are measured after 1 s of warm-up.",
         {Server::postgres}},
        {"W6",
         open_snapshot,
         "The load of W5 while another connection holds a snapshot. The reference runs for a tenth "
         "of the time. The targets are defined over 600 s.",
         {Server::postgres}},
        {"W7",
         network_delay,
         "A relay adds 2 ms to each round trip; 64 workers, 20 ms handler. The baseline loops have "
         "64 connections. Throughput excludes 1.5 s for connecting (0.5 s with leases); "
         "round trips include connecting.",
         networked,
         {row_lock, lease, advisory}},
        {"W8", slow_handlers,
         "4 processes with 8 workers each share a backlog; 1 % of the jobs take 2 s, the rest "
         "1 ms. The figure is the mean number of busy workers until the given jobs have started."},
        {"W9", finished_rows,
         "8 workers on a table that keeps finished rows (processed_at, or a status) and has the "
         "recommended claim index."},
        {"W10", monitoring_cost,
         "8 workers on the table of `rowq init`; every 100th job fails once. On: metrics that are "
         "scraped every second, heartbeats, error recording and the history. The dashboard makes the queries of "
         "its start page every 2 s, through its cache."},
        {"F1",
         fair_keys,
         "fair() on the table of `rowq init --with key-index`. In F1 to F8, a relay adds 2 ms to each round trip, except on SQLite. In F1 to F4 there are 64 workers and a 20 ms handler.",
         all_servers(),
         {lease, row_lock}},
        {"F2", fair_keys_beside_delayed_ones,
         "fair() with 100 busy keys, beside 50,000 keys that have only delayed jobs."},
        {"F3",
         queue_limits,
         "1,000 keys, and a concurrency limit of 1,000 or a rate of 100,000/s for the queue. Neither is reached.",
         all_servers(),
         {lease, row_lock}},
        {"F4",
         key_limits,
         "1,000 keys, each with a concurrency limit of 5 or a rate of 100/s. Neither is reached.",
         all_servers(),
         {lease, row_lock}},
        {"F5", shared_publisher,
         "16 threads share a publisher and push single jobs. The reference gives each thread a connection that runs an INSERT."},
        {"F6", unique_pushes, "As F5, with a new unique key for each job."},
        {"F7", unique_batches,
         "One thread pushes batches of 500 jobs, each with a new unique key."},
        {"F8",
         ordered_batches,
         "One key in strict order, batch(100) and an empty handler.",
         all_servers(),
         {lease, row_lock}},
        {"F9",
         claims_behind_finished_jobs,
         "A snapshot keeps finished jobs in the index, and 3 jobs/s arrive. The figure is the median number of index entries that a claim reads.",
         {Server::postgres},
         {lease, row_lock, advisory}},
        {"F10",
         claims_behind_held_keys,
         "8 workers, an empty handler, and 100,000 jobs that wait behind two held keys.",
         all_servers(),
         {advisory}},
        {"N1",
         many_kinds,
         "8 workers and empty handlers, for 20 kinds of jobs in one queue.",
         all_servers(),
         {lease, row_lock}},
        {"N2", stored_results,
         "8 workers and an empty handler; each job stores a result of 100 bytes. pg-boss completes batches of 500 with one output."},
        {"N3", large_group,
         "The jobs of N2 in one group, for 4 processes with 8 workers each, from the first member until the callback starts."},
        {"N4", chain_of_jobs,
         "A chain of 100 dependent jobs on an idle queue. The reference is the mean time from a plain push to its handler."},
        {"N5", durable_steps,
         "64 workflows at once, each with its push, 10 steps of 100 bytes and a result. Round trips and commits are those of a workflow that runs alone."}};
}

std::vector<WorkloadCase> selected_cases(const Workload& workload, const Options& options) {
    std::vector<WorkloadCase> cases;
    const auto wanted = options.only.substr(0, options.only.find('/'));
    if (!wanted.empty() && wanted != workload.name) return cases; // W1 is a prefix of W10
    for (const Server server : workload.servers) {
        for (const ClaimStrategy strategy : workload.strategies) {
            const auto name = fmt::format("{}/{}", workload.name, case_name(server, strategy));
            if (!name.starts_with(options.only)) continue;
            if (const auto reason = missing(server))
                fmt::print(stderr, "skipped {}: {}\n", name, *reason);
            else
                cases.push_back({server, strategy, options});
        }
    }
    return cases;
}

// Returns false if the case failed.
bool try_measure(const Workload& workload, const WorkloadCase& run) try {
    workload.measure(run);
    return true;
} catch (const std::exception& error) {
    fmt::print("| {:<19} | failed |\n", run.name());
    fmt::print(stderr, "{}/{}: {}\n", workload.name, run.name(), error.what());
    return false;
}

} // namespace

int main(int argc, char** argv) try {
    const auto options = read_options({argv + 1, argv + argc}, {.workers = {1}});
    if (!options) {
        fmt::print(
            stderr, "usage: workloads [--only WORKLOAD[/DATABASE[/STRATEGY]]] [--rounds N] "
                    "[--seconds N] [--rows N]\n");
        return 2;
    }
    std::setvbuf(stdout, nullptr, _IOLBF, 0);
    int tables = 0;
    bool succeeded = true;
    for (const Workload& workload : all_workloads()) {
        const auto cases = selected_cases(workload, *options);
        if (cases.empty()) continue;
        fmt::print(
            "{}{}: {}\nRounds: {}, with runs of {:g} s or until the jobs run out.\n\n",
            tables++ > 0 ? "\n" : "", workload.name, workload.description, options->rounds,
            options->duration.count());
        Comparison::print_header();
        for (const WorkloadCase& run : cases) succeeded = try_measure(workload, run) && succeeded;
    }
    if (tables == 0) throw std::runtime_error("no available case starts with " + options->only);
    return succeeded ? 0 : 1;
} catch (const std::exception& error) {
    fmt::print(stderr, "workloads: {}\n", error.what());
    return 1;
}

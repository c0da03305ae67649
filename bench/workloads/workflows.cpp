// N2 to N5: what results, job groups, dependencies and steps cost.
#include "harness/peers.hpp"
#include "workloads/comparison.hpp"
#include "workloads/delaying_relay.hpp"
#include "workloads/workloads.hpp"

#include <rowq/broker.hpp>
#include <rowq/publisher.hpp>
#include <rowq/standard_table.hpp>
#include <rowq/workflow.hpp>

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <future>

namespace rowq::bench {

using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

std::string hundred_bytes(const std::string& /*payload*/) { return std::string(100, 'x'); }

// A broker on the table of `rowq init`.
struct WorkflowBench {
    WorkflowBench(const std::string& url, ClaimStrategy strategy)
        : broker(url, BrokerOptions().observer(errors)),
          table(create_standard_table(broker, {.name = "jobs", .claim = strategy})) {}

    void fill(long long jobs, const PushOptions& options) {
        for (; jobs > 0; jobs -= 5'000)
            publisher.push_many(
                std::vector<std::string>(static_cast<std::size_t>(std::min(jobs, 5'000LL)), "work"),
                options);
    }

    std::shared_ptr<ErrorCounter> errors = std::make_shared<ErrorCounter>();
    Broker broker;
    Table<void> table;
    Publisher<std::string> publisher{broker, table, "default"};
    WorkflowClient client{broker, table};
};

long long backlog_size(const WorkloadCase& run) {
    return run.options.rows > 0 ? run.options.rows : 100'000;
}

void analyze_with_promises(TestDatabase& database) {
    analyze(database);
    if (database.postgres()) database.session().run("VACUUM ANALYZE rowq_promises");
}

double backlog_rate(const WorkloadCase& run, const PushOptions& options) {
    const auto database = make_database(run.server);
    Stopwatch watch({.jobs = backlog_size(run), .duration = run.options.duration});
    WorkflowBench bench(url_of(*database), run.strategy);
    bench.fill(backlog_size(run), options);
    analyze_with_promises(*database);
    const auto handler = [&](const std::string& payload, const Delivery& delivery) {
        if (!watch.handle()) bench.broker.request_stop();
        delivery.set_result(hundred_bytes(payload));
    };
    bench.broker.subscribe(bench.table, "default", handler).workers(8);
    bench.broker.run();
    bench.errors->require_none();
    return watch.jobs_per_second();
}

// Returns 0 if there is no peer for this case.
double workflow_peer_rate(
    const WorkloadCase& run, decltype(&pg_boss) peer, std::size_t workers, long long jobs) {
    if (run.server != Server::postgres || !has_peers()) return 0;
    const auto database = make_database(run.server);
    Stopwatch watch({.jobs = jobs, .duration = run.options.duration});
    peer(url_of(*database), workers, watch);
    return watch.jobs_per_second();
}

// The first member and the callback return the time at which they ran.
pid_t fork_group_worker(const std::string& url, const Table<void>& table) {
    const pid_t pid = ::fork();
    if (pid < 0) throw std::runtime_error("cannot fork a worker process");
    if (pid > 0) return pid;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    try {
        const auto errors = std::make_shared<ErrorCounter>();
        Broker broker(url, BrokerOptions().observer(errors));
        const auto handler = [](const std::string& payload, const Delivery& delivery) {
            if (payload == "work") return delivery.set_result(hundred_bytes(payload));
            delivery.set_result(
                std::to_string(Seconds(SteadyClock::now().time_since_epoch()).count()));
        };
        broker.subscribe(table, "default", handler).workers(8).drain();
        broker.run();
        errors->require_none();
        ::_exit(0);
    } catch (const std::exception& error) {
        fmt::print(stderr, "worker process: {}\n", error.what());
    }
    ::_exit(1);
}

double group_rate(const WorkloadCase& run, long long members) {
    const auto database = make_database(run.server);
    std::optional<WorkflowBench> bench(std::in_place, url_of(*database), run.strategy);
    const auto table = bench->table;
    const auto first = bench->publisher.push("time", {.job_group = "all"}).id;
    bench->fill(members - 1, {.job_group = "all"});
    const auto callback =
        bench->publisher.push("time", {.keep_result = 1h, .after_job_group = "all"}).id;
    bench->client.close_job_group("all");
    analyze_with_promises(*database);
    bench.reset(); // no thread or connection may exist across fork()
    database->forget_session();

    std::vector<pid_t> children(4);
    for (pid_t& child : children) child = fork_group_worker(url_of(*database), table);
    const auto failed = std::ranges::count_if(children, [](pid_t child) {
        int status = 0;
        return ::waitpid(child, &status, 0) < 0 || status != 0;
    });
    if (failed > 0) throw std::runtime_error("a worker process failed");
    const auto times =
        bench.emplace(url_of(*database), run.strategy).client.results({first, callback});
    return static_cast<double>(members) / (std::stod(times[1].get()) - std::stod(times[0].get()));
}

struct ChainTimes {
    double per_link, plain_push; // means, in microseconds
};

ChainTimes chain_times(const WorkloadCase& run) {
    constexpr std::size_t length = 100;
    const auto database = make_database(run.server);
    std::vector<std::promise<SteadyClock::time_point>> starts(2 * length + 1);
    const auto start_of = [&](std::size_t job) {
        auto start = starts[job].get_future();
        if (start.wait_for(120s) != std::future_status::ready)
            throw std::runtime_error("a job did not start in time");
        return start.get();
    };
    WorkflowBench bench(url_of(*database), run.strategy);
    const auto handler = [&](const std::string& job) {
        starts[std::stoul(job)].set_value(SteadyClock::now());
    };
    bench.broker.subscribe(bench.table, "default", handler).workers(8);
    bench.broker.start();

    Seconds plain{0};
    for (std::size_t job = length; job <= 2 * length; ++job) {
        const auto pushed = SteadyClock::now();
        bench.publisher.push(std::to_string(job));
        const auto latency = start_of(job) - pushed;
        if (job > length) plain += latency; // the first push connects
        std::this_thread::sleep_for(5ms);   // lets the queue become idle
    }
    bench.client.open_job_group("start"); // holds the chain until all of it is pushed
    auto parent = bench.publisher.push("0", {.keep_result = 1h, .after_job_group = "start"}).id;
    for (std::size_t job = 1; job < length; ++job)
        parent =
            bench.publisher.push(std::to_string(job), {.keep_result = 1h, .after = {parent}}).id;
    bench.client.close_job_group("start");
    const Seconds chain = start_of(length - 1) - start_of(0);
    bench.errors->require_none();
    return {1e6 * chain.count() / (length - 1), 1e6 * plain.count() / length};
}

constexpr long long unlimited_workflows = 100'000'000;

// Each workflow pushes the next and stores a result, because those of DBOS include that work.
double workflow_rate(const WorkloadCase& run) {
    const auto database = make_database(run.server);
    Stopwatch watch({.jobs = unlimited_workflows, .duration = run.options.duration, .warm_up = 1s});
    WorkflowBench bench(url_of(*database), run.strategy);
    bench.fill(64, {.keep_result = 1h});
    const auto handler = [&](const std::string& payload, const Delivery& delivery) {
        const Workflow flow(delivery);
        for (int step = 0; step < 10; ++step)
            flow.step(fmt::format("step {}", step), [&] { return hundred_bytes(payload); });
        if (watch.handle())
            bench.fill(1, {.keep_result = 1h});
        else
            bench.broker.request_stop();
        delivery.set_result(hundred_bytes(payload));
    };
    bench.broker.subscribe(bench.table, "default", handler).workers(64);
    bench.broker.run();
    bench.errors->require_none();
    return watch.jobs_per_second();
}

// Counts around each step of one job. The medians leave out heartbeats and polls.
void print_step_counts(const WorkloadCase& run) {
    const auto database = make_database(run.server);
    const DelayingRelay relay(*database, 0ms);
    const auto next_transaction = [&] {
        return database->postgres() ? database->session().number("SELECT txid_current()") : 0;
    };
    Comparison trips, commits;
    WorkflowBench bench(relay.url(), run.strategy);
    bench.fill(1, {});
    const auto handler = [&](const std::string& payload, const Delivery& delivery) {
        for (int step = 0; step < 50; ++step) {
            const auto transaction = next_transaction();
            const auto before = relay.round_trips();
            Workflow(delivery).step(std::to_string(step), [&] { return hundred_bytes(payload); });
            trips.add_round(static_cast<double>(relay.round_trips() - before), 1);
            if (database->postgres())
                commits.add_round(static_cast<double>(next_transaction() - transaction - 1), 1);
        }
    };
    bench.broker.subscribe(bench.table, "default", handler).drain();
    bench.broker.run();
    trips.print("", "round trips per step", "the bound", {.at_most = 1});
    commits.print("", "commits per step", "the bound", {.at_most = 1});
}

} // namespace

void stored_results(const WorkloadCase& run) {
    Comparison rates, peer;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double rate = backlog_rate(run, {.keep_result = 1h});
        rates.add_round(rate, backlog_rate(run, {}));
        if (const double other =
                workflow_peer_rate(run, pg_boss_with_results, 8, backlog_size(run));
            other > 0)
            peer.add_round(rate, other);
    }
    rates.print(run.name(), "jobs/s", "plain queue", {.at_least = 0.5});
    peer.print("", "jobs/s", "pg-boss");
}

void large_group(const WorkloadCase& run) {
    Comparison rates, growth;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double rate = group_rate(run, backlog_size(run));
        rates.add_round(rate, backlog_rate(run, {.keep_result = 1h}));
        growth.add_round(rate, group_rate(run, backlog_size(run) / 4));
    }
    rates.print(
        run.name(), fmt::format("jobs/s, {} members", backlog_size(run)), "N2", {.at_least = 0.8});
    growth.print("", "jobs/s", "1/4 of the size", {.at_least = 0.8});
}

void chain_of_jobs(const WorkloadCase& run) {
    Comparison times, peer;
    for (int round = 0; round < run.options.rounds; ++round) {
        const auto chain = chain_times(run);
        times.add_round(chain.per_link, chain.plain_push);
        if (const double other = workflow_peer_rate(run, pg_boss_chain, 8, 100); other > 0)
            peer.add_round(1e6 / chain.per_link, other);
    }
    times.print(run.name(), "microseconds per link", "a plain push", {.at_most = 5});
    peer.print("", "links/s", "pg-boss");
}

void durable_steps(const WorkloadCase& run) {
    Comparison steps, peer;
    for (int round = 0; round < run.options.rounds; ++round) {
        const double rate = workflow_rate(run);
        steps.add_round(10 * rate, rate);
        if (const double other = workflow_peer_rate(run, dbos_steps, 64, unlimited_workflows);
            other > 0)
            peer.add_round(10 * rate, 10 * other);
    }
    steps.print(run.name(), "steps/s", "workflows/s");
    peer.print("", "steps/s", "DBOS", {.at_least = 3});
    if (run.server != Server::sqlite) print_step_counts(run);
}

} // namespace rowq::bench

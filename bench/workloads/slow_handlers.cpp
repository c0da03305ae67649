// W8: worker utilization in several processes when a few jobs are slow. Workers sit idle if the
// remaining jobs were prefetched by a process whose own workers are all running slow jobs.
#include "workloads/comparison.hpp"
#include "workloads/workloads.hpp"

#include <rowq/broker.hpp>

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <span>

namespace rowq::bench {

using namespace rowq::test;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t process_count = 4;
constexpr std::size_t workers_per_process = 8;
constexpr auto not_yet = SteadyClock::time_point::max();

// Lives in memory that the worker processes share with the benchmark.
struct HandlerTimes {
    std::atomic<SteadyClock::time_point> start{not_yet};
    std::atomic<SteadyClock::time_point> end{not_yet};
};

std::shared_ptr<HandlerTimes> map_shared_times(std::size_t jobs) {
    const std::size_t bytes = jobs * sizeof(HandlerTimes);
    void* memory =
        ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) throw std::runtime_error("cannot map shared memory");
    auto* times = static_cast<HandlerTimes*>(memory);
    std::uninitialized_default_construct_n(times, jobs);
    return {times, [bytes](HandlerTimes* mapped) { ::munmap(mapped, bytes); }};
}

// Forks a process that consumes jobs until it is killed.
pid_t fork_worker(const std::string& url, ClaimStrategy strategy, std::span<HandlerTimes> times) {
    const pid_t pid = ::fork();
    if (pid < 0) throw std::runtime_error("cannot fork a worker process");
    if (pid > 0) return pid;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    try {
        Broker broker(url, BrokerOptions().observer(std::make_shared<ErrorCounter>()));
        const auto handler = [&](const std::string& payload) {
            const std::size_t job = std::stoul(payload) - 1;
            times[job].start = SteadyClock::now();
            std::this_thread::sleep_for(job % 100 == 50 ? 2000ms : 1ms);
            times[job].end = SteadyClock::now();
        };
        broker.subscribe(describe(strategy), "q", handler).workers(workers_per_process);
        broker.run();
    } catch (const std::exception& error) {
        fmt::print(stderr, "worker process: {}\n", error.what());
    }
    ::_exit(1);
}

// Returns when every job has started.
void run_worker_processes(const WorkloadCase& run, std::span<HandlerTimes> times) {
    const auto database = database_with_jobs(run.server, std::ssize(times));
    database->forget_session(); // a SQLite connection must not be open across fork()
    std::vector<pid_t> children(process_count);
    for (pid_t& child : children) child = fork_worker(url_of(*database), run.strategy, times);
    const auto waiting = [&] {
        return std::ranges::any_of(
            times, [](const HandlerTimes& job) { return job.start.load() == not_yet; });
    };
    const auto deadline = SteadyClock::now() + 3 * run.options.duration + 10s;
    while (waiting() && SteadyClock::now() < deadline) std::this_thread::sleep_for(50ms);
    for (const pid_t child : children) {
        ::kill(child, SIGKILL);
        ::waitpid(child, nullptr, 0);
    }
    if (waiting()) throw std::runtime_error("the worker processes did not start all jobs in time");
}

// Returns the mean number of running handlers, from the first job's start until `jobs` have started.
double busy_workers(std::span<const HandlerTimes> times, std::size_t jobs) {
    std::vector<SteadyClock::time_point> starts;
    for (const HandlerTimes& job : times) starts.push_back(job.start);
    std::ranges::sort(starts);
    const auto until = starts.at(jobs - 1);
    Seconds busy{0};
    for (const HandlerTimes& job : times)
        busy += std::min(job.end.load(), until) - std::min(job.start.load(), until);
    return busy / (until - starts.front());
}

} // namespace

void slow_handlers(const WorkloadCase& run) {
    constexpr double workers = process_count * workers_per_process;
    const auto jobs = static_cast<std::size_t>(workers * run.options.duration / 21ms);
    Comparison with_backlog, until_empty;
    for (int round = 0; round < run.options.rounds; ++round) {
        const auto memory = map_shared_times(jobs);
        const std::span times(memory.get(), jobs);
        run_worker_processes(run, times);
        with_backlog.add_round(busy_workers(times, jobs * 3 / 4), workers);
        until_empty.add_round(busy_workers(times, jobs), workers);
    }
    with_backlog.print(run.name(), "busy, first 3/4 of jobs", "all workers", {.at_least = 0.9});
    until_empty.print("", "busy, all jobs", "all workers", {.at_least = 0.9});
}

} // namespace rowq::bench

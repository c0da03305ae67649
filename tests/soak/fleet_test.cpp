// Three worker processes with default settings run short and long jobs, while one is killed and commits
// stall. The other soak test checks that nothing is lost. This one checks that healthy work goes on:
//
// - No process leaves a worker idle for long while an ordinary job is due.
// - The server's own count of sessions stays bounded.
#include "support/missing_standby.hpp"

#include <rowq/control.hpp>

#include <fmt/format.h>

#include <array>
#include <iostream>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class FleetSoak : public StandbyTest {
protected:
    using Time = std::chrono::steady_clock::time_point;

    static constexpr std::size_t workers = 4;
    static constexpr auto lease_length = 30s, statement_timeout = 30s, long_job = 45s;
    static constexpr auto max_idle_time = 10s; // ten polls

    void start_process(std::size_t index) {
        processes_.at(index) = {
            .worker = start(
                {{"workers", std::to_string(workers)},
                 {"poll_ms", "1000"}, // the library's default
                 {"sleep_us", "1000000"},
                 {"long_every", "10"},
                 {"long_s", std::to_string(long_job.count())},
                 {"max_attempts", "3"},
                 {"dead_letter", "failed"}})};
    }

    void start_fleet() {
        auto client = broker();
        migrate(client, {.table = "jobs"});
        for (std::size_t i = 0; i < processes_.size(); ++i) start_process(i);
    }

    // The killed process's jobs come back as suspects, of which most are long.
    void kill_one_process(std::size_t round) {
        const auto index = round % processes_.size();
        kill(*processes_.at(index).worker);
        start_process(index);
        expect_busy_workers(lease_length + long_job);
    }

    // Each process may abandon sessions until its first claims and settlements have timed out.
    void stall_commits() {
        lose_standby();
        const auto early = most_sessions_during(2 * statement_timeout + 10s);
        const auto late = most_sessions_during(statement_timeout + 10s);
        std::cout << fmt::format("checkpoint: {} sessions, then {}", early, late) << std::endl;
        EXPECT_LE(late, early + std::ssize(processes_)) << "the sessions keep growing";
        EXPECT_LE(late, std::ssize(processes_) * max_sessions_per_process);
        stop_waiting_for_standby();
        sample_for(lease_length, [](Time) {}); // the stall has cost leases and slowed the claims
    }

    void expect_busy_workers(std::chrono::seconds length) {
        for (auto& process : processes_) process.busy_at = Time::clock::now();
        sample_for(length, [&](Time now) {
            const History log = history();
            const auto starts = log.all("start");
            for (auto& process : processes_) {
                const int pid = process.worker->pid();
                const auto started = std::ranges::count(starts, pid, &HistoryLine::pid);
                if (std::exchange(process.started, started) != started ||
                    log.running(pid) == workers)
                    process.busy_at = now;
                if (now - process.busy_at < max_idle_time) continue;
                ADD_FAILURE() << fmt::format(
                    "process {} runs only {} jobs, although ordinary jobs are due", pid,
                    log.running(pid));
                process.busy_at = Time::max() - length; // reports it once
            }
        });
    }

    [[nodiscard]] std::size_t jobs_started() const { return history().count("start"); }

private:
    // Two for the engine and one for renewals, one for each locked job, and as many that were abandoned.
    static constexpr long long max_sessions_per_process = 2 * (3 + workers);

    struct Process {
        std::unique_ptr<Worker> worker;
        std::ptrdiff_t started = 0;
        Time busy_at = {}; // when it last started a job or had no free worker
    };

    // Calls `sample` twice a second, and keeps ordinary jobs due.
    void sample_for(std::chrono::seconds length, const std::function<void(Time)>& sample) {
        constexpr long long backlog = 100;
        for (const Time end = Time::clock::now() + length; Time::clock::now() < end;) {
            if (count("queue = 'q' AND attempt = 1") < backlog) {
                insert_range(session(), last_id_ + 1, last_id_ + backlog);
                last_id_ += backlog;
            }
            sample(Time::clock::now());
            std::this_thread::sleep_for(500ms);
        }
    }

    // Adds no jobs, because on MySQL their commits could queue behind those that wait.
    [[nodiscard]] long long most_sessions_during(std::chrono::seconds length) {
        long long most = 0;
        for (const Time end = Time::clock::now() + length; Time::clock::now() < end;) {
            most = std::max(most, sessions());
            std::this_thread::sleep_for(500ms);
        }
        return most;
    }

    std::array<Process, 3> processes_;
    long long last_id_ = 0;
};

ROWQ_CASES(FleetSoak, cases_where([](const Case& c) {
               return c.strategy == ClaimStrategy::lease || c.server == Server::postgres;
           }));

// A round takes four minutes, and at least one runs.
TEST_P(FleetSoak, keeps_working_with_few_sessions) {
    const char* const seconds = std::getenv("ROWQ_SOAK_SECONDS");
    const Time last_round = Time::clock::now() +
                            std::chrono::seconds(seconds != nullptr ? std::stoi(seconds) : 0) -
                            4min;
    start_fleet();
    std::size_t rounds = 0;
    do {
        expect_busy_workers(20s);
        kill_one_process(rounds++);
        if (!sqlite()) stall_commits();
    } while (!HasFailure() && Time::clock::now() < last_round);
    expect_busy_workers(20s);
    std::cout << fmt::format("result: {} rounds, {} runs\n", rounds, jobs_started());
}

}} // namespace rowq::test

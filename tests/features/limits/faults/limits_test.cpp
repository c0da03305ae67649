// Four processes, some of which are killed or frozen, stay within their shared limits.
#include "support/workers.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

#include <algorithm>
#include <map>
#include <tuple>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class LimitFaults : public FaultTest {
protected:
    void set_limit(const Limit& limit) {
        Broker console(database().url());
        migrate(console, {.table = "jobs"});
        Admin(console, jobs({.partition_key = true})).set_limit(limit);
    }

    // Runs `rows` jobs in four processes. Three times, replaces the process that started a job last.
    // Locks get a lease that outlasts the test, so the crash itself must free their slots.
    void run_with_kills(long long rows, WorkerArguments arguments) {
        arguments.emplace_back(
            "lease_ms", lease() ? std::to_string(short_lease.count()) : "3600000");
        std::vector<std::unique_ptr<Worker>> workers;
        for (int i = 0; i < 4; ++i) workers.push_back(start(arguments));
        session().run("UPDATE jobs SET queue = 'q'");
        for (long long kills = 1; kills <= 3; ++kills) {
            ASSERT_TRUE(eventually(3 * soon, [&] { return count() <= rows - rows * kills / 5; }));
            const int pid = history().all("start").back().pid;
            const auto victim = std::ranges::find(workers, pid, &Worker::pid);
            if (victim == workers.end()) continue;
            killed_at_[pid] = (*victim)->kill();
            died(**victim, killed_at_[pid]);
            *victim = start(arguments);
        }
        ASSERT_TRUE(eventually_empty());
        for (const auto& worker : workers) worker->signal(SIGTERM);
        for (const auto& worker : workers) EXPECT_TRUE(worker->ends_well());
    }

    // Adds jobs that no worker sees until run_with_kills() has started them all.
    void stage_jobs(long long rows) {
        insert_range(session(), 1, rows);
        session().run("UPDATE jobs SET queue = 'staged'");
    }

    // The most handlers that ran at once among the jobs whose id modulo `keys` is the same. Leaves
    // out runs that the machine stalled for so long that their lease may have ended.
    [[nodiscard]] int peak_concurrency(long long keys) const {
        const History log = history();
        const auto stall = std::chrono::nanoseconds(short_lease / 4).count();
        std::vector<std::tuple<std::int64_t, int, long long>> steps; // time, change, key
        for (const auto& begun : log.all("start")) {
            const auto death = killed_at_.find(begun.pid);
            std::int64_t end = death != killed_at_.end() ? death->second : INT64_MAX;
            for (const auto& ended : log.all("end", begun.row)) {
                if (ended.pid == begun.pid && ended.at >= begun.at) end = std::min(end, ended.at);
            }
            if (end <= begun.at || (lease() && end - begun.at > stall)) continue;
            steps.emplace_back(begun.at, 1, std::stoll(begun.row) % keys);
            steps.emplace_back(end, -1, std::stoll(begun.row) % keys);
        }
        std::sort(steps.begin(), steps.end());
        std::map<long long, int> running;
        int peak = 0;
        for (const auto& [time, change, key] : steps) peak = std::max(peak, running[key] += change);
        return peak;
    }

private:
    std::map<int, std::int64_t> killed_at_;
};
ROWQ_EVERY_CASE(LimitFaults);

// A process that is frozen while it writes blocks a SQLite database, with or without limits.
using LimitFreezes = LimitFaults;
ROWQ_CASES(LimitFreezes, cases_where([](const Case& c) { return c.server != Server::sqlite; }));

TEST_P(LimitFaults, kills_never_exceed_a_concurrency_limit) {
    set_limit({.queue = "q", .concurrency = 3});
    stage_jobs(150);
    run_with_kills(150, {{"workers", "2"}, {"sleep_us", "30000"}});
    EXPECT_LE(peak_concurrency(1), 3);
    EXPECT_EQ(history().problems(150), "");
}

TEST_P(LimitFaults, kills_never_exceed_a_concurrency_limit_per_key) {
    set_limit({.queue = "q", .per_partition_key = true, .concurrency = 2});
    stage_jobs(150);
    session().run("UPDATE jobs SET account = CAST(id % 2 AS char(20))");
    run_with_kills(150, {{"workers", "3"}, {"sleep_us", "30000"}, {"fair", "1"}});
    EXPECT_LE(peak_concurrency(2), 2);
    EXPECT_EQ(history().problems(150), "");
}

TEST_P(LimitFaults, kills_never_exceed_a_rate_plus_its_burst) {
    constexpr std::int64_t burst = 5, interval = 25'000'000, workers = 4;
    set_limit({.queue = "q", .rate = Rate{40, 1s, burst}});
    stage_jobs(100);
    const auto begun = monotonic_ns();
    run_with_kills(100, {});
    std::vector<std::int64_t> starts;
    for (const auto& line : history().all("start")) starts.push_back(line.at);
    std::sort(starts.begin(), starts.end());
    // When a span of time begins, each worker may hold a token for a job that has yet to start.
    for (std::size_t last = 0; last < starts.size(); ++last) {
        const auto allowed = [&](std::int64_t since) {
            return burst + (starts[last] - since) / interval + 1;
        };
        ASSERT_LE(static_cast<std::int64_t>(last + 1), allowed(begun));
        for (std::size_t first = 0; first < last; ++first)
            ASSERT_LE(
                static_cast<std::int64_t>(last - first + 1), allowed(starts[first]) + workers);
    }
    EXPECT_EQ(history().problems(100), "");
}

TEST_P(LimitFreezes, a_frozen_process_loses_its_slots_after_a_lease) {
    set_limit({.queue = "q", .concurrency = 1});
    add({.id = 1});
    const WorkerArguments::value_type length{"lease_ms", std::to_string(short_lease.count())};
    const auto frozen = start({length, {"until", gate_file()}});
    ASSERT_TRUE(eventually_running(*frozen, 1));
    frozen->signal(SIGSTOP);
    insert_range(session(), 2, 5);
    const auto other = start({length});
    EXPECT_TRUE(eventually_empty("id > 1"));
    open_gate();
    frozen->signal(SIGCONT);
    EXPECT_TRUE(eventually_empty());
}

}} // namespace rowq::test

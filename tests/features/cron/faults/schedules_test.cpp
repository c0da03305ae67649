// Each run of a schedule gets exactly one job, although processes and the server fail.
#include "support/private_server.hpp"
#include "support/workers.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

#include <cstdlib>
#include <map>
#include <random>
#include <set>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class ScheduleFaults : public FaultTest {
protected:
    void SetUp() override {
        // A private server is too slow under a sanitizer, and the proxy cannot reach it.
        if (!sqlite() && !missing(GetParam().server) && slowdown == 1 &&
            std::getenv("ROWQ_TEST_POSTGRES_PROXY") == nullptr)
            server.emplace(GetParam().server);
        FaultTest::SetUp();
    }

    // Nothing consumes the queue of the schedules, so its rows are the history.
    [[nodiscard]] std::unique_ptr<Worker> start_scheduler() {
        return start({{"queue", "unused"}, {"poll_ms", "1000"}});
    }

    // Kills or suspends a worker at every step, and restarts the server once.
    void disturb(std::vector<std::unique_ptr<Worker>>& workers, int steps) {
        std::minstd_rand random(std::random_device{}());
        for (int step = 0; step < steps; ++step) {
            std::this_thread::sleep_for(std::chrono::milliseconds(random() % 400));
            if (server && step == steps / 2) {
                server->crash();
                database().forget_session();
            }
            auto& victim = workers[random() % workers.size()];
            if (random() % 2 == 0) {
                victim->signal(SIGSTOP);
                std::this_thread::sleep_for(std::chrono::milliseconds(random() % 1'200));
                victim->signal(SIGCONT);
            } else {
                kill(*victim);
                victim = start_scheduler();
            }
        }
    }

    std::optional<PrivateServer> server;
};
ROWQ_CASES(ScheduleFaults, cases_of(ClaimStrategy::lease));

TEST_P(ScheduleFaults, leave_exactly_one_job_for_each_run) {
    auto client = broker();
    migrate(client, {.table = "jobs"});
    const Admin admin(client, jobs());
    // Different intervals spread the transactions over time, so that signals hit some of them.
    for (int i = 0; i < scaled(sqlite() ? 20 : 60); ++i)
        admin.add_schedule(
            {.name = "s" + std::to_string(i),
             .every = 1s + i * 7ms,
             .queue = "q",
             .missed = MissedRuns::all,
             .max_missed = 1'000});
    const auto schedules = admin.schedules().schedules;

    std::vector<std::unique_ptr<Worker>> workers;
    for (int i = 0; i < 5; ++i) workers.push_back(start_scheduler());
    disturb(workers, std::max(sqlite() ? 8 : 30, static_cast<int>(torture().count())));
    const auto end = rowq::Clock().now();
    const auto has_caught_up = [&] {
        const auto ms = std::chrono::ceil<std::chrono::milliseconds>(end.time_since_epoch());
        return session().number("SELECT min(next_ms) FROM rowq_schedules") > ms.count();
    };
    ASSERT_TRUE(eventually(2 * soon, has_caught_up, 100ms));
    workers.clear();

    std::map<std::string, std::multiset<Timestamp>> enqueued;
    for (const auto& headers : session().column("SELECT headers FROM jobs")) {
        const auto run = ScheduledRun::from_headers(headers).value();
        enqueued[run.schedule].insert(run.time);
    }
    for (const auto& info : schedules) {
        const auto& name = info.schedule.name;
        auto expected = info.next_run.value();
        for (const auto run : enqueued[name]) {
            ASSERT_EQ(run, expected) << name << " repeated or left out a run";
            expected += info.schedule.every.value();
        }
        EXPECT_GT(expected, end) << name;
    }
}

}} // namespace rowq::test

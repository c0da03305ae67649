// Writes in a job's transaction are committed exactly once, even if workers and servers crash.
#include "support/private_server.hpp"
#include "support/workers.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <random>

namespace rowq::test { namespace {

class Ledger : public FaultTest {
protected:
    void SetUp() override {
        if (crashes() && !missing(GetParam().server)) server_.emplace(GetParam().server);
        FaultTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        // The table has no unique key, so that duplicate writes are visible.
        session().run("CREATE TABLE ledger(job bigint, worker bigint, attempt bigint)");
    }

    // Whether the test crashes a private server. That is too slow under a sanitizer, and the proxy
    // cannot reach such a server.
    [[nodiscard]] virtual bool crashes() const {
        return !sqlite() && slowdown == 1 && std::getenv("ROWQ_TEST_POSTGRES_PROXY") == nullptr;
    }

    // Returns once the server has restarted.
    void crash_server() {
        server_->crash();
        database().forget_session();
    }

    [[nodiscard]] bool eventually_written(int rows) {
        return eventually([&] { return session().number("SELECT count(*) FROM ledger") >= rows; });
    }

    // Lists the jobs that are not in the ledger exactly once, with their writers. `elsewhere` holds
    // jobs completed by a handler that does not write to the ledger. If the value is true, that ack
    // is known to be committed and the job must be absent; otherwise it may be absent.
    [[nodiscard]] std::string problems(int rows, const std::map<long long, bool>& elsewhere = {}) {
        std::map<long long, std::string> writers;
        std::map<long long, int> times;
        for (const auto& line : session().rows("SELECT job, worker, attempt FROM ledger")) {
            const long long row = std::stoll(line[0]);
            ++times[row];
            writers[row] += " by " + line[1] + " at attempt " + line[2];
        }
        std::string problems;
        for (int row = 1; row <= rows; ++row) {
            const auto other = elsewhere.find(row);
            const bool may_lack = other != elsewhere.end(), must_lack = may_lack && other->second;
            if ((times[row] == 1 && !must_lack) || (times[row] == 0 && may_lack)) continue;
            problems += "row " + std::to_string(row) + " is there " + std::to_string(times[row]) +
                        " times" + writers[row] + "\n";
        }
        return problems;
    }

private:
    std::optional<PrivateServer> server_;
};

ROWQ_EVERY_CASE(Ledger);

TEST_P(Ledger, has_every_row_exactly_once_while_workers_are_killed) {
    const int rows = slowdown == 1 ? 5'000 : 200;
    const int kills = rows / 50;
    insert_range(session(), 1, rows);
    const WorkerArguments arguments{
        {"workers", "4"}, {"ledger", "1"}, {"sleep_us", "50000"}, {"lease_ms", "1000"}};
    std::vector<std::unique_ptr<Worker>> workers;
    for (int i = 0; i < 4; ++i) workers.push_back(start(arguments));
    std::minstd_rand random(7); // NOLINT: reproducible
    for (int kill_number = 1; kill_number <= kills; ++kill_number) {
        ASSERT_TRUE(eventually_written(rows / (kills + 1) * kill_number)) << kill_number;
        if (crashes() && kill_number % 30 == 0) crash_server();
        auto& victim = workers[random() % workers.size()];
        kill(*victim);
        victim = start(arguments);
    }
    ASSERT_TRUE(eventually_empty()) << "rows are stuck";
    for (const auto& worker : workers) {
        worker->signal(SIGTERM);
        EXPECT_TRUE(worker->ends_well());
    }
    EXPECT_EQ(problems(rows), "");
    EXPECT_GT(history().count("start"), static_cast<std::size_t>(rows)) << "no kill hit a row";
}

class ServerCrashes : public Ledger {
protected:
    [[nodiscard]] bool crashes() const override { return true; }
};

ROWQ_CASES(ServerCrashes, cases_where([](const Case& c) { return c.server != Server::sqlite; }));

TEST_P(ServerCrashes, lose_no_row_and_finish_none_twice) {
    const int rows = scaled(2'000);
    insert_range(session(), 1, rows);
    WorkerArguments arguments{
        {"workers", "2"}, {"sleep_us", "300"}, {"lease_ms", "1000"}, {"until", gate_file()}};
    const auto plain = start(arguments);
    arguments.emplace_back("ledger", "1");
    const auto writer = start(arguments);
    // A worker exits if the server crashes during its startup, which goes on after start() has returned.
    ASSERT_TRUE(eventually_running(*plain, 2) && eventually_running(*writer, 2));
    open_gate();
    for (int round = 1; round <= 2; ++round) {
        const auto enough = static_cast<std::size_t>(rows * round / 4);
        ASSERT_TRUE(eventually([&] { return history().count("settled") >= enough; })) << round;
        crash_server(); // with claims and settlements in flight
    }
    ASSERT_TRUE(eventually_empty()) << "rows are stuck";
    crash_server(); // with idle workers
    insert_range(session(), rows + 1, rows + 10);
    ASSERT_TRUE(eventually_empty()) << "the brokers did not come back";
    for (const auto& worker : {&plain, &writer}) {
        (*worker)->signal(SIGTERM);
        EXPECT_TRUE((*worker)->ends_well());
    }
    const History history = this->history();
    std::map<std::string, int> finished, runs;
    std::map<long long, bool> by_plain;
    for (const HistoryLine& line : history.all("end")) {
        if (line.pid == plain->pid()) by_plain[std::stoll(line.row)] = false;
    }
    for (const HistoryLine& line : history.all("settled")) {
        if (line.rest != "ack") continue;
        EXPECT_EQ(++finished[line.row], 1) << "row " << line.row;
        if (line.pid == plain->pid()) by_plain[std::stoll(line.row)] = true;
    }
    for (const HistoryLine& line : history.all("start")) ++runs[line.row];
    EXPECT_EQ(runs.size(), static_cast<std::size_t>(rows) + 10) << "a row never ran";
    EXPECT_EQ(problems(rows + 10, by_plain), "");
}

}} // namespace rowq::test

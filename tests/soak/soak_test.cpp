// Random faults hit three workers for a long time, with retries, schedules, limits and pauses of keys. No job or
// scheduled run may be lost, no worker may hang, and the two that are never killed may not grow.
// Two more workers run random workflows under the same faults.
#include "soak/resources.hpp"
#include "support/random_workflows.hpp"
#include "support/relay_to.hpp"
#include "support/stalls.hpp"
#include "support/workers.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <iterator>
#include <list>
#include <map>
#include <random>
#include <set>
#include <sstream>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

std::string soak_setting(const char* name, const char* otherwise) {
    const char* const value = std::getenv(name);
    return value != nullptr ? value : otherwise;
}

class Soak : public FaultTest {
protected:
    static constexpr auto fault_interval = 2s;

    void TearDown() override {
        if (!HasFailure()) return;
        std::filesystem::copy_file(
            history_file(),
            soak_setting("ROWQ_SOAK_LOGS", ".") + "/" + to_string(GetParam()) + ".history",
            std::filesystem::copy_options::overwrite_existing);
    }

    void prepare() {
        session().run("CREATE TABLE ledger(job bigint, worker bigint, attempt bigint)");
        // Scheduled jobs get ids far above those that feed() assigns.
        add({.id = 1'000'000'000, .queue = "unused"});
        if (postgres()) session().run("ALTER TABLE jobs ALTER id RESTART WITH 1000000001");
        session().run(
            "CREATE INDEX jobs_by_key ON jobs(queue, account, priority, retry_after, id)");
        auto client = broker();
        migrate(client, {.table = "jobs"});
        const Admin admin(client, jobs({.partition_key = true}));
        for (int i = 0; i < 70; ++i)
            admin.pause("q", {.partition_key = "waits " + std::to_string(i)});
        admin.set_limit({.queue = "q", .concurrency = 4, .rate = Rate{10, 1s, 5}});
        // Nothing consumes the queue of the schedule, so its rows are the history.
        admin.add_schedule(
            {.name = "tick",
             .every = schedule_interval,
             .queue = "scheduled",
             .missed = MissedRuns::all,
             .max_missed = 1'000});
        first_run_ = admin.schedules().schedules.at(0).next_run.value();
        for (int i = 0; i < 3 && !sqlite(); ++i) relays_.emplace_back(database());
        for (const auto role : {plain, transactional, mortal}) start_worker(role);
        flows_.emplace(database(), strategy(), static_cast<unsigned>(random_()));
        for (auto& worker : flow_workers_) worker = flows_->start_worker(url_for(mortal));
    }

    // Adds jobs first, so that the fault meets claims, handlers and settlements.
    void inject_fault() {
        control_next_keys();
        feed(3);
        flows_->push_graph();
        pause(300ms);
        const auto from = monotonic_ns();
        const bool loses_locks = hurt();
        ++faults_;
        if (loses_locks || lease()) excuse(from, monotonic_ns());
        excuse_stalls();
    }

    // Without faults, every worker must still take jobs, and the queue must drain.
    void checkpoint() {
        const auto offset = std::filesystem::file_size(history_file());
        const auto all_work = [&] {
            if (count("queue = 'q'") < 4) feed(4);
            return all_started_after(offset);
        };
        ASSERT_TRUE(eventually(4 * soon, all_work, 500ms)) << "a worker hangs";
        ASSERT_TRUE(eventually(
            4 * soon, [&] { return count("queue = 'q'") == 0; }, 250ms))
            << "jobs are stuck";
        ASSERT_TRUE(eventually(
            4 * soon, [&] { return flows_->unfinished() == 0; }, 250ms))
            << "workflows are stuck";
        // SQLite keeps prepared statements in the process, up to 500 for each connection. Workflows use so
        // many that these caches fill for some 10,000 jobs, and are still growing when the soak ends.
        resources_.add_process("workflows", flow_workers_.front()->pid(), sqlite() ? 2'048 : 1'024);
        resources_.add_process("plain", workers_[plain]->pid());
        resources_.add_process("tx", workers_[transactional]->pid());
        if (!sqlite()) resources_.add("sessions", sessions(), 6);
        std::cout << "checkpoint: " << faults_ << " faults" << resources_.latest() << std::endl;
    }

    void check() {
        check_schedule();
        excuse_stalls();
        for (const auto& worker : workers_) worker->signal(SIGTERM);
        for (const auto& worker : workers_) EXPECT_TRUE(worker->ends_well());
        History log = history();
        for (const auto& [pid, from, until] : excuses_) log.stopped(pid, from, until);
        EXPECT_EQ(log.problems(last_id_), "");
        check_ledger(log);
        flows_->check();
        EXPECT_EQ(resources_.problems(), "");
        std::cout << fmt::format(
            "result: {} faults, {} jobs, {} runs, {} errors, {} lost replies, {} scheduled runs\n",
            faults_, last_id_, log.count("start"), log.count("error"), log.count("unknown"),
            count("queue = 'scheduled'"));
    }

private:
    // The URL of `plain` has two hosts, which are relays to one server. Only `mortal` is killed.
    enum WorkerRole : std::size_t { plain, transactional, mortal };
    static constexpr std::chrono::milliseconds schedule_interval{2'900};
    struct Excuse {
        int pid;
        std::int64_t from;
        std::int64_t until;
    };

    [[nodiscard]] std::size_t below(std::size_t limit) { return random_() % limit; }
    void pause(std::chrono::milliseconds max) {
        std::this_thread::sleep_for(1ms * below(static_cast<std::size_t>(max.count())));
    }

    void feed(long long rows) {
        insert_range(session(), last_id_ + 1, last_id_ + rows);
        last_id_ += rows;
    }

    // Each job has its id as its key.
    void control_next_keys() {
        auto client = broker();
        const Admin admin(client, jobs({.partition_key = true}));
        admin.pause("q", {.partition_key = std::to_string(last_id_ + 1), .duration = 3s});
        if (limited_key_) admin.delete_limit("q", false, limited_key_);
        limited_key_ = std::to_string(last_id_ + 2);
        admin.set_limit(
            {.queue = "q", .concurrency = 1, .rate = Rate{1, 1s}, .partition_key = limited_key_});
    }

    [[nodiscard]] std::string url_for(WorkerRole role) {
        if (sqlite()) return database().url();
        const auto two_hosts =
            relays_.front().host_and_port() + "," + std::next(relays_.begin())->host_and_port();
        const Relay& own = relays_.back();
        // TLS would cost more CPU time than everything else.
        return relays_.back().url_with(role == plain ? two_hosts : own.host_and_port()) +
               (mysql() ? "?ssl_mode=disabled" : "");
    }

    void start_worker(WorkerRole role) {
        WorkerArguments arguments{
            {"url", url_for(role)},
            {"workers", "2"},
            {"sleep_us", "100000"},
            {"poll_ms", "400"},
            {"mixed", "1"},
            {"fair", "1"},
            {"max_attempts", "1000"},
            {"dead_letter", "failed"},
            {"lease_ms", std::to_string(short_lease.count())}};
        const auto variant = role == mortal ? below(3) : std::size_t{role};
        if (variant == 1) arguments.emplace_back("ledger", "1");
        if (variant == 2) arguments.emplace_back("batch", "2");
        workers_[role] = start_with_new_pid(std::move(arguments));
        const int pid = workers_[role]->pid();
        if (variant == 1) ledger_writers_.insert(pid);
        // A fault may make startup fail, so wait for the first heartbeat, which follows it.
        const auto heartbeats =
            fmt::format("SELECT count(*) FROM rowq_workers WHERE name LIKE '%:{}'", pid);
        EXPECT_TRUE(eventually(
            soon, [&] { return session().number(heartbeats) > 0; }, 50ms));
    }

    // The history identifies a worker by its process id, which Linux reuses during a long run.
    [[nodiscard]] std::unique_ptr<Worker> start_with_new_pid(WorkerArguments arguments) {
        arguments.emplace_back("used_pids", fmt::format("{}", fmt::join(used_pids_, ",")));
        auto worker = launch(arguments);
        while (!used_pids_.insert(worker->pid()).second) worker = launch(arguments);
        EXPECT_TRUE(worker->opened()) << "a worker did not start";
        return worker;
    }

    // Injects one fault and ends it. Returns whether it may have ended sessions that held locks.
    bool hurt() {
        switch (below(sqlite() ? 6 : 14)) {
        case 0: kill(*workers_[mortal]); return replace_mortal();
        case 1:
            if (below(2) == 0) {
                kill(*workers_[mortal]);
            } else {
                workers_[mortal]->signal(SIGTERM);
                EXPECT_TRUE(workers_[mortal]->ends_well());
            }
            return replace_mortal();
        case 2:
        case 3: freeze(*workers_[below(workers_.size())]); return false;
        case 4: hold_table_lock(); return false;
        case 5: hold_row_locks(); return false;
        case 6: end_sessions("true"); return true;
        case 7: end_sessions(of("random()", "", "RAND()") + " < 0.3"); return true;
        case 8:
        case 9: some_relay().cut(); return true;
        case 10:
        case 11: stall(some_relay(), 4s, false); return true; // long enough for a failover
        default: stall(some_relay(), 600ms, true); return true;
        }
    }

    // PostgreSQL only signals a session. Until it has ended, the next push of this test could use it.
    void end_sessions(const std::string& which) {
        if (!postgres()) return static_cast<void>(terminate_sessions(session(), which));
        const auto pids = session().column(
            "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND "
            "backend_type = 'client backend' AND pid <> pg_backend_pid() AND " +
            which);
        const auto chosen = fmt::format("pid = ANY ('{{{}}}')", fmt::join(pids, ","));
        terminate_sessions(session(), chosen);
        EXPECT_TRUE(eventually([&] {
            return session().number("SELECT count(*) FROM pg_stat_activity WHERE " + chosen) == 0;
        }));
    }

    bool replace_mortal() {
        flow_workers_.back().reset();
        flow_workers_.back() = flows_->start_worker(url_for(mortal));
        excuse_stalls();
        start_worker(mortal);
        return false;
    }

    void freeze(const Worker& worker) {
        worker.signal(SIGSTOP);
        flow_workers_.front()->signal(SIGSTOP);
        pause(3 * short_lease / 2);
        worker.signal(SIGCONT);
        flow_workers_.front()->signal(SIGCONT);
    }

    void hold_table_lock() {
        const auto migration = database().connect();
        lock_table(*migration, below(2) == 0 ? Lock::against_all : Lock::against_writers);
        pause(3 * short_lease / 2);
        unlock_table(*migration);
    }

    void hold_row_locks() {
        if (sqlite()) return hold_table_lock();
        const auto other = database().connect();
        other->run("BEGIN; SELECT id FROM jobs WHERE queue = 'q' FOR UPDATE SKIP LOCKED");
        pause(3 * short_lease / 2);
        other->run("COMMIT");
    }

    [[nodiscard]] Relay& some_relay() {
        return *std::next(relays_.begin(), static_cast<std::ptrdiff_t>(below(relays_.size())));
    }

    // The server keeps executing statements, so a cut loses the replies to commits.
    void stall(Relay& relay, std::chrono::milliseconds max, bool cut) {
        relay.hold_answers();
        pause(max);
        if (cut) relay.cut();
        relay.hold_answers(false);
    }

    // A worker that has lost a claim may overlap with the next delivery, but cannot settle the job.
    void excuse(std::int64_t from, std::int64_t until) {
        const auto noticed = until + std::chrono::nanoseconds(short_lease).count();
        for (const auto& worker : workers_) excuses_.push_back({worker->pid(), from, noticed});
    }

    void excuse_stalls() {
        const auto all = stalls_.all();
        for (; lease() && stalls_seen_ < all.size(); ++stalls_seen_)
            excuse(all[stalls_seen_].from, all[stalls_seen_].until);
    }

    [[nodiscard]] bool all_started_after(std::uintmax_t offset) const {
        std::ifstream file(history_file());
        file.seekg(static_cast<std::streamoff>(offset));
        std::ostringstream recent;
        recent << file.rdbuf();
        return std::ranges::all_of(workers_, [text = recent.str()](const auto& worker) {
            return text.find(fmt::format("start {} ", worker->pid())) != std::string::npos;
        });
    }

    [[nodiscard]] long long sessions() {
        return session().number(
            of("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()", "",
               "SELECT count(*) FROM information_schema.processlist WHERE db = DATABASE()"));
    }

    void check_schedule() {
        const auto end = Clock().now();
        const auto end_ms = std::chrono::ceil<std::chrono::milliseconds>(end.time_since_epoch());
        const auto has_caught_up = [&] {
            return session().number("SELECT min(next_ms) FROM rowq_schedules") > end_ms.count();
        };
        ASSERT_TRUE(eventually(2 * soon, has_caught_up, 250ms)) << "the schedule has stopped";
        std::multiset<Timestamp> runs;
        for (const auto& headers :
             session().column("SELECT headers FROM jobs WHERE queue = 'scheduled'"))
            runs.insert(ScheduledRun::from_headers(headers).value().time);
        auto expected = first_run_;
        for (const auto run : runs) {
            ASSERT_EQ(run, expected) << "the schedule repeated or left out a run";
            expected += schedule_interval;
        }
        EXPECT_GT(expected, end);
    }

    // A job has one entry if a transactional handler acked it, and otherwise none.
    void check_ledger(const History& log) {
        std::map<std::string, int> entries;
        for (const auto& job : session().column("SELECT job FROM ledger"))
            EXPECT_EQ(++entries[job], 1) << "job " << job << " is in the ledger twice";
        for (const auto& line : log.all("settled")) {
            if (line.rest.starts_with("retry")) continue;
            const bool written = line.rest == "ack" && ledger_writers_.contains(line.pid);
            EXPECT_EQ(entries[line.row], written ? 1 : 0) << "the ledger of job " << line.row;
        }
    }

    std::mt19937 random_{static_cast<unsigned>(
        std::stoul(soak_setting("ROWQ_SOAK_SEED", "1")) * 100 +
        static_cast<unsigned>(GetParam().server) * 10 + static_cast<unsigned>(strategy()))};
    std::list<RelayTo> relays_;
    std::array<std::unique_ptr<Worker>, 3> workers_;
    std::optional<RandomWorkflows> flows_;
    std::array<std::unique_ptr<Child>, 2> flow_workers_; // only the second is killed
    std::set<int> used_pids_;
    std::set<int> ledger_writers_;
    std::vector<Excuse> excuses_;
    Stalls stalls_;
    std::size_t stalls_seen_ = 0;
    ResourceTrends resources_;
    std::optional<std::string> limited_key_;
    Timestamp first_run_;
    long long last_id_ = 0;
    int faults_ = 0;
};

ROWQ_EVERY_CASE(Soak);

TEST_P(Soak, loses_nothing_and_does_not_grow) {
    const std::chrono::seconds length(std::stoi(soak_setting("ROWQ_SOAK_SECONDS", "60")));
    const auto faults = std::max<std::int64_t>(length / fault_interval, 1);
    const auto per_checkpoint = std::max<std::int64_t>(faults / 15, 10);
    ASSERT_NO_FATAL_FAILURE(prepare());
    auto next = std::chrono::steady_clock::now();
    for (std::int64_t done = 1; done <= faults && !HasFailure(); ++done) {
        inject_fault();
        if (done % per_checkpoint == 0 || done == faults) checkpoint();
        std::this_thread::sleep_until(next += fault_interval);
    }
    if (!HasFailure()) check();
}

}} // namespace rowq::test

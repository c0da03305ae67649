// What 20,000 partition keys that wait cost the others, and that no event is overlooked among them.
#include "cli/program_fixture.hpp"
#include "support/server_reads.hpp"

#include <rowq/standard_table.hpp>

#include <deque>
#include <iostream>
#include <map>
#include <mutex>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;
using SteadyTime = std::chrono::steady_clock::time_point;

class WaitingKeys : ServerReads, public CliTest {
protected:
    static constexpr int keys_per_state = 5'000, max_idle_reads = 2'000;

    void SetUp() override {
        ROWQ_SKIP_IF(missing(GetParam().server));
        count_reads_of(GetParam().server);
        CliTest::SetUp();
    }

    void create(const std::optional<Ordering>& order) {
        console_.emplace(database().url());
        table_ = create_standard_table(
            *console_,
            {.name = "t", .claim = GetParam().strategy, .order = order, .key_index = !order});
        is_ordered_ = order.has_value();
        publisher_.emplace(*console_, *table_, "default");
        operate("limit --per-partition-key --queue default --rate 1/d");
    }

    void start_worker() {
        worker_.emplace(database().url());
        auto subscription = worker_->subscribe(*table_, "default", [this](const std::string& name) {
            const std::lock_guard lock(mutex_);
            started_.emplace(name, std::chrono::steady_clock::now());
        });
        subscription.workers(2);
        if (!is_ordered_) subscription.fair();
        worker_->start();
    }

    // The keys sort before all others of these tests, so the sweep needs minutes to reach those.
    void add_waiting_keys() {
        add_keys("delayed", "retry_after", literal(far_future));
        add_keys("dead", "failed_at", "'2020-01-01 00:00:00.000000'");
        for (const char* state : {"delayed", "dead"}) {
            if (is_ordered_) add_keys(state);
        }
        add_keys("a-limited");
        add_keys("a-limited");
        add_keys("a-paused");
        operate("pause --partition-key nobody");
        session().run(
            "INSERT INTO rowq_rules (table_name, partition_key, subject, queue, changed_ms, since_ms, until_ms) "
            "SELECT r.table_name, t.partition_key, r.subject, r.queue, r.changed_ms, r.since_ms, r.until_ms "
            "FROM rowq_rules r, t WHERE r.subject = 'pause' AND t.payload = 'a-paused'");
        session().run(database().of("ANALYZE", "SELECT 1", "ANALYZE TABLE t, rowq_rules"));
    }

    // Waits until the first pass over the keys is over, and nothing is left but the cost of an idle process.
    [[nodiscard]] bool eventually_idle() {
        // An idle session of PostgreSQL reports its reads within 10 s.
        const std::size_t seconds = database().postgres() ? 11 : 4;
        std::deque<long long> samples;
        const auto is_quiet = [&] {
            samples.push_back(reads(session()));
            if (samples.size() <= seconds) return false;
            idle_reads = (samples.back() - samples.front()) / static_cast<long long>(seconds);
            samples.pop_front();
            return idle_reads <= max_idle_reads;
        };
        return eventually(6 * soon, is_quiet, 1s);
    }

    // Each job has a key of its own, and is pushed when the one before it has started. What the process would
    // have read anyway meanwhile does not count, because that depends on the machine's speed.
    [[nodiscard]] long long reads_per_job(const std::string& prefix) {
        constexpr int jobs = 300;
        const auto before = reads(session());
        const auto began = std::chrono::steady_clock::now();
        for (int i = 0; i < jobs; ++i) {
            const auto name = prefix + std::to_string(i);
            push(name);
            if (!eventually_starts(name)) throw std::runtime_error(name + " has not started");
        }
        const auto anyway = idle_reads * ((std::chrono::steady_clock::now() - began) / 1ms) / 1'000;
        worker_.reset();
        if (database().postgres()) end_other_sessions();
        return (reads(session()) - before - anyway) / jobs;
    }

    void expect_no_harm(const std::optional<Ordering>& order) {
        create(order);
        start_worker();
        ASSERT_TRUE(eventually_idle()) << idle_reads;
        const auto alone = reads_per_job("x");
        add_waiting_keys();
        start_worker();
        ASSERT_TRUE(eventually(
            6 * soon, [&] { return jobs_of("a-limited") == keys_per_state; }, 1s));
        ASSERT_TRUE(eventually_idle()) << idle_reads;
        expect_events_to_be_seen();
        ASSERT_TRUE(eventually_idle()) << idle_reads;
        const auto beside_others = reads_per_job("y");
        std::cout << "reads per job: " << alone << " alone, " << beside_others
                  << " beside the others; idle: " << idle_reads << "/s\n";
        EXPECT_LE(beside_others, 3 * alone);
        EXPECT_EQ(jobs_of("a-paused"), keys_per_state - 1);
        EXPECT_EQ(jobs_of("a-limited"), keys_per_state - 1);
    }

    long long idle_reads = 0; // per second

private:
    void expect_events_to_be_seen() {
        insert(session(), "z-inserted");
        EXPECT_TRUE(eventually_starts("z-inserted"));

        if (GetParam().server != Server::sqlite) {
            const auto late = another_session();
            late->run("BEGIN");
            insert(*late, "z-late");
            push("z-overtakes");
            EXPECT_TRUE(eventually_starts("z-overtakes"));
            late->run("COMMIT");
            EXPECT_TRUE(eventually_starts("z-late"));
        }

        const auto due = std::chrono::steady_clock::now() + 2s;
        push("z-due", 2s);
        if (GetParam().strategy == ClaimStrategy::lease)
            insert(session(), "z-expired", "locked_until", instant_from_now(database(), 2));
        push("z-retried", 1h);
        insert(session(), "z-redriven", "failed_at", "'2020-01-01 00:00:00.000000'");
        ASSERT_TRUE(eventually_starts("z-due"));
        EXPECT_LT(start_of("z-due"), due + 2s * slowdown);
        if (GetParam().strategy == ClaimStrategy::lease) {
            EXPECT_TRUE(eventually_starts("z-expired"));
        }

        operate("retry --state scheduled --partition-key z-retried");
        EXPECT_TRUE(eventually_starts("z-retried"));
        operate("redrive --partition-key z-redriven");
        EXPECT_TRUE(eventually_starts("z-redriven"));
        operate("resume --partition-key a-paused-4321");
        EXPECT_TRUE(eventually([&] { return jobs_of("a-paused") < keys_per_state; }));
        operate("limit --queue default --partition-key a-limited-4321 --rate 100/s");
        EXPECT_TRUE(eventually([&] { return jobs_of("a-limited") < keys_per_state; }));
        if (!is_ordered_) return;
        operate("delete --state dead --partition-key dead-4321");
        EXPECT_TRUE(eventually_starts("dead"));
    }

    void operate(const std::string& command) {
        const auto ended = run("rowq --table t " + command);
        EXPECT_EQ(ended.status, 0) << command << ": " << ended.err;
    }

    void push(const std::string& name, std::chrono::seconds delay = {}) {
        publisher_->push(name, {.delay = delay, .partition_key = name});
    }

    static void insert(
        Session& by, const std::string& name, const std::string& column = "priority",
        const std::string& value = "0") {
        by.run(
            "INSERT INTO t (partition_key, payload, " + column + ") VALUES (" + literal(name) +
            ", " + literal(name) + ", " + value + ")");
    }

    // Adds one job to each key of a state.
    void add_keys(
        const std::string& state, const std::string& column = "priority",
        const std::string& value = "0") {
        const auto prefix = literal(state + "-");
        session().run(
            "INSERT INTO t (partition_key, payload, " + column +
            ") WITH RECURSIVE n(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < 99) SELECT " +
            (of(GetParam().server, false, false, true) ? "CONCAT(" + prefix + ", a.i * 100 + b.i)"
                                                       : prefix + " || (a.i * 100 + b.i)") +
            ", " + literal(state) + ", " + value + " FROM n a, n b WHERE a.i * 100 + b.i < " +
            std::to_string(keys_per_state));
    }

    [[nodiscard]] long long jobs_of(const std::string& state) {
        return session().number("SELECT count(*) FROM t WHERE payload = " + literal(state));
    }

    [[nodiscard]] std::optional<SteadyTime> start_of(const std::string& name) {
        const std::lock_guard lock(mutex_);
        const auto found = started_.find(name);
        return found == started_.end() ? std::nullopt : std::optional(found->second);
    }
    [[nodiscard]] bool eventually_starts(const std::string& name) {
        return eventually([&] { return start_of(name).has_value(); });
    }

    // A session reports its reads as it ends.
    void end_other_sessions() {
        EXPECT_TRUE(eventually([&] { return terminate_sessions(session()) == 0; }));
    }

    std::mutex mutex_;
    std::map<std::string, SteadyTime> started_;
    bool is_ordered_ = false;
    std::optional<Broker> console_, worker_;
    std::optional<rowq::Table<void>> table_;
    std::optional<Publisher<std::string>> publisher_;
};

ROWQ_CASES(WaitingKeys, without_advisory(every_case()));

TEST_P(WaitingKeys, cost_little_and_hide_no_job_under_order_by_key) {
    expect_no_harm(Ordering::key);
}

TEST_P(WaitingKeys, cost_little_and_hide_no_job_under_fairness) { expect_no_harm(std::nullopt); }

}} // namespace rowq::test

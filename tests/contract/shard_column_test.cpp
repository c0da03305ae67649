// Tables with shards, on plain PostgreSQL and on the Citus cluster that ROWQ_TEST_CITUS names.
#include "operations/admin/init.hpp"
#include "storage/sql/claims/plan.hpp"
#include "support/claiming.hpp"
#include "support/matrix.hpp"
#include "support/postgres_database.hpp"
#include "support/required.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/schedule.hpp>

#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <vector>

#if ROWQ_WITH_POSTGRES

namespace rowq::test { namespace {

using namespace std::chrono_literals;

// Citus does not distribute CREATE DATABASE by default, so each test gets a schema instead.
class CitusSchema final : public TestDatabase {
public:
    explicit CitusSchema(std::string cluster) : cluster_(std::move(cluster)) {
        url_ = cluster_ + (cluster_.find('?') == std::string::npos ? "?" : "&") +
               "options=-csearch_path%3D" + name_;
        connect_to_postgres(cluster_)->run("CREATE SCHEMA " + name_);
    }
    ~CitusSchema() override {
        try {
            connect_to_postgres(cluster_)->run("DROP SCHEMA " + name_ + " CASCADE");
        } catch (const std::exception& error) {
            ADD_FAILURE() << error.what();
        }
    }
    [[nodiscard]] Server server() const noexcept override { return Server::postgres; }
    [[nodiscard]] const std::string& url() const noexcept override { return url_; }
    [[nodiscard]] std::unique_ptr<Session> connect() const override {
        return connect_to_postgres(url_);
    }

private:
    std::string name_ = "rowq_test_" + std::to_string(getpid());
    std::string cluster_;
    std::string url_;
};

std::vector<std::string> shard_servers(bool with_plain) {
    std::vector<std::string> servers;
    if (with_plain) servers.emplace_back("postgres");
    if (std::getenv("ROWQ_TEST_CITUS") != nullptr) servers.emplace_back("citus");
    return servers;
}

class Shards : public testing::TestWithParam<std::string> {
protected:
    void SetUp() override {
        init_.sharded = init_.key_index = true;
        init_.distributed = GetParam() == "citus";
        if (init_.distributed) {
            database_ = std::make_unique<CitusSchema>(std::getenv("ROWQ_TEST_CITUS"));
        } else {
            ROWQ_SKIP_IF(missing(Server::postgres));
            database_ = make_database(Server::postgres);
        }
        detail::admin::init(*detail::db::open_database(database_->url(), {}), init_);
    }

    [[nodiscard]] rowq::Table<void> jobs() const {
        return detail::Access::make<rowq::Table<void>>(detail::sql::init_description(init_));
    }
    [[nodiscard]] Broker broker() const {
        return Broker(database_->url(), BrokerOptions().observer(recorder).grace(5s));
    }
    [[nodiscard]] TestDatabase& database() { return *database_; }
    [[nodiscard]] Session& session() { return database_->session(); }
    [[nodiscard]] long long count(const std::string& condition = "true") {
        return session().number("SELECT count(*) FROM jobs WHERE " + condition);
    }
    // Adds jobs as plain SQL does, each in a random shard unless one is given.
    void add(int jobs, const std::string& shard = "", const std::string& queue = "q") {
        session().run(
            "INSERT INTO jobs (queue, payload" + std::string(shard.empty() ? "" : ", bucket") +
            ") SELECT '" + queue + "', CAST(n AS text)" + (shard.empty() ? "" : ", " + shard) +
            " FROM generate_series(1, " + std::to_string(jobs) + ") AS n");
    }
    [[nodiscard]] std::string start_refusal(
        const rowq::Table<void>& table, const std::string& url) {
        Broker refused(url, BrokerOptions().observer(recorder));
        refused.subscribe(table, "q", [](const std::string&) {});
        const auto error = error_of([&] { refused.start(); });
        return error ? error->what() : "started";
    }

    // Jobs run in the shards 8 and 1 when `fail` breaks shard 1. That must not affect shard 8.
    void expect_isolation(
        const std::string& url, const std::function<void()>& fail,
        const std::function<void()>& mend) {
        for (const char* shard : {"8", "1"}) add(1, shard);
        const Id healthy = session().number("SELECT id FROM jobs WHERE bucket = 8");
        Broker worker(url, BrokerOptions().observer(recorder).grace(0s));
        std::atomic<int> running = 0;
        std::atomic<bool> has_failed = false, has_expired = false;
        const auto handle = [&](const std::string&, const Delivery& job) {
            if (has_failed) return;
            ++running;
            EXPECT_TRUE(eventually([&] { return has_expired || job.maybe_lost(); }));
            EXPECT_EQ(job.maybe_lost(), job.id() != healthy);
            has_expired = true;
        };
        worker.subscribe(jobs(), "q", handle).workers(2).lease(4s).poll_interval(often);
        worker.start();
        ASSERT_TRUE(eventually([&] { return running == 2; }));
        has_failed = true;
        fail();
        add(5, "8");
        EXPECT_TRUE(eventually([&] { return count("bucket = 8") == 0; })) << recorder->troubles();
        Publisher<std::string> publisher(worker, jobs(), "q");
        for (int i = 0; i < 100; ++i) EXPECT_NO_THROW(publisher.push("job"));
        EXPECT_TRUE(eventually([&] { return recorder->settled(Outcome::Type::ack) == 106; }))
            << recorder->troubles();
        mend();
        EXPECT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
    }

    std::shared_ptr<Recorder> recorder = std::make_shared<Recorder>();

private:
    detail::sql::InitOptions init_{.table = "jobs"};
    std::unique_ptr<TestDatabase> database_;
};
INSTANTIATE_TEST_SUITE_P(
    Matrix, Shards, testing::ValuesIn(shard_servers(true)),
    [](const auto& server) { return server.param; });

class ShardsOnCitus : public Shards {
protected:
    // The host and port of each node that stores shards.
    [[nodiscard]] Rows data_nodes() {
        return session().rows(
            "SELECT DISTINCT nodename, nodeport FROM pg_dist_shard_placement JOIN pg_dist_shard"
            " USING (shardid) WHERE logicalrelid = CAST('jobs' AS regclass) ORDER BY 1, 2");
    }
    [[nodiscard]] std::string url_of_node(int shard) {
        return database().url() +
               session().one(
                   "SELECT format('&host=%s&port=%s', nodename, nodeport) FROM pg_dist_shard_placement"
                   " WHERE shardid = get_shard_id_for_distribution_column('jobs', " +
                   std::to_string(shard) + ")");
    }
    // A direct session with the data node of `shard`, whose open transaction has locked that shard.
    [[nodiscard]] std::unique_ptr<Session> lock_shard(int shard) {
        const auto placement =
            session()
                .rows(
                    "SELECT nodename, nodeport, shardid FROM pg_dist_shard_placement"
                    " WHERE shardid = get_shard_id_for_distribution_column('jobs', " +
                    std::to_string(shard) + ")")
                .at(0);
        auto holder = connect_to_postgres(
            database().url() + "&host=" + placement[0] + "&port=" + placement[1]);
        holder->run(
            "BEGIN; SET citus.enable_manual_changes_to_shards = on; LOCK jobs_" + placement[2]);
        return holder;
    }
    // Ends the data nodes' side of the open transactions that have used this test's table.
    void cut_off_data_nodes() {
        session().run(
            "SELECT run_command_on_workers(format($$SELECT count(pg_terminate_backend(pid, 60000))"
            " FROM pg_stat_activity WHERE state = 'idle in transaction' AND strpos(query, %L) > 0$$,"
            " current_schema))");
    }
    // Citus records each two-phase commit, and deletes the records once a minute.
    [[nodiscard]] bool commits_in_two_phases(const std::function<void()>& work) {
        session().run("SELECT recover_prepared_transactions()");
        work();
        return session().number("SELECT count(*) FROM pg_dist_transaction") > 0;
    }
    void move_shard(int shard, const std::string& mode) {
        // A move fails while Citus is still dropping the copy that an earlier one has left behind.
        ASSERT_TRUE(eventually([&] {
            session().run("CALL citus_cleanup_orphaned_resources()");
            return session().number("SELECT count(*) FROM pg_dist_cleanup") == 0;
        }));
        session().run(
            "SELECT citus_move_shard_placement(shardid, p.nodename, p.nodeport, n.nodename,"
            " n.nodeport, '" +
            mode +
            "') FROM (SELECT * FROM pg_dist_shard_placement WHERE shardid ="
            " get_shard_id_for_distribution_column('jobs', " +
            std::to_string(shard) +
            ")) p, LATERAL (SELECT * FROM pg_dist_node WHERE shouldhaveshards AND noderole ="
            " 'primary' AND (nodename, nodeport) <> (p.nodename, p.nodeport) LIMIT 1) n");
    }
};
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(ShardsOnCitus);
INSTANTIATE_TEST_SUITE_P(
    Matrix, ShardsOnCitus, testing::ValuesIn(shard_servers(false)),
    [](const auto& server) { return server.param; });

TEST_P(Shards, each_hashes_to_its_own_shard) {
    for (std::size_t i = 0; i < detail::all_shards.size(); ++i)
        EXPECT_EQ(
            session().one(
                "SELECT (hashint4(" + std::to_string(detail::all_shards.at(i)) +
                ") + 2147483648) >> 27"),
            std::to_string(i));
    EXPECT_THROW(add(1, "7"), std::runtime_error) << "no worker would visit it";
    EXPECT_NE(
        start_refusal(
            rowq::table("jobs")
                .id("id")
                .queue("queue")
                .payload("payload")
                .locked_until("locked_until")
                .shard("priority"),
            database().url()),
        "started");
}

TEST_P(Shards, pushes_spread_except_for_the_jobs_of_one_key) {
    Broker broker = this->broker();
    Publisher<std::string> publisher(broker, jobs(), "q");
    for (int i = 0; i < 20; ++i) {
        publisher.push("single");
        publisher.push("keyed", {.partition_key = "key " + std::to_string(i)});
    }
    publisher.push("same", {.partition_key = "a"});
    publisher.push_many(std::vector<std::string>(12, "same"), {.partition_key = "a"});
    publisher.push("same", {.columns = {{"partition_key", "a"}}});
    const auto shards = [&](const std::string& payload) {
        return session().number(
            "SELECT count(DISTINCT bucket) FROM jobs WHERE payload = " + literal(payload));
    };
    EXPECT_GT(shards("single"), 3);
    EXPECT_GT(shards("keyed"), 3);
    EXPECT_EQ(shards("same"), 1);
    EXPECT_THROW(
        session().run("UPDATE jobs SET partition_key = 'a' WHERE payload = 'keyed'"),
        std::runtime_error);

    std::vector<std::string> payloads;
    for (int i = 0; i < 25; ++i) payloads.push_back(std::to_string(i));
    std::vector<std::string> ids;
    for (const auto& id : publisher.push_many(payloads).ids) ids.push_back(rowq::to_string(id));
    EXPECT_EQ(
        ids,
        session().column(
            "SELECT id FROM jobs WHERE length(payload) < 3 ORDER BY CAST(payload AS integer)"));
    const auto unique = error_of([&] { publisher.push("job", {.unique_key = "key"}); });
    ASSERT_TRUE(unique);
    EXPECT_EQ(unique->code(), ErrorCode::invalid_config);
}

TEST_P(Shards, claims_visit_them_in_turn) {
    add(150, "8"); // more than one search returns
    add(2, "1");
    add(1, "136");
    add(1, "31", "other");
    Claiming claiming(database(), jobs());
    std::vector<Claiming::HeldPtr> held;
    std::map<int, int> taken;
    while (held.size() < 8) {
        held.push_back(claiming.next());
        ASSERT_TRUE(held.back());
        ++taken[held.back()->content.shard];
    }
    EXPECT_EQ(taken, (std::map<int, int>{{1, 2}, {8, 5}, {136, 1}}));

    add(1, "50");
    auto rest = claiming.send({1'000});
    for (auto& job : claiming.send({1'000}).rows) rest.rows.push_back(std::move(job));
    EXPECT_EQ(rest.rows.size(), 146U);
    const auto none = claiming.send({1});
    EXPECT_TRUE(none.rows.empty());
    EXPECT_FALSE(none.full);
}

TEST_P(Shards, every_outcome_finds_its_row) {
    add(60);
    Broker broker = this->broker();
    std::atomic<bool> snoozed = false;
    const auto handle = [&](const std::string& payload, const Delivery& delivery) {
        const int number = std::stoi(payload);
        if (number == 1 && !snoozed.exchange(true)) return snooze(1ms);
        if (number % 10 == 2) return dead_letter();
        if (number % 10 == 3 && delivery.attempt() == 1) return retry();
        if (number % 10 == 4 && delivery.attempt() == 1) throw std::runtime_error("failed");
        return ack();
    };
    broker.subscribe(jobs(), "q", handle)
        .workers(4)
        .max_attempts(3)
        .backoff(1ms, 1ms)
        .poll_interval(often)
        .drain();
    broker.run();
    EXPECT_EQ(recorder->count(Event::Type::error), 0U) << recorder->troubles();
    EXPECT_EQ(recorder->settled(Outcome::Type::ack), 54U);
    EXPECT_EQ(count(), 6);
    EXPECT_EQ(count("failed_at IS NOT NULL AND locked_until IS NULL"), 6);
}

TEST_P(Shards, leases_in_several_are_renewed) {
    for (const char* shard : {"8", "1", "136"}) add(1, shard);
    Broker broker = this->broker();
    std::mutex mutex;
    std::vector<Delivery> held;
    const auto keep = [&](const std::string&, Delivery&& delivery) {
        const std::lock_guard lock(mutex);
        held.push_back(std::move(delivery));
    };
    broker.subscribe(jobs(), "q", keep).max_in_flight(3).lease(2s);
    broker.start();
    const auto renewed_all = [](const RecordedEvent& event) { return event.count == 3; };
    EXPECT_TRUE(eventually([&] {
        return std::ranges::any_of(recorder->all(Event::Type::renewed), renewed_all);
    })) << recorder->troubles();
    std::unique_lock lock(mutex);
    auto deliveries = std::move(held);
    lock.unlock();
    for (auto& delivery : deliveries) static_cast<void>(error_of([&] { delivery.settle(ack()); }));
}

TEST_P(Shards, transactions_dead_letters_and_batches_work) {
    add(20);
    session().run("CREATE TABLE ledger (entry text PRIMARY KEY)");
    Broker broker = this->broker();
    Publisher<std::string> next(broker, jobs(), "next");
    const auto handle = [&](const std::string& payload, Tx& tx) {
        tx.run("INSERT INTO ledger VALUES ($1)", payload);
        next.push(tx, payload);
        if (payload.size() == 1) throw std::runtime_error("failed");
    };
    broker.subscribe(jobs(), "q", handle).workers(2).max_attempts(1).dead_letter("dead");
    std::atomic<std::size_t> followed = 0;
    broker
        .subscribe(
            jobs(), "next", [&](std::span<const std::string> batch) { followed += batch.size(); })
        .batch(5)
        .batch_wait(20ms);
    broker.start();
    EXPECT_TRUE(eventually([&] { return count("queue <> 'dead'") == 0 && followed >= 11; }))
        << recorder->troubles();
    EXPECT_EQ(count("queue = 'dead'"), 9);
    EXPECT_EQ(followed, 11U);
    EXPECT_EQ(session().number("SELECT count(*) FROM ledger"), 11);
    EXPECT_EQ(
        Admin(broker, jobs(), {.dead_letter = "dead"}).redrive({.all = true}, {}, "later"), 9);
}

TEST_P(Shards, keys_run_within_their_limit) {
    Broker broker = this->broker();
    migrate(broker, {.table = "jobs"});
    Admin(broker, jobs())
        .set_limit({.queue = "limited", .per_partition_key = true, .concurrency = 1});
    std::mutex mutex;
    std::map<std::string, std::string> seen;
    std::set<std::string> running;
    const auto handle = [&](const std::string& payload, const Delivery& delivery) {
        const auto key =
            std::string(delivery.queue()) + std::string(delivery.partition_key().value());
        std::unique_lock lock(mutex);
        seen[key] += running.insert(key).second ? payload : "overlap";
        lock.unlock();
        std::this_thread::sleep_for(2ms);
        lock.lock();
        running.erase(key);
    };
    for (const char* key : {"a", "b", "c"})
        Publisher<std::string>(broker, jobs(), "limited")
            .push_many({"1", "2", "3"}, {.partition_key = key});
    broker.subscribe(jobs(), "limited", handle).workers(4).poll_interval(often).drain();
    broker.run();
    EXPECT_EQ(recorder->troubles(), "");
    EXPECT_EQ(seen.size(), 3U);
    for (const auto& [key, payloads] : seen) EXPECT_EQ(payloads, "123") << key;
}

TEST_P(Shards, idle_subscriptions_poll_their_own_queues) {
    Broker broker = this->broker();
    for (const char* queue : {"first", "second"})
        broker.subscribe(jobs(), queue, [](const std::string&) {}).poll_interval(often);
    broker.start();
    for (const char* queue : {"second", "first", "second"}) {
        add(1, "", queue);
        EXPECT_TRUE(eventually([&] { return count() == 0; })) << queue;
    }
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Shards, admin_sees_and_changes_all) {
    add(40);
    add(5, "", "other");
    session().run("UPDATE jobs SET retry_after = '2999-01-01' WHERE queue = 'other'");
    Broker broker = this->broker();
    migrate(broker, {.table = "jobs"});
    const Admin admin(broker, jobs());
    const auto stats = admin.stats();
    ASSERT_EQ(stats.queues.size(), 2U);
    EXPECT_EQ(stats.queues[0].scheduled.value, 5);
    EXPECT_EQ(stats.queues[1].due.value, 40);

    const auto first = admin.list({.limit = 30, .payload_bytes = 10});
    EXPECT_EQ(first.jobs.size(), 30U);
    EXPECT_EQ(admin.list({.limit = 30, .cursor = first.next_cursor}).jobs.size(), 15U);
    const Id id = first.jobs.back().id.value();
    EXPECT_TRUE(admin.show(id));
    EXPECT_EQ(admin.explain(id).notes.size(), 1U) << "only the data nodes' locks are unknown";
    EXPECT_EQ(admin.cancel(id), CancelResult::cancelled);
    EXPECT_EQ(admin.stats().queues.at(1).cancelled.value, 1);
    EXPECT_EQ(admin.redrive({.ids = {id}}), 1);
    EXPECT_EQ(admin.delete_job(id), CancelResult::deleted);
    EXPECT_EQ(admin.retry_now({.state = JobState::scheduled, .queue = "other"}), 5);

    Claiming claiming(database(), jobs());
    const auto held = claiming.next();
    EXPECT_EQ(admin.cancel(held->content.id, 0ms), CancelResult::requested);
    EXPECT_EQ(admin.cancel_all({.queue = "q"}), 38);
    EXPECT_EQ(admin.purge(0ms, {.state = JobState::cancelled}), 38);
    EXPECT_EQ(admin.delete_all({.queue = "other", .search = "5"}), 1);
    Publisher<std::string>(broker, jobs(), "other").push("x", {.partition_key = "ada"});
    EXPECT_EQ(admin.erase({.key = "ada"}).erased.size(), 1U);
    session().run("UPDATE jobs SET payload = 'Ada' WHERE queue = 'other'");
    EXPECT_EQ(admin.erase({.search = "ada"}).erased.size(), 4U);
    for (const auto& finding : admin.doctor().findings)
        EXPECT_NE(finding.severity, Severity::error) << finding.message;
}

TEST_P(Shards, schedules_enqueue_into_the_shard_of_their_key) {
    Broker broker = this->broker();
    migrate(broker, {.table = "jobs"});
    Admin(broker, jobs())
        .add_schedule(
            {.name = "tick",
             .every = 1s,
             .queue = "q",
             .partition_key = "a",
             .overlap = Overlap::skip});
    broker.subscribe(jobs(), "q", [](const std::string&) {}).poll_interval(often);
    broker.start();
    EXPECT_TRUE(eventually([&] { return recorder->settled(Outcome::Type::ack) >= 2; }));
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(Shards, one_that_cannot_be_written_holds_up_no_other) {
    if (GetParam() == "citus") GTEST_SKIP() << "has no triggers; ShardsOnCitus locks a real shard";
    session().run(
        "CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN IF COALESCE(NEW.bucket, OLD.bucket) = 1"
        " THEN PERFORM pg_advisory_xact_lock_shared(1); END IF; RETURN NULL; END$$;"
        "CREATE TRIGGER wait AFTER INSERT OR UPDATE OR DELETE ON jobs FOR EACH ROW EXECUTE FUNCTION wait()");
    expect_isolation(
        database().url(),
        [&] {
            session().run("SELECT pg_advisory_lock(1)");
            add(1, "1");
        },
        [&] { session().run("SELECT pg_advisory_unlock(1)"); });
}

TEST_P(ShardsOnCitus, a_locked_shard_holds_up_no_other) {
    std::unique_ptr<Session> holder;
    expect_isolation(
        database().url(), [&] { holder = lock_shard(1); }, [&] { holder.reset(); });
}

TEST_P(ShardsOnCitus, a_node_that_refuses_connections_holds_up_no_other_and_is_named) {
    Broker coordinator = broker();
    migrate(coordinator, {.table = "jobs"});
    const auto user = session().one("SELECT current_schema");
    session().run("CREATE ROLE " + user + " SUPERUSER LOGIN");
    const auto url = database().url() + "&user=" + user;
    const auto node = connect_to_postgres(url_of_node(1));
    node->run("SET citus.enable_ddl_propagation = off");
    const auto fail = [&] {
        node->run("ALTER ROLE " + user + " NOLOGIN");
        node->terminate("usename = " + literal(user));
    };
    expect_isolation(url, fail, [&] {
        Broker broker(url);
        const auto message = Admin(broker, jobs()).doctor().findings.at(0).message;
        EXPECT_NE(message.find(node->one("SHOW port")), std::string::npos) << message;
        add(3, "8", "other");
        const auto ids = session().column("SELECT id FROM jobs WHERE queue = 'other' ORDER BY id");
        std::atomic<int> started = 0;
        const auto wait = [&](const std::string&, const Delivery& job) {
            ++started;
            EXPECT_TRUE(eventually([&] { return job.stop_token().stop_requested(); }));
            return retry();
        };
        broker.subscribe(jobs(), "other", wait).workers(2);
        broker.start();
        EXPECT_TRUE(eventually([&] { return started == 2; }));
        const Admin admin(broker, jobs());
        EXPECT_TRUE(admin.show(ids[2]));
        EXPECT_EQ(admin.explain(ids[0]).reasons.at(0).code, "leased");
        EXPECT_EQ(admin.cancel(ids[2], 20s), CancelResult::cancelled);
        EXPECT_EQ(admin.cancel(ids[0], 20s), CancelResult::cancelled);
        EXPECT_EQ(admin.delete_job(ids[1], 20s), CancelResult::deleted);
        EXPECT_THROW(static_cast<void>(admin.cancel(ids[1])), Error); // it might be on that node
        session().run("DELETE FROM jobs WHERE queue = 'other'");
        node->run("ALTER ROLE " + user + " LOGIN");
    });
    session().run("DROP ROLE " + user);
}

TEST_P(ShardsOnCitus, a_busy_worker_prefers_its_node_and_takes_over_one_without_a_worker) {
    Broker coordinator = broker();
    migrate(coordinator, {.table = "jobs"});
    add(1, "1");
    Broker worker(url_of_node(8), BrokerOptions().observer(recorder));
    Publisher<std::string> publisher(worker, jobs(), "q");
    for (int i = 0; i < 50; ++i) publisher.push("local");
    EXPECT_EQ(
        session().number(
            "SELECT count(DISTINCT nodeport) FROM run_command_on_placements('jobs',"
            " $$SELECT count(*) FROM %s WHERE payload = 'local'$$) WHERE result <> '0'"),
        1);
    std::atomic<int> local_runs = 0;
    const auto handle = [&](const std::string& payload) {
        if (payload != "local") {
            EXPECT_GT(local_runs, 10);
            return;
        }
        ++local_runs;
        publisher.push(payload); // so that its own node always has jobs
    };
    worker.subscribe(jobs(), "q", handle).max_in_flight(1);
    worker.start();
    EXPECT_TRUE(eventually([&] { return count("bucket = 1") == 0; }));
    worker.stop();
}

TEST_P(ShardsOnCitus, pauses_limits_cancels_and_schedules_hold_on_data_nodes) {
    Broker coordinator = broker();
    migrate(coordinator, {.table = "jobs"});
    const Admin admin(coordinator, jobs());
    admin.pause("q");
    admin.set_limit({.queue = "q", .concurrency = 1});
    for (const char* shard : {"8", "1"}) add(10, shard);
    std::atomic<int> running = 0, ticks = 0;
    const auto handle = [&](const std::string& payload, const Delivery& job) {
        EXPECT_EQ(++running, 1);
        if (payload == "tick") ++ticks;
        if (payload == "1") {
            EXPECT_EQ(admin.cancel(job.id(), 0ms), CancelResult::requested);
            EXPECT_TRUE(eventually([&] { return job.cancelled(); }));
        }
        --running;
        return job.cancelled() ? retry() : ack();
    };
    std::vector<Broker> workers;
    for (const int shard : {8, 1}) {
        auto& worker = workers.emplace_back(url_of_node(shard), BrokerOptions().observer(recorder));
        migrate(worker, {.table = "jobs"});
        worker.subscribe(jobs(), "q", handle).workers(3);
        worker.schedule(jobs(), {.name = "tick", .every = 1s, .queue = "q", .payload = "tick"});
        worker.start();
    }
    ASSERT_TRUE(eventually([&] { return admin.workers().size() == 2 && count() > 21; }))
        << recorder->troubles();
    EXPECT_EQ(recorder->count(Event::Type::started), 0U);
    EXPECT_EQ(
        session()
            .rows("SELECT FROM jobs WHERE payload = 'tick' GROUP BY headers HAVING count(*) > 1")
            .size(),
        0U);
    admin.resume("q");
    EXPECT_TRUE(eventually(
        [&] { return ticks > 1 && count("payload <> 'tick' AND failed_at IS NULL") == 0; }));
    EXPECT_EQ(count("failed_at IS NOT NULL"), 2);
    EXPECT_EQ(recorder->count(Event::Type::error), 0U) << recorder->troubles();
}

TEST_P(ShardsOnCitus, one_queue_spreads_evenly_and_is_counted) {
    constexpr int total = 40'000;
    Broker broker = this->broker();
    Publisher<std::string> publisher(broker, jobs(), "q");
    for (int i = 0; i < total / 50; ++i) publisher.push_many(std::vector<std::string>(50, "job"));
    add(1, "", "other");
    const auto counts = session().column(
        "SELECT sum(CAST(result AS integer)) FROM run_command_on_placements('jobs',"
        " 'SELECT count(*) FROM %s') GROUP BY nodename, nodeport");
    ASSERT_GT(counts.size(), 1U);
    const double even = total / static_cast<double>(counts.size());
    for (const auto& jobs_on_node : counts) EXPECT_NEAR(std::stod(jobs_on_node), even, even / 5);
    RecordProperty("jobs_per_node", testing::PrintToString(counts));

    const Admin admin(broker, jobs());
    EXPECT_EQ(admin.stats().queues.size(), 2U);
    EXPECT_EQ(admin.stats({.exact = true}).queues.at(1).due.value, total);
}

TEST_P(ShardsOnCitus, claims_and_settlements_are_one_task) {
    const Claiming claiming(database(), jobs());
    const auto& queue = claiming.queue();
    auto inputs = queue.inputs();
    inputs.shard = 8;
    inputs.ids = inputs.tokens = "{}";
    const std::set<std::string_view> on_all_shards{
        "polling for due jobs", "finding unfinished jobs", "finding shards with due jobs"};
    for (const auto& [name, statement] : detail::sql::list_statements(queue.plan)) {
        if (on_all_shards.contains(name)) continue;
        const detail::db::Query explain("EXPLAIN " + statement->text());
        auto call = detail::query::bind(*statement, inputs);
        call.query = &explain;
        const auto results = queue.database.read(std::array{call});
        std::string plan;
        for (const auto& line : results.front().values) plan += std::get<std::string>(line) + "\n";
        EXPECT_NE(plan.find("Task Count: 1\n"), std::string::npos) << name << "\n" << plan;
        EXPECT_EQ(plan.find("Distributed Subplan"), std::string::npos) << name << "\n" << plan;
    }
}

// Every job runs exactly once, so none is lost or claimed twice.
TEST_P(ShardsOnCitus, shards_move_under_load) {
    std::mutex mutex;
    std::map<std::string, int> runs;
    session().run("CREATE TABLE ledger (entry text)");
    const auto handle = [&](const std::string& payload, Tx& tx) {
        if (payload.ends_with('0')) tx.run("INSERT INTO ledger VALUES ($1)", payload);
        const std::lock_guard lock(mutex);
        ++runs[payload];
    };
    std::array brokers{broker(), broker()};
    for (auto& each : brokers) {
        each.subscribe(jobs(), "q", handle).workers(3).poll_interval(often);
        each.start();
    }
    std::size_t pushed = 0;
    std::jthread producer([&](const std::stop_token& stop) {
        Publisher<std::string> publisher(brokers[0], jobs(), "q");
        while (!stop.stop_requested()) {
            std::vector<std::string> payloads;
            while (payloads.size() < 10) payloads.push_back(std::to_string(pushed++));
            PushOptions options;
            if (pushed % 20 == 0) options.partition_key = "hot";
            EXPECT_NO_THROW(publisher.push_many(payloads, options));
            std::this_thread::sleep_for(50ms);
        }
    });
    const int hot = detail::all_shards.at(
        static_cast<std::size_t>(session().number("SELECT hashtext('hot') & 31")));
    for (const char* mode : {"force_logical", "block_writes", "force_logical", "block_writes"}) {
        const auto before = recorder->settled(Outcome::Type::ack);
        EXPECT_TRUE(
            eventually([&] { return recorder->settled(Outcome::Type::ack) > before + 100; }));
        move_shard(hot, mode);
    }
    producer = {};
    EXPECT_TRUE(eventually(
        120s, [&] { return count() == 0; }, 200ms));
    const std::lock_guard lock(mutex);
    EXPECT_EQ(runs.size(), pushed);
    for (const auto& [payload, times] : runs) EXPECT_EQ(times, 1) << payload;
    const auto entries = std::to_string(pushed / 10);
    EXPECT_EQ(
        session().rows("SELECT count(*), count(DISTINCT entry) FROM ledger"),
        (Rows{{entries, entries}}));
    RecordProperty("jobs", std::to_string(pushed));
    RecordProperty("errors", recorder->troubles());
}

TEST_P(ShardsOnCitus, data_nodes_get_the_lock_timeout_and_planner_settings) {
    add(1, "8");
    const detail::db::Query show(
        "SELECT concat_ws(' ', current_setting('lock_timeout'), current_setting('jit'),"
        " current_setting('enable_sort'), inet_server_port()) FROM jobs WHERE bucket = 8");
    const auto shown = detail::db::open_database(database().url(), {})
                           ->read(std::array{detail::db::Call{&show, {}}}, {.lock = 70ms});
    const auto text = std::get<std::string>(shown.front().at(0, 0));
    EXPECT_TRUE(text.starts_with("70ms off off ")) << text;
    EXPECT_FALSE(text.ends_with(session().one("SELECT inet_server_port()"))) << text;
}

TEST_P(ShardsOnCitus, a_locked_row_delays_only_its_own_ack) {
    add(2, "8");
    const auto holder = database().connect();
    Broker broker = this->broker();
    const auto handle = [&](const std::string& payload) {
        if (payload == "1")
            holder->run("BEGIN; SELECT FROM jobs WHERE bucket = 8 AND payload = '1' FOR UPDATE");
    };
    broker.subscribe(jobs(), "q", handle).max_in_flight(2);
    broker.start();
    EXPECT_TRUE(eventually([&] { return count("payload = '2'") == 0; }));
    EXPECT_EQ(count(), 1);
    holder->run("ROLLBACK");
    EXPECT_TRUE(eventually([&] { return count() == 0; }));
    EXPECT_EQ(recorder->count(Event::Type::error), 0U) << recorder->troubles();
}

TEST_P(ShardsOnCitus, a_locked_shard_is_reported_as_a_lock) {
    add(1, "136");
    const Id id = session().number("SELECT id FROM jobs");
    Claiming claiming(database(), jobs());
    Broker broker = this->broker();
    const Admin admin(broker, jobs());
    const auto holder = lock_shard(136);
    EXPECT_TRUE(claiming.send({1}).rescan_at);
    EXPECT_EQ(admin.explain(id).reasons.at(0).code, "table_locked");
    EXPECT_EQ(admin.doctor().findings.at(0).code, "table_locked");
}

TEST_P(ShardsOnCitus, a_lost_data_node_leaves_only_a_commit_in_doubt) {
    const auto pool = detail::db::open_database(database().url(), {});
    const detail::db::Query insert("INSERT INTO jobs (bucket, payload) VALUES (8, '')");
    const std::array calls{detail::db::Call{&insert, {}}};
    const auto interrupted = [&](bool before_commit) {
        const auto transaction = pool->open_transaction({});
        transaction->session().run(calls);
        cut_off_data_nodes();
        return error_of([&] {
            if (!before_commit) transaction->session().run(calls);
            transaction->commit();
        });
    };
    const auto in_statement = interrupted(false);
    ASSERT_TRUE(in_statement);
    EXPECT_NE(in_statement->text().find("a data node"), std::string::npos) << in_statement->what();
    EXPECT_FALSE(in_statement->outcome_unknown());
    const auto in_commit = interrupted(true);
    ASSERT_TRUE(in_commit);
    EXPECT_TRUE(in_commit->outcome_unknown()) << in_commit->what();
}

TEST_P(ShardsOnCitus, ordinary_tables_commit_atomically_with_the_job) {
    session().run("CREATE TABLE ledger (entry text)");
    Broker broker = this->broker();
    migrate(broker, {.table = "jobs"});
    const Admin admin(broker, jobs());
    admin.add_schedule({.name = "tick", .every = 24h, .queue = "q"});
    EXPECT_TRUE(commits_in_two_phases([&] { static_cast<void>(admin.run_schedule("tick")); }));
    const auto handle = [](const std::string&, Tx& tx) {
        tx.run("INSERT INTO ledger VALUES ('')");
    };
    broker.subscribe(jobs(), "q", handle).drain();
    EXPECT_TRUE(commits_in_two_phases([&] { broker.run(); }));
    EXPECT_EQ(session().number("SELECT count(*) FROM ledger"), 1);
    EXPECT_EQ(count(), 0);
}

// The reason why the row-lock strategy is refused.
TEST_P(ShardsOnCitus, a_shard_move_loses_row_locks) {
    add(1, "8");
    const std::string lock = "SELECT id FROM jobs WHERE bucket = 8 FOR UPDATE SKIP LOCKED";
    const auto holder = database().connect();
    ASSERT_EQ(holder->rows("BEGIN; " + lock).size(), 1U);
    EXPECT_EQ(session().rows(lock).size(), 0U);
    move_shard(8, "block_writes");
    EXPECT_EQ(session().rows(lock).size(), 1U);
}

TEST_P(ShardsOnCitus, other_layouts_are_refused) {
    const auto refused = [&](const std::string& name, const std::string& distribute) {
        session().run(
            "CREATE TABLE " + name +
            " (id bigint PRIMARY KEY, queue text, payload text, locked_until timestamptz); " +
            distribute);
        return start_refusal(
            rowq::table(name).id("id").queue("queue").payload("payload").locked_until(
                "locked_until"),
            database().url());
    };
    const auto expect = [](const std::string& refusal, std::string_view words) {
        EXPECT_NE(refusal.find(words), std::string::npos) << refusal;
    };
    expect(refused("plain", ""), "started");
    expect(
        refused("a", "SELECT create_distributed_table('a', 'id', shard_count => 2)"), "by \"id\"");
    expect(refused("b", "SELECT create_distributed_table('b', NULL)"), "single-shard");
    expect(refused("c", "SELECT create_reference_table('c')"), "reference");
    const auto node = data_nodes().front();
    expect(
        start_refusal(jobs(), database().url() + "&host=" + node[0] + "&port=" + node[1]),
        "data node");
}

}} // namespace rowq::test

#endif

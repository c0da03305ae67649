// Unique jobs: conflict policies against waiting and running jobs, and concurrent pushes.
#if ROWQ_WITH_POSTGRES && ROWQ_WITH_MYSQL && ROWQ_WITH_SQLITE

#include "core/model/table/description.hpp"
#include "support/matrix.hpp"
#include "support/native_handles.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/native/mysql.hpp>
#include <rowq/native/postgres.hpp>
#include <rowq/native/sqlite.hpp>

#include <algorithm>
#include <atomic>
#include <latch>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

namespace rowq::test { namespace {

using detail::FifoOrder;
using namespace std::chrono_literals;

// Makes a job of each pair of a key and a payload.
std::vector<NewJob<std::string>> keyed_jobs(
    const std::vector<std::pair<std::string, std::string>>& pairs) {
    std::vector<NewJob<std::string>> jobs;
    for (const auto& [key, payload] : pairs) jobs.push_back({payload, {.unique_key = key}});
    return jobs;
}

class UniqueJobs : public QueueTest {
protected:
    using Texts = std::vector<std::string>;
    using enum PushOutcome;

    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        session().run("ALTER TABLE jobs DROP COLUMN processed_at");
        if (!lease()) session().run("ALTER TABLE jobs DROP COLUMN locked_until");
        session().run("ALTER TABLE jobs ADD failed_at " + of("timestamptz", "TEXT", "datetime(6)"));
        add_unique_keys(database());
        pushing.emplace(database().url(), options().pool_size(8));
        migrate(*pushing);
        publisher.emplace(*pushing, jobs(), "q");
    }

    [[nodiscard]] Table<void> jobs(const Roles& roles = {}) const {
        return QueueTest::jobs(roles).failed_at("failed_at").unique_key("unique_key");
    }
    // Adds the job 1, "a", that holds the key and is backing off, and the deferred job 2, "b".
    void add_pair() {
        session().run("DELETE FROM jobs");
        add({.id = 1, .payload = "a", .due = far_future, .attempt = 2});
        add({.id = 2, .payload = "b"});
        session().run("UPDATE jobs SET unique_key = 'key', unique_slot = id - 1");
    }
    // Runs the queue until it is empty, and returns the payloads in the order of their runs.
    Texts drain(const Table<void>& table) {
        Texts seen;
        Broker worker = broker();
        worker.subscribe(table, "q", [&](const std::string& payload) { seen.push_back(payload); })
            .poll_interval(often);
        worker.start();
        EXPECT_TRUE(eventually([&] { return count("queue = 'q' AND failed_at IS NULL") == 0; }));
        worker.stop();
        return seen;
    }

    PushResult push(const std::string& payload, OnConflict policy = OnConflict::keep) {
        return publisher->push(payload, {.unique_key = "key", .on_conflict = policy});
    }
    PushResult push_on(Session& own, const std::string& payload, OnConflict policy) {
        const auto send = [&](auto* handle) {
            return publisher->push(handle, payload, {.unique_key = "key", .on_conflict = policy});
        };
        return with_native_handle(GetParam().server, own, send);
    }
    // Takes the snapshot too.
    void begin(Session& own, const std::string& level) const {
        // With this setting, the default since 11.6.2, MariaDB rolls back a transaction that locks a newer row.
        if (mysql() && !own.rows("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'").empty())
            own.run("SET innodb_snapshot_isolation = ON");
        if (sqlite())
            own.run("BEGIN IMMEDIATE");
        else if (postgres())
            own.run("BEGIN ISOLATION LEVEL " + level + "; SELECT 1");
        else
            own.run(
                "SET TRANSACTION ISOLATION LEVEL " + level +
                "; START TRANSACTION WITH CONSISTENT SNAPSHOT");
    }
    [[nodiscard]] Texts levels() const {
        if (sqlite()) return {"SERIALIZABLE"};
        Texts all{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"};
        if (mysql()) all.emplace_back("READ UNCOMMITTED");
        return all;
    }
    [[nodiscard]] Texts payloads() {
        return session().column("SELECT payload FROM jobs ORDER BY id");
    }
    [[nodiscard]] long long keys() {
        return session().number("SELECT count(*) FROM rowq_unique_windows");
    }

    // Calls `act` with the numbers below `threads`, all at once.
    static void concurrently(std::size_t threads, const std::function<void(std::size_t)>& act) {
        std::latch start(static_cast<std::ptrdiff_t>(threads));
        std::vector<std::jthread> all;
        for (std::size_t i = 0; i < threads; ++i)
            all.emplace_back([&, i] {
                start.arrive_and_wait();
                try {
                    act(i);
                } catch (const std::exception& error) {
                    ADD_FAILURE() << error.what();
                }
            });
    }
    void expect_one_job(const std::vector<PushResult>& results) {
        EXPECT_EQ(count(), 1);
        EXPECT_EQ(std::ranges::count(results, inserted, &PushResult::outcome), 1);
        EXPECT_EQ(
            std::ranges::count(results, results.at(0).id, &PushResult::id), std::ssize(results));
    }
    void race_in_transactions(std::size_t sessions) {
        std::vector<std::unique_ptr<Session>> own;
        for (std::size_t i = 0; i < sessions; ++i) own.push_back(database().connect());
        session().run("CREATE TABLE orders (n integer)");
        for (const auto& level : levels()) {
            SCOPED_TRACE(level);
            // InnoDB keeps a deleted key in the index for a while, and a race for it may deadlock.
            session().run(mysql() ? "TRUNCATE jobs" : "DELETE FROM jobs");
            session().run("DELETE FROM orders");
            if (!sqlite()) { // all snapshots predate the winner's commit
                for (const auto& one : own) begin(*one, level);
            }
            std::vector<PushResult> results(sessions);
            concurrently(sessions, [&](std::size_t i) {
                if (sqlite()) begin(*own[i], level);
                results[i] = push_on(*own[i], "a", OnConflict::keep);
                // The push reads the job table, so PostgreSQL may refuse a loser's later writes.
                if (postgres() && level == "SERIALIZABLE" && results[i].outcome == duplicate)
                    own[i]->run("ROLLBACK; BEGIN");
                own[i]->run("INSERT INTO orders VALUES (1); COMMIT");
            });
            expect_one_job(results);
            EXPECT_EQ(session().number("SELECT count(*) FROM orders"), std::ssize(own));
        }
    }

    std::optional<Broker> pushing;
    std::optional<Publisher<std::string>> publisher;
};

ROWQ_CASES(UniqueJobs, each_dialect_and_strategy());

TEST_P(UniqueJobs, policies_apply_to_a_waiting_job) {
    const auto first = push("a");
    EXPECT_EQ(first.outcome, inserted);
    EXPECT_EQ(push("b"), (PushResult{first.id, duplicate}));
    EXPECT_EQ(push("c", OnConflict::follow), (PushResult{first.id, duplicate}));
    const auto second = push("d", OnConflict::replace);
    EXPECT_EQ(second.outcome, replaced);
    EXPECT_EQ(push("e"), (PushResult{second.id, duplicate}));
    EXPECT_EQ(payloads(), Texts{"d"});
    EXPECT_EQ(recorder->count(BrokerEvent::Type::unique_push), 5U);
}

class UniqueKinds : public UniqueJobs {
protected:
    void SetUp() override {
        UniqueJobs::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        session().run("ALTER TABLE jobs ADD kind varchar(20)");
        publisher.emplace(*pushing, with_kinds(), "q");
    }
    [[nodiscard]] Table<void> with_kinds() const { return jobs().kind("kind"); }
    static PushOptions as(const std::string& kind, OnConflict policy = OnConflict::keep) {
        return {.unique_key = "key", .on_conflict = policy, .kind = kind};
    }
};
ROWQ_CASES(UniqueKinds, cross_section());

TEST_P(UniqueKinds, a_job_of_another_kind_is_deferred_under_every_policy) {
    const auto own = database().connect();
    for (const auto policy : {OnConflict::keep, OnConflict::replace, OnConflict::follow}) {
        for (const bool is_callers : {false, true}) {
            const auto send = [&](const std::string& kind, OnConflict how) {
                const auto on = [&](auto* handle) {
                    return publisher->push(handle, kind, as(kind, how));
                };
                return is_callers ? with_native_handle(GetParam().server, *own, on)
                                  : publisher->push(kind, as(kind, how));
            };
            if (is_callers) begin(*own, "REPEATABLE READ");
            const auto email = send("email", policy), invoice = send("invoice", policy);
            EXPECT_EQ(email.outcome, inserted);
            EXPECT_EQ(invoice.outcome, deferred);
            EXPECT_EQ(send("email", OnConflict::keep), (PushResult{email.id, duplicate}));
            EXPECT_EQ(send("invoice", OnConflict::keep), (PushResult{invoice.id, duplicate}));
            EXPECT_EQ(send("email", OnConflict::replace).outcome, replaced);
            EXPECT_EQ(send("invoice", OnConflict::replace).outcome, replaced);
            const auto error = error_of([&] { send("receipt", policy); });
            ASSERT_TRUE(error);
            EXPECT_NE(error->text().find("put the kind into the key"), std::string::npos);
            if (is_callers) own->run("COMMIT");
            EXPECT_EQ(drain(with_kinds()), (Texts{"email", "invoice"}));
        }
    }
}

TEST_P(UniqueKinds, a_bulk_push_defers_them_too_and_a_job_without_a_kind_matches_any) {
    const auto email = publisher->push("email", as("email"));
    EXPECT_EQ(push("no kind"), (PushResult{email.id, duplicate}));
    EXPECT_EQ(
        publisher->push_many(keyed_jobs({{"free", "a"}, {"key", "b"}}), {.kind = "invoice"})
            .outcomes,
        (std::vector{inserted, deferred}));
}

TEST_P(UniqueKinds, a_job_that_is_to_replace_its_predecessor_spares_one_of_another_kind) {
    add_pair();
    add({.id = 3, .payload = "c", .due = far_future, .attempt = 2});
    add({.id = 4, .payload = "d"});
    session().run(
        "UPDATE jobs SET unique_key = CASE WHEN id < 3 THEN 'key' ELSE 'other' END,"
        " unique_slot = 2 - 2 * (id % 2), kind = CASE id WHEN 1 THEN 'invoice' ELSE 'email' END");
    Broker worker = broker();
    worker.subscribe(with_kinds(), "q", [](const std::string&) {}).poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_EQ(payloads(), (Texts{"a", "b"}));
}

TEST_P(UniqueJobs, one_deferred_job_waits_for_a_running_job) {
    Gate gate;
    std::mutex mutex;
    Texts log;
    const auto note = [&](const std::string& text) {
        const std::lock_guard lock(mutex);
        log.push_back(text);
    };
    const auto first = push("a");
    Broker worker = broker();
    const auto handler = [&](const std::string& payload) {
        note("start " + payload);
        if (payload == "a") gate.wait();
        note("end " + payload);
    };
    worker.subscribe(jobs(), "q", handler).workers(2).poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually([&] {
        const std::lock_guard lock(mutex);
        return !log.empty();
    }));

    EXPECT_EQ(push("b"), (PushResult{first.id, duplicate}));
    const auto second = push("c", OnConflict::replace);
    EXPECT_EQ(second.outcome, deferred);
    EXPECT_EQ(push("d", OnConflict::follow), (PushResult{second.id, duplicate}));
    const auto third = push("e", OnConflict::replace);
    EXPECT_EQ(third.outcome, replaced);
    EXPECT_EQ(payloads(), (Texts{"a", "e"}));

    const Admin admin(*pushing, jobs());
    EXPECT_EQ(admin.show(first.id).value().unique_key, "key");
    EXPECT_EQ(admin.show(third.id).value().unique_key, "key");
    const auto reason = admin.explain(third.id).reasons.front();
    EXPECT_EQ(reason.code, "deferred");
    EXPECT_EQ(reason.blocking_job, first.id);

    publisher->push("later"); // the free worker would have taken the deferred job first
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    gate.open();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 3));
    worker.stop();
    EXPECT_EQ(log, (Texts{"start a", "start later", "end later", "end a", "start e", "end e"}));
    EXPECT_EQ(push("f").outcome, inserted);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(UniqueJobs, a_handler_pushes_its_own_key_in_its_transaction) {
    push("a");
    std::vector<PushOutcome> outcomes;
    Texts seen;
    Broker worker = broker();
    Publisher<std::string> own(worker, jobs(), "q");
    const auto handler = [&](const std::string& payload, Tx& tx) {
        seen.push_back(payload);
        if (payload != "a") return;
        outcomes.push_back(own.push(tx, "b", {.unique_key = "key"}).outcome);
        outcomes.push_back(
            own.push(tx, "c", {.unique_key = "key", .on_conflict = OnConflict::replace}).outcome);
        outcomes.push_back(
            own.push(tx, "d", {.unique_key = "key", .on_conflict = OnConflict::replace}).outcome);
        outcomes.push_back(
            own.push(tx, "e", {.unique_key = "key", .on_conflict = OnConflict::follow}).outcome);
    };
    worker.subscribe(jobs(), "q", handler).poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 2)) << recorder->troubles();
    worker.stop();
    EXPECT_EQ(outcomes, (std::vector{duplicate, deferred, replaced, duplicate}));
    EXPECT_EQ(seen, (Texts{"a", "d"}));
}

TEST_P(UniqueJobs, an_open_transaction_neither_blocks_nor_replaces_a_running_job) {
    const auto own = database().connect();
    Gate gate;
    push("a");
    Broker worker = broker();
    worker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); });
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    begin(*own, "SERIALIZABLE");
    EXPECT_EQ(push_on(*own, "b", OnConflict::keep).outcome, duplicate);
    EXPECT_EQ(push_on(*own, "c", OnConflict::follow).outcome, deferred);
    gate.open();
    EXPECT_TRUE(sqlite() || eventually_settled(Outcome::Type::ack));
    own->run("ROLLBACK");
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_EQ(count(), 0);
}

// The handler must see the last payload, however the pushes interleave with the claims.
TEST_P(UniqueJobs, replacing_under_load_never_loses_the_last_payload_or_overlaps) {
    std::atomic<int> running = 0, last = 0;
    Broker worker = broker();
    const auto handler = [&](const std::string& payload) {
        EXPECT_EQ(++running, 1);
        EXPECT_GT(std::stoi(payload), last.exchange(std::stoi(payload)));
        std::this_thread::sleep_for(3ms);
        --running;
    };
    worker.subscribe(jobs(), "q", handler).workers(3).poll_interval(often);
    worker.start();
    for (int i = 1; i <= 30; ++i) push(std::to_string(i), OnConflict::replace);
    ASSERT_TRUE(eventually([&] { return count() == 0; }));
    worker.stop();
    EXPECT_EQ(last, 30);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(UniqueJobs, replace_removes_a_failing_job_and_the_one_deferred_behind_it) {
    add_pair();
    EXPECT_EQ(push("corrected", OnConflict::replace).outcome, replaced);
    EXPECT_EQ(drain(jobs()), Texts{"corrected"});
}

TEST_P(UniqueJobs, replace_during_a_run_removes_the_job_once_it_has_failed) {
    Gate gate;
    push("bad");
    Broker worker = broker();
    worker.subscribe(jobs(), "q", [&](const std::string& payload) {
        gate.wait();
        return payload == "bad" ? retry_after(1h) : ack();
    });
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    const auto corrected = push("corrected", OnConflict::replace);
    EXPECT_EQ(push("again"), (PushResult{corrected.id, duplicate}));
    gate.open();
    EXPECT_TRUE(eventually_settled(Outcome::Type::ack));
    EXPECT_EQ(count(), 0);
    EXPECT_EQ(recorder->troubles(), "");
}

TEST_P(UniqueJobs, redriven_jobs_of_a_key_run_in_the_order_of_their_pushes) {
    insert_range(session(), 1, 6);
    session().run("UPDATE jobs SET unique_key = 'key', failed_at = retry_after");
    EXPECT_EQ(Admin(*pushing, jobs()).redrive({.all = true}), 6);
    EXPECT_EQ(drain(jobs()), (Texts{"1", "2", "3", "4", "5", "6"}));
}

TEST_P(UniqueJobs, a_bulk_push_keeps_its_order_while_a_job_of_its_keys_runs) {
    Gate gate;
    push("a");
    Broker worker = broker();
    worker.subscribe(jobs(), "q", [&](const std::string&) { gate.wait(); });
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    const auto batch = keyed_jobs({{"key", "b"}, {"other", "c"}});
    publisher->push_many(batch, {.on_conflict = OnConflict::follow});
    EXPECT_EQ(payloads(), (Texts{"a", "b", "c"}));
    gate.open();
}

TEST_P(UniqueJobs, retrying_a_queue_does_not_release_a_deferred_job) {
    add_pair();
    Admin(*pushing, jobs()).retry_now({.queue = "q"});
    EXPECT_EQ(drain(jobs()), (Texts{"a", "b"}));
}

TEST_P(UniqueJobs, a_job_that_is_being_cancelled_makes_no_push_a_duplicate) {
    Gate gate;
    const auto first = push("a");
    Texts seen;
    Broker worker = broker();
    worker.subscribe(jobs(), "q", [&](const std::string& payload) {
        seen.push_back(payload);
        gate.wait();
        return payload == "a" ? retry() : ack();
    });
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    EXPECT_EQ(Admin(*pushing, jobs()).cancel(first.id, 0ms), CancelResult::requested);
    const auto second = push("b");
    EXPECT_EQ(second.outcome, deferred);
    EXPECT_EQ(push("c"), (PushResult{second.id, duplicate}));
    gate.open();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    worker.stop();
    EXPECT_EQ(seen, (Texts{"a", "b"}));
}

TEST_P(UniqueJobs, a_deferred_job_runs_however_an_operator_ends_the_existing_one) {
    const Admin admin(*pushing, jobs());
    const std::vector<std::function<void()>> endings{
        [&] { admin.cancel(1); },
        [&] { admin.delete_job(1); },
        [&] { admin.cancel_all({.ids = {1}}); },
        [&] { admin.delete_all({.ids = {1}}); },
        [&] { session().run("DELETE FROM jobs WHERE id = 1"); },
        [&] { session().run("UPDATE jobs SET queue = 'other' WHERE id = 1"); },
        [&] { session().run("UPDATE jobs SET failed_at = retry_after WHERE id = 1"); }};
    for (const auto& end : endings) {
        add_pair();
        end();
        EXPECT_EQ(drain(jobs()), Texts{"b"});
    }
}

TEST_P(UniqueJobs, every_final_outcome_frees_the_key_of_a_row_that_stays) {
    session().run("ALTER TABLE jobs ADD processed_at " + of("timestamptz", "TEXT", "datetime(6)"));
    for (const auto& outcome : {ack(), drop(), dead_letter()}) {
        add_pair();
        session().run("UPDATE jobs SET retry_after = " + literal(JobRow().due));
        Broker worker = broker();
        worker
            .subscribe(
                jobs({.processed_at = true}), "q", [&](const std::string&) { return outcome; })
            .max_attempts(5);
        worker.start();
        EXPECT_TRUE(eventually([&] { return count("unique_slot IS NULL") == 2; }));
    }
}

TEST_P(UniqueJobs, a_redriven_job_waits_for_the_job_that_has_taken_its_key) {
    const Admin admin(*pushing, jobs());
    admin.cancel(push("a").id);
    EXPECT_EQ(publisher->push("b", {.priority = 5, .unique_key = "key"}).outcome, inserted);
    EXPECT_EQ(admin.redrive({.ids = {1}}), 1);
    EXPECT_EQ(drain(jobs()), (Texts{"b", "a"}));
}

using UniqueJobsInOrder = UniqueJobs;
ROWQ_CASES(UniqueJobsInOrder, without_advisory(cross_section()));

TEST_P(UniqueJobsInOrder, an_urgent_deferred_job_does_not_block_the_retry_that_it_waits_for) {
    require_account(database());
    for (const auto order : {FifoOrder::relaxed, FifoOrder::strict}) {
        for (const bool by_key : {false, true}) {
            const auto table = by_key ? jobs({.partition_key = true})
                                      : jobs().order(detail::queue_ordering(order));
            const auto send = [&](const std::string& payload, int priority) {
                const PushOptions values{
                    .priority = priority,
                    .unique_key = "key",
                    .on_conflict = OnConflict::follow,
                    .columns = {{"account", "x"}}};
                return publisher->push(payload, values).outcome;
            };
            send("a", 5);
            Texts seen;
            Broker worker = broker();
            auto subscription = worker
                                    .subscribe(
                                        table, "q",
                                        [&](const std::string& payload) {
                                            seen.push_back(payload);
                                            if (seen.size() > 1) return ack();
                                            EXPECT_EQ(send("b", 0), deferred);
                                            return retry_after(10ms);
                                        })
                                    .poll_interval(often);
            if (by_key) subscription.order(detail::key_ordering(order));
            worker.start();
            ASSERT_TRUE(eventually([&] { return count() == 0; })) << recorder->troubles();
            worker.stop();
            EXPECT_EQ(seen, (Texts{"a", "a", "b"}));
        }
    }
}

TEST_P(UniqueJobsInOrder, strict_order_survives_deferral_and_redrive) {
    const auto table = jobs().order(Ordering::queue);
    add_pair();
    add({.id = 3, .payload = "c"});
    const Admin admin(*pushing, table);
    admin.cancel(1);
    EXPECT_EQ(admin.redrive({.ids = {1}}), 1);
    EXPECT_EQ(drain(table), (Texts{"a", "b", "c"}));
}

TEST_P(UniqueJobsInOrder, a_cancelled_job_keeps_its_place_in_a_strict_key) {
    require_account(database());
    const auto table = jobs({.partition_key = true});
    Publisher<std::string> keyed(*pushing, table, "q");
    const PushOptions tenant{.unique_key = "key", .partition_key = "ada"};
    const auto first = keyed.push("a", tenant);
    const Admin admin(*pushing, table);
    admin.cancel(first.id);
    EXPECT_EQ(keyed.push("b", tenant).outcome, deferred);
    admin.redrive({.ids = {first.id}});
    std::string seen;
    Broker worker = broker();
    worker.subscribe(table, "q", [&](const std::string& payload) { seen += payload; })
        .order(Ordering::key)
        .drain();
    worker.run();
    EXPECT_EQ(seen, "ab");
}

TEST_P(UniqueJobsInOrder, a_job_that_waits_for_a_later_one_is_no_head) {
    insert_range(session(), 1, 2);
    session().run("UPDATE jobs SET unique_key = 'key', unique_slot = 2 - id");
    EXPECT_EQ(drain(jobs().order(Ordering::queue)), (Texts{"2", "1"}));
}

using UniqueKeys = UniqueJobs;
ROWQ_CASES(UniqueKeys, cases_of(ClaimStrategy::lease));

TEST_P(UniqueKeys, sixty_four_concurrent_pushes_leave_one_job) {
    for (const auto policy : {OnConflict::keep, OnConflict::follow, OnConflict::replace}) {
        session().run("DELETE FROM jobs");
        std::vector<PushResult> results(64);
        concurrently(results.size(), [&](std::size_t i) { results[i] = push("a", policy); });
        if (policy != OnConflict::replace) expect_one_job(results);
        EXPECT_EQ(count(), 1);
    }
}

TEST_P(UniqueKeys, eight_transactions_leave_one_job_at_every_isolation_level) {
    race_in_transactions(8);
}

TEST_P(UniqueKeys, sixty_four_transactions_leave_one_job_at_every_isolation_level) {
    race_in_transactions(64);
}

// SQLite's writers have no old snapshot, and do not use the pool.
using UniqueKeysOnServers = UniqueKeys;
ROWQ_CASES(UniqueKeysOnServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(UniqueKeysOnServers, an_old_snapshot_does_not_mistake_a_finished_job) {
    const auto own = database().connect();
    push("a");
    begin(*own, "REPEATABLE READ");
    session().run("DELETE FROM jobs");
    EXPECT_EQ(push_on(*own, "b", OnConflict::keep).outcome, inserted);
    EXPECT_EQ(push_on(*own, "c", OnConflict::keep).outcome, duplicate);
    own->run("COMMIT");
    EXPECT_EQ(payloads(), Texts{"b"});

    begin(*own, "REPEATABLE READ");
    push("d", OnConflict::replace);
    const auto error = error_of([&] { push_on(*own, "e", OnConflict::replace); });
    EXPECT_EQ(error && error->cause() == ErrorCause::conflict, postgres());
    own->run("SELECT 1; COMMIT");
    EXPECT_EQ(payloads(), Texts{postgres() ? "d" : "e"});
}

TEST_P(UniqueKeysOnServers, a_key_that_is_newer_than_the_snapshot_costs_the_caller_nothing) {
    const auto own = database().connect();
    session().run("CREATE TABLE orders (n integer)");
    // PostgreSQL cannot lock such a row, so it refuses the other policies.
    std::vector policies{OnConflict::keep};
    if (mysql()) policies.insert(policies.end(), {OnConflict::replace, OnConflict::follow});
    for (const auto policy : policies) {
        session().run("DELETE FROM jobs");
        begin(*own, "REPEATABLE READ");
        own->run("INSERT INTO orders VALUES (1)");
        push("a");
        const bool replaces = policy == OnConflict::replace;
        EXPECT_EQ(push_on(*own, "b", policy).outcome, replaces ? replaced : duplicate);
        own->run("COMMIT");
        EXPECT_EQ(payloads(), Texts{replaces ? "b" : "a"});
    }
    EXPECT_EQ(session().number("SELECT count(*) FROM orders"), std::ssize(policies));
    if (!mysql()) return;
    for (const auto& row : own->rows("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'"))
        EXPECT_EQ(row.at(1), "ON");
}

TEST_P(UniqueKeys, are_exact_and_scoped_to_the_queue) {
    for (const char* key : {"a", "A", "a ", "ä", "'\\"})
        EXPECT_EQ(publisher->push("x", {.unique_key = key}).outcome, inserted) << key;
    EXPECT_EQ(publisher->push("x", {.unique_key = "ä"}).outcome, duplicate);
    Publisher<std::string> other(*pushing, jobs(), "other");
    EXPECT_EQ(other.push("x", {.unique_key = "a"}).outcome, inserted);
    EXPECT_EQ(other.push("x", {.unique_key = std::string(255, 'k')}).outcome, inserted);
}

TEST_P(UniqueKeys, a_bulk_push_keeps_its_order_and_merges_repeated_keys) {
    const auto batch = keyed_jobs({{"z", "1"}, {"a", "2"}, {"z", "3"}, {"m", "4"}});
    const auto old = publisher->push("0", {.unique_key = "m"});
    auto results = publisher->push_many(batch);
    EXPECT_EQ(results.at(2), (PushResult{results.at(0).id, duplicate}));
    EXPECT_EQ(results.at(3), (PushResult{old.id, duplicate}));
    EXPECT_EQ(payloads(), (Texts{"0", "1", "2"}));
    results = publisher->push_many(batch, {.on_conflict = OnConflict::replace});
    EXPECT_EQ(results.at(0), (PushResult{results.at(2).id, duplicate}));
    EXPECT_EQ(results.at(2).outcome, replaced);
    EXPECT_EQ(payloads(), (Texts{"2", "3", "4"}));
}

TEST_P(UniqueKeys, bulk_pushes_in_opposite_orders_both_succeed) {
    concurrently(2, [&](std::size_t thread) {
        std::vector<NewJob<std::string>> batch;
        for (int i = 0; i < 210; ++i) batch.push_back({"x", {.unique_key = std::to_string(i)}});
        if (thread == 1) std::ranges::reverse(batch);
        publisher->push_many(batch);
    });
    EXPECT_EQ(count(), 210);
}

TEST_P(UniqueKeys, a_window_outlasts_its_job) {
    const auto first = publisher->push("a", {.unique_key = "key", .unique_window = 24h});
    session().run("DELETE FROM jobs");
    EXPECT_EQ(
        publisher->push("b", {.unique_key = "key", .unique_window = 1h}),
        (PushResult{first.id, duplicate}));
    session().run("UPDATE rowq_unique_windows SET end_us = 1");
    EXPECT_EQ(publisher->push("c", {.unique_key = "key", .unique_window = 1h}).outcome, inserted);
}

TEST_P(UniqueKeys, a_job_that_reuses_the_id_has_no_key) {
    const auto first = push("a");
    session().run("DELETE FROM jobs");
    add({.id = first.id.integer(), .payload = "unrelated"});
    EXPECT_EQ(push("b", OnConflict::replace).outcome, inserted);
    EXPECT_EQ(payloads(), (Texts{"unrelated", "b"}));
}

TEST_P(UniqueKeys, a_dead_letter_frees_the_key_and_redriven_jobs_take_turns) {
    for (const char* payload : {"a", "b"}) {
        EXPECT_EQ(push(payload).outcome, inserted);
        Broker worker = broker();
        worker.subscribe(jobs(), "q", [](const std::string&) { return dead_letter(); })
            .max_attempts(1)
            .dead_letter("dead")
            .drain();
        worker.run();
    }
    const Admin admin(*pushing, jobs());
    EXPECT_EQ(admin.redrive_from("dead", {}, {}, "q"), 2);
    EXPECT_EQ(count("queue = 'q' AND unique_slot > 1"), 2);
    EXPECT_EQ(drain(jobs()).size(), 2U);
}

TEST_P(UniqueKeys, only_windows_leave_rows_and_workers_delete_them_in_one_go) {
    std::vector<NewJob<std::string>> batch;
    for (int i = 0; i < 5'000; ++i) batch.push_back({"x", {.unique_key = std::to_string(i)}});
    publisher->push_many(batch);
    EXPECT_EQ(keys(), 0);
    session().run("DELETE FROM jobs");
    publisher->push_many(batch, {.unique_window = 1us});
    publisher->push("x", {.unique_key = "open", .unique_window = 24h});
    session().run("DELETE FROM jobs");
    EXPECT_EQ(keys(), 5'001);
    Broker worker = broker();
    worker.subscribe(jobs(), "q", [](const std::string&) {});
    worker.start();
    ASSERT_TRUE(eventually([&] { return keys() == 1; })) << recorder->troubles();
    EXPECT_EQ(
        publisher->push("x", {.unique_key = "open", .unique_window = 24h}).outcome, duplicate);
}

TEST_P(UniqueKeys, any_number_of_jobs_can_be_deferred) {
    insert_range(session(), 1, 20'400);
    session().run(
        "UPDATE jobs SET unique_key = id % 10200, unique_slot = CASE WHEN id > 10200 THEN 1 ELSE 0 END;"
        "UPDATE jobs SET retry_after = " +
        literal(far_future) + " WHERE unique_slot = 0");
    Broker worker = broker();
    worker.subscribe(jobs(), "q", [](const std::string&) {});
    worker.start();
    session().run("DELETE FROM jobs WHERE id = 10200");
    ASSERT_TRUE(eventually([&] { return count("id = 20400") == 0; }));
    EXPECT_EQ(count(), 20'398);
    session().run("DELETE FROM jobs WHERE id < 10200");
    EXPECT_TRUE(eventually([&] { return count("unique_slot = 1") == 0; }));
}

TEST_P(UniqueKeys, a_deferred_job_is_the_existing_one_before_a_worker_has_promoted_it) {
    add_pair();
    session().run("DELETE FROM jobs WHERE id = 1; UPDATE jobs SET id = 100");
    EXPECT_EQ(push("c"), (PushResult{100, duplicate}));
    EXPECT_EQ(push_on(*database().connect(), "c", OnConflict::keep), (PushResult{100, duplicate}));
}

TEST_P(UniqueKeys, another_unique_index_is_still_an_error) {
    session().run("CREATE UNIQUE INDEX one_priority ON jobs (priority)");
    publisher->push("plain");
    EXPECT_EQ(error_of([&] { push("a"); }).value().cause(), ErrorCause::duplicate);
}

TEST_P(UniqueKeys, what_cannot_work_is_refused) {
    const auto code = [](const auto& act) { return error_of(act).value().code(); };
    const auto invalid = ErrorCode::invalid_config;
    for (const auto& key : Texts{"", "\xff", std::string(256, 'k')})
        EXPECT_EQ(code([&] { publisher->push("x", {.unique_key = key}); }), invalid);
    EXPECT_EQ(
        code([&] {
            publisher->push(
                "x", {.unique_key = "k", .on_conflict = OnConflict::replace, .unique_window = 1s});
        }),
        invalid);
    Broker worker = broker();
    worker.subscribe(QueueTest::jobs(), "q", [](const std::string&) {});
    EXPECT_NE(
        start_error(worker).value().text().find("omits the table's unique keys"),
        std::string::npos);
    session().run("DROP INDEX jobs_unique_key" + of("", "", " ON jobs"));
    const auto hint = error_of([&] { push("a"); }).value().text();
    session().run(hint.substr(hint.find("CREATE UNIQUE INDEX")));
    session().run("DROP TABLE rowq_cancel_requests");
    const auto error = error_of([&] { push("a"); });
    EXPECT_NE(error.value().text().find("rowq migrate"), std::string::npos);
    EXPECT_EQ(count(), 0);
}

TEST_P(UniqueKeys, a_description_that_hides_a_state_is_refused) {
    const auto refusal = [&](const Table<void>& described) {
        Publisher<std::string> other(*pushing, described, "q");
        const auto error = error_of([&] { other.push("x", {.unique_key = "key"}); });
        return error && error->code() == ErrorCode::invalid_config ? error->text() : "";
    };
    const auto unleased = describe(ClaimStrategy::row_lock).unique_key("unique_key");
    EXPECT_NE(refusal(unleased).find("locked_until"), std::string::npos);
    register_table(*pushing, describe(ClaimStrategy::advisory));
    EXPECT_NE(refusal(unleased).find("registered"), std::string::npos);
}

TEST_P(UniqueKeysOnServers, pushes_that_wait_for_a_key_leave_its_holder_a_connection) {
    publisher.reset();
    pushing.emplace(database().url(), options().pool_size(2));
    publisher.emplace(*pushing, jobs(), "q");
    push("a");
    const auto own = database().connect();
    begin(*own, "READ COMMITTED");
    push_on(*own, "b", OnConflict::follow);
    std::atomic<int> begun = 0;
    concurrently(3, [&](std::size_t i) {
        if (i > 0) {
            ++begun;
            EXPECT_EQ(push("c", OnConflict::follow).outcome, duplicate);
            return;
        }
        EXPECT_TRUE(eventually([&] { return begun == 2; }));
        std::this_thread::sleep_for(100ms); // only makes it likely that both wait for the key
        EXPECT_FALSE(error_of([&] { push_on(*own, "d", OnConflict::replace); }));
        own->run("COMMIT");
    });
    EXPECT_EQ(payloads(), Texts{"d"});
}

TEST_P(UniqueKeys, work_with_binary_ids_and_without_a_queue_column) {
    session().run(
        "CREATE TABLE events (id " + of("bytea", "BLOB", "binary(16)") +
        " PRIMARY KEY, due bigint NOT NULL, payload json, unique_slot bigint, k varchar(99), UNIQUE (unique_slot, k))");
    const auto events = table("events")
                            .id("id", binary_uuid)
                            .due_at(epoch_seconds("due"))
                            .payload("payload")
                            .unique_key("k");
    Publisher<std::string> outbox(*pushing, events);
    const auto first = outbox.push("[1]", {.unique_key = "key"});
    EXPECT_EQ(outbox.push("[2]", {.unique_key = "key"}), (PushResult{first.id, duplicate}));
    EXPECT_EQ(
        outbox.push("[3]", {.unique_key = "key", .on_conflict = OnConflict::replace}).outcome,
        replaced);
    EXPECT_EQ(session().column("SELECT payload FROM events"), Texts{"[3]"});
}

using UniqueKeysOnPostgres = UniqueJobs;
ROWQ_CASES(UniqueKeysOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(UniqueKeysOnPostgres, the_date_style_of_the_connection_does_not_matter) {
    session().run("ALTER TABLE jobs ADD created_at timestamptz NOT NULL DEFAULT now()");
    publisher.emplace(*pushing, jobs().created_at("created_at", generated), "q");
    const auto own = database().connect();
    own->run("SET DateStyle = 'German, DMY'; BEGIN");
    const auto first = push_on(*own, "a", OnConflict::keep);
    EXPECT_EQ(own->one("SHOW DateStyle"), "German, DMY");
    own->run("COMMIT");
    EXPECT_EQ(push("b"), (PushResult{first.id, duplicate}));
}

TEST_P(UniqueKeysOnPostgres, work_on_a_table_that_is_partitioned_by_queue) {
    session().run(
        "CREATE TABLE parts (id bigserial, queue text, payload text, unique_key text, unique_slot bigint,"
        " UNIQUE (unique_slot, unique_key, queue)) PARTITION BY LIST (queue);"
        "CREATE TABLE part PARTITION OF parts DEFAULT");
    publisher.emplace(
        *pushing,
        table("parts")
            .id("id", generated)
            .queue("queue")
            .payload("payload")
            .unique_key("unique_key"),
        "q");
    EXPECT_EQ(push("a").outcome, inserted);
    EXPECT_EQ(push("b").outcome, duplicate);
    EXPECT_EQ(push("c", OnConflict::replace).outcome, replaced);
}

TEST_P(UniqueKeysOnPostgres, pushes_do_not_scan_the_backlog_with_statistics_of_an_empty_table) {
    session().run(
        "ALTER TABLE jobs SET (autovacuum_enabled = false); CREATE INDEX ON jobs (queue, id)");
    session().run("VACUUM ANALYZE jobs");
    for (int i = 0; i < 100; ++i) {
        const auto n = std::to_string(i);
        publisher->push("x", {.unique_key = n});
        publisher->push_many(
            keyed_jobs({{n + "a", "x"}, {n + "b", "x"}, {n, "x"}}),
            {.on_conflict = OnConflict::follow});
    }
    pushing.reset(); // a session reports its statistics when it ends
    const auto total = [&](const std::string& counter) {
        return session().number(
            "SELECT " + counter + " FROM pg_stat_user_tables WHERE relname = 'jobs'");
    };
    ASSERT_TRUE(eventually([&] { return total("n_tup_ins") == 300; }));
    EXPECT_LT(total("idx_tup_fetch + seq_tup_read"), 1'000);
}

TEST_P(UniqueKeysOnPostgres, a_lost_race_does_not_abort_a_serializable_handler) {
    const auto rival = database().connect();
    begin(*rival, "READ COMMITTED");
    const auto winner = push_on(*rival, "a", OnConflict::keep);
    add({.id = 100, .queue = "source"});
    std::optional<PushResult> result;
    Broker worker = broker();
    worker.subscribe(
        jobs({.isolation = Isolation::serializable}), "source", [&](const std::string&, Tx& tx) {
            tx.run("SELECT 1");
            result = publisher->push(tx, "b", {.unique_key = "key"});
            tx.run("SELECT 2");
        });
    worker.start();
    ASSERT_TRUE(eventually([&] {
        return session().number("SELECT count(*) FROM pg_stat_activity WHERE datname = "
                                "current_database() AND wait_event = 'transactionid'") == 1;
    }));
    rival->run("COMMIT");
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    worker.stop();
    EXPECT_EQ(result, (PushResult{winner.id, duplicate}));
    EXPECT_EQ(recorder->count(BrokerEvent::Type::failed), 0U) << recorder->troubles();
}

}} // namespace rowq::test

#endif

// Creates each reason of Admin::explain() on a real database.
#include "support/matrix.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <vector>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

// The codes of the reasons, such as "paused no_worker".
std::string reason_codes(const Explanation& explanation) {
    std::string codes;
    for (const auto& reason : explanation.reasons)
        codes += (codes.empty() ? "" : " ") + reason.code;
    return codes;
}

std::string reason_evidence(const Reason& reason, const std::string& name) {
    for (const auto& [key, value] : reason.evidence) {
        if (key == name) return value;
    }
    return "(none)";
}

std::string explanation_notes(const Explanation& explanation) {
    std::string notes;
    for (const auto& note : explanation.notes) notes += note + "\n";
    return notes;
}

bool explanation_mentions(const std::string& text, const std::string& part) {
    return text.find(part) != std::string::npos;
}

class ExplainFixture : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped()) return;
        const auto time = of("timestamptz", "TEXT", "datetime(6)");
        for (const auto& column : std::vector<std::string>{
                 "failed_at " + time, "last_error text", "locked_by text", "status varchar(20)",
                 "history " + of("jsonb", "TEXT", "json")})
            session().run("ALTER TABLE jobs ADD COLUMN " + column);
        table = with_failures(jobs());
        operator_broker = std::make_unique<Broker>(database().url(), options());
    }
    void TearDown() override {
        gate.open();
        workers.reset();
        operator_broker.reset();
    }

    [[nodiscard]] rowq::Table<void> with_failures(const rowq::Table<void>& base) const {
        const auto described =
            base.failed_at("failed_at").last_error("last_error").errors("history");
        return lease() ? described.locked_by("locked_by") : described;
    }
    [[nodiscard]] Admin admin() const { return {*operator_broker, table}; }
    [[nodiscard]] Explanation explain(const Id& id) const { return admin().explain(id); }
    void create_control_tables() { migrate(*operator_broker, {.table = "jobs"}); }
    void update(int id, const std::string& assignments) {
        session().run("UPDATE jobs SET " + assignments + " WHERE id = " + std::to_string(id));
    }

    // Subscribes a handler that waits for `gate`. The caller starts `workers`.
    Subscription subscribe_blocked() {
        workers = std::make_unique<Broker>(database().url(), options());
        auto subscription = workers->subscribe(table, "q", [this](const std::string&) {
            ++started;
            gate.wait();
        });
        return subscription.poll_interval(often);
    }

    // Heartbeats and InnoDB's views lag, so this repeats until `holds` accepts the explanation.
    Explanation explain_until(const Id& id, const std::function<bool(const Explanation&)>& holds) {
        Explanation last;
        EXPECT_TRUE(eventually_in_innodb([&] { return holds(last = explain(id)); }))
            << reason_codes(last) << ": " << last.reasons.front().message << "\n"
            << explanation_notes(last) << recorder->troubles();
        return last;
    }
    Reason await_reasons(const Id& id, const std::string& codes) {
        return explain_until(id, [&](const Explanation& e) { return reason_codes(e) == codes; })
            .reasons.front();
    }
    Reason await_holder(const Id& id, const std::string& code, const std::string& pid) {
        const auto names_holder = [&](const Explanation& explanation) {
            const auto& first = explanation.reasons.front();
            return first.code == code && reason_evidence(first, "pid") == pid;
        };
        return explain_until(id, names_holder).reasons.front();
    }
    [[nodiscard]] std::string pid_of(Session& other) const {
        return other.one(of("SELECT pg_backend_pid()", "SELECT 0", "SELECT CONNECTION_ID()"));
    }

    rowq::Table<void> table = describe(ClaimStrategy::lease);
    Gate gate;
    std::atomic<int> started{0};
    std::unique_ptr<Broker> operator_broker;
    std::unique_ptr<Broker> workers;
};

// Reasons that follow from the rows.
using ExplainRows = ExplainFixture;
ROWQ_CASES(ExplainRows, cases_of(ClaimStrategy::lease));

TEST_P(ExplainRows, names_missing_done_dead_and_delayed_jobs) {
    table = with_failures(jobs({.processed_at = true}));
    insert_range(session(), 1, 7);
    const auto past = instant_from_now(database(), -60), future = instant_from_now(database(), 600);
    update(1, "processed_at = " + past);
    update(2, "failed_at = " + past + ", last_error = 'SMTP 550'");
    update(3, "failed_at = " + past + ", last_error = " + literal("cancelled by an operator"));
    update(4, "retry_after = " + future);
    update(5, "retry_after = " + future + ", attempt = 3, last_error = 'timeout'");
    update(6, "locked_until = " + future + ", locked_by = 'gone:17'");

    EXPECT_EQ(reason_codes(explain(99)), "missing");
    EXPECT_EQ(reason_codes(explain("7b")), "missing");
    EXPECT_FALSE(explain(99).job);
    EXPECT_EQ(reason_codes(explain("1")), "done");
    const auto dead = explain(2);
    EXPECT_EQ(reason_codes(dead), "dead");
    EXPECT_EQ(dead.reasons[0].message, "The job is dead: SMTP 550");
    EXPECT_PRED2(explanation_mentions, dead.reasons[0].fix, "rowq --table jobs redrive 2");
    EXPECT_EQ(reason_codes(explain(3)), "cancelled");
    EXPECT_EQ(reason_codes(explain(4)), "not_due");
    EXPECT_EQ(reason_codes(explain(5)), "backing_off");
    EXPECT_EQ(reason_evidence(explain(5).reasons[0], "error"), "timeout");
    EXPECT_EQ(reason_codes(explain(6)), "leased");
    EXPECT_EQ(reason_evidence(explain(6).reasons[0], "worker_is_live"), "(none)");
    const auto ready = explain(7);
    EXPECT_EQ(reason_codes(ready), "ready");
    ASSERT_EQ(ready.notes.size(), 1U) << explanation_notes(ready);
    EXPECT_PRED2(explanation_mentions, ready.notes[0], "rowq migrate");

    create_control_tables();
    EXPECT_EQ(reason_evidence(explain(6).reasons[0], "worker"), "gone:17");
    EXPECT_EQ(reason_evidence(explain(6).reasons[0], "worker_is_live"), "no");
    EXPECT_EQ(reason_codes(explain(7)), "no_worker");
    EXPECT_EQ(explanation_notes(explain(7)), "");
}

TEST_P(ExplainRows, names_rows_that_workers_ignore) {
    table = jobs({.queue = false})
                .queue("account")
                .status("status", {.pending = "new", .running = "busy", .done = "ok"})
                .where("priority < 5");
    insert_range(session(), 1, 5);
    update(1, "status = 'new', priority = 9");
    update(2, "status = 'on hold'");
    update(3, "status = 'busy'");
    update(4, "status = 'new', account = NULL");
    EXPECT_EQ(reason_codes(explain(1)), "excluded_by_filter");
    EXPECT_EQ(reason_evidence(explain(1).reasons[0], "where"), "priority < 5");
    for (const int id : {2, 3, 5}) EXPECT_EQ(reason_codes(explain(id)), "excluded_by_status") << id;
    EXPECT_EQ(reason_evidence(explain(2).reasons[0], "status"), "on hold");
    EXPECT_EQ(reason_codes(explain(4)), "no_queue");
    table = table.null_queue("default");
    EXPECT_EQ(reason_codes(explain(4)), "ready");
}

TEST_P(ExplainRows, counts_the_due_jobs_ahead_up_to_a_limit) {
    insert_range(session(), 1, 101);
    update(1, "queue = 'other'");
    update(2, "locked_until = " + instant_from_now(database(), 600));
    update(3, "priority = -1, retry_after = " + literal(far_future));
    update(9, "priority = -1");
    EXPECT_EQ(reason_codes(explain(9)), "ready");
    EXPECT_EQ(explain(6).reasons.at(0).message, "3 jobs are ahead of it in queue q.");

    session().run("INSERT INTO jobs(id, retry_after, account, payload) SELECT a.id * 1000 + b.id,"
                  " '2021-01-01 00:00:00.000000', '', '' FROM jobs a, jobs b");
    EXPECT_EQ(reason_evidence(explain(101'101).reasons.at(0), "ahead"), "9998+");

    // More delayed jobs than the limit do not hide the due ones of later priorities.
    session().run(
        "UPDATE jobs SET priority = -1, retry_after = " + literal(far_future) + " WHERE id > 1000");
    EXPECT_EQ(reason_evidence(explain(6).reasons.at(0), "ahead"), "3");
}

TEST_P(ExplainRows, names_the_head_of_a_fifo_group) {
    const auto head_of = [&](int id) {
        for (const auto& reason : explain(id).reasons) {
            if (reason.code == "behind_fifo_head")
                return to_string(reason.blocking_job.value()) + " " +
                       reason_evidence(reason, "head_state");
        }
        return std::string("none");
    };
    const auto plain = table;
    table = plain.order(Ordering::queue);
    insert_range(session(), 1, 3);
    EXPECT_EQ(head_of(1), "none");
    EXPECT_EQ(reason_codes(explain(3)), "behind_fifo_head jobs_ahead");

    update(1, "attempt = 2, retry_after = " + literal(far_future));
    EXPECT_EQ(head_of(3), "1 retrying");
    update(1, "failed_at = " + instant_from_now(database(), 0));
    EXPECT_EQ(head_of(3), "1 dead");
    table = plain.order(Ordering::queue_skip_dead);
    EXPECT_EQ(head_of(3), "2 due");

    // The job in flight holds up even those that sort before it.
    table = plain.order(Ordering::queue_relaxed);
    update(3, "locked_until = " + literal(far_future));
    EXPECT_EQ(head_of(2), "3 running");

    table = jobs()
                .order(Ordering::queue)
                .status("status", {.pending = "new", .done = "ok", .dead = "dead"});
    session().run(
        "UPDATE jobs SET status = 'new', locked_until = NULL, retry_after = '2020-01-01 00:00:00.000000'");
    update(2, "status = 'dead'");
    EXPECT_EQ(head_of(1), "none");
    EXPECT_EQ(head_of(3), "2 dead");
}

TEST_P(ExplainRows, works_with_binary_uuids_and_epoch_times) {
    session().run(
        "CREATE TABLE adopted(id " + of("bytea", "BLOB", "binary(16)") +
        " PRIMARY KEY, due bigint NOT NULL, body text)");
    const std::string hex = "0192a3b4c5d6478889aabbccddeeff0";
    const std::string uuid = "0192a3b4-c5d6-4788-89aa-bbccddeeff0";
    for (const auto& [last, due] : {std::pair{"1", "10"}, {"2", "20"}, {"3", "4102444800"}})
        session().run(
            "INSERT INTO adopted VALUES(" + of("'\\x", "x'", "x'") + hex + last + "', " + due +
            ", '')");
    table = rowq::table("adopted")
                .id("id", binary_uuid)
                .due_at({"due", TimeFormat::epoch_seconds})
                .payload("body")
                .lock_key("job-{id}");
    const auto second = explain(uuid + "2");
    EXPECT_EQ(second.reasons.at(0).message, "1 job is ahead of it in table adopted.");
    EXPECT_EQ(second.notes.size(), 1U) << explanation_notes(second);
    EXPECT_EQ(reason_evidence(explain(uuid + "3").reasons.at(0), "due_at"), "2100-01-01 00:00:00Z");
    EXPECT_EQ(reason_codes(explain("no uuid")), "missing");
}

TEST_P(ExplainRows, names_the_holder_of_a_table_lock_without_waiting_for_it) {
    add({.id = 1});
    const auto migration = database().connect();
    const auto pid = pid_of(*migration);
    for (const auto lock : {Lock::against_writers, Lock::against_all}) {
        lock_table(*migration, lock);
        const auto explanation = explain(1);
        const auto& reason = explanation.reasons.at(0);
        EXPECT_EQ(reason_codes(explanation), sqlite() ? "database_locked" : "table_locked");
        EXPECT_EQ(explanation.job.has_value(), sqlite() || lock == Lock::against_writers);
        if (postgres()) {
            EXPECT_EQ(reason_evidence(reason, "pid"), pid);
        }
        unlock_table(*migration);
    }
    EXPECT_EQ(reason_codes(explain(1)), "ready");
}

// Locks on a server.
using ExplainServerLocks = ExplainFixture;
ROWQ_CASES(ExplainServerLocks, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::advisory;
           }));

TEST_P(ExplainServerLocks, names_the_transaction_that_locks_the_row) {
    add({.id = 1});
    add({.id = 2, .queue = "other"});
    const auto other = database().connect();
    const auto pid = pid_of(*other);
    other->run("BEGIN");
    other->run("UPDATE jobs SET payload = 'edited' WHERE id = 1");
    const auto reason = await_holder(1, "row_locked", pid);
    EXPECT_PRED2(explanation_mentions, reason_evidence(reason, "age"), " s");
    EXPECT_PRED2(explanation_mentions, reason.fix, pid);
    if (postgres()) {
        EXPECT_EQ(reason_evidence(reason, "query"), "UPDATE jobs SET payload = ...");
    }
    EXPECT_EQ(reason_codes(explain(2)), "ready");
    other->run("ROLLBACK");
    EXPECT_EQ(reason_codes(explain(1)), "ready");
}

TEST_P(ExplainServerLocks, names_the_session_that_holds_the_key) {
    add({.id = 1, .account = "ada"});
    const auto other = database().connect();
    other->run(
        of("SELECT pg_advisory_lock(hashtextextended('accounts-ada', 0))", "",
           "SELECT GET_LOCK(CONCAT(DATABASE(), '.accounts-ada'), 0)"));
    EXPECT_EQ(reason_evidence(await_holder(1, "key_held", pid_of(*other)), "key"), "accounts-ada");
}

TEST_P(ExplainServerLocks, names_a_migration_that_waits_for_its_lock) {
    add({.id = 1});
    const auto reader = database().connect(), migration = database().connect();
    const auto reader_pid = pid_of(*reader), pid = pid_of(*migration);
    reader->run("BEGIN");
    reader->run("SELECT * FROM jobs");
    auto altered = std::async(
        std::launch::async, [&] { migration->run("ALTER TABLE jobs ADD COLUMN extra int"); });
    Reason reason;
    EXPECT_NO_THROW(reason = await_holder(1, "table_locked", pid));
    reader->run("COMMIT");
    altered.get();
    EXPECT_PRED2(explanation_mentions, reason_evidence(reason, "query"), "ALTER TABLE");
    if (postgres()) {
        EXPECT_EQ(reason_evidence(reason, "waits_for"), reader_pid);
    }
}

TEST_P(ExplainServerLocks, turns_missing_privileges_into_notes) {
    add({.id = 1});
    create_control_tables();
    const auto name = session().one(of("SELECT current_database()", "", "SELECT DATABASE()"));
    const auto user = "x" + name.substr(name.size() - std::min<std::size_t>(name.size(), 30));
    auto url = database().url();
    if (postgres()) {
        session().run("CREATE ROLE " + user + "; GRANT SELECT ON jobs TO " + user);
        url += (url.find('?') == std::string::npos ? "?" : "&") + ("options=-c%20role%3D" + user);
    } else {
        session().run(
            "CREATE USER " + user + " IDENTIFIED BY 'p'; GRANT SELECT, UPDATE ON jobs TO " + user);
        url = url.substr(0, url.find("://") + 3) + user + ":p" + url.substr(url.find('@'));
    }
    const auto other = database().connect();
    other->run("BEGIN");
    other->run("SELECT * FROM jobs WHERE id = 1 FOR UPDATE");
    operator_broker = std::make_unique<Broker>(url, options());
    const auto explanation = explain(1);
    EXPECT_EQ(reason_codes(explanation), "row_locked");
    const auto notes = explanation_notes(explanation);
    EXPECT_PRED2(explanation_mentions, notes, "control tables");
    EXPECT_PRED2(explanation_mentions, notes, of("pg_read_all_stats", "", "PROCESS"));
    other->run("ROLLBACK");
    operator_broker.reset();
    session().run(
        postgres() ? "DROP OWNED BY " + user + "; DROP ROLE " + user : "DROP USER " + user);
}

// Running jobs, whose locks differ in every cell.
using ExplainRunning = ExplainFixture;
ROWQ_EVERY_CASE(ExplainRunning);

TEST_P(ExplainRunning, names_the_worker_and_the_job_that_holds_the_key) {
    create_control_tables();
    add({.id = 1, .account = "ada"});
    subscribe_blocked().workers(2);
    workers->start();
    const auto running = explain_until(1, [](const Explanation& explanation) {
        return explanation_mentions(explanation.reasons.front().message, "has been running");
    });
    EXPECT_EQ(reason_codes(running), lease() ? "leased" : "running");
    EXPECT_EQ(reason_evidence(running.reasons[0], "worker"), admin().workers().at(0).name);
    EXPECT_EQ(explanation_notes(running), "");
    if (!advisory()) return;
    add({.id = 2, .account = "ada"});
    EXPECT_EQ(await_reasons(2, "key_held").blocking_job, Id(1));
}

TEST_P(ExplainRunning, sees_the_claim_without_control_tables) {
    add({.id = 1});
    subscribe_blocked();
    workers->start();
    ASSERT_TRUE(eventually([&] { return started == 1; }));
    // MySQL does not say whether a session is rowq's.
    EXPECT_EQ(
        reason_codes(explain(1)), lease()      ? "leased"
                                  : advisory() ? "key_held"
                                  : mysql()    ? "row_locked"
                                               : "running");
}

// Reasons that follow from heartbeats, which are the same on every database.
using ExplainOnPostgres = ExplainFixture;
ROWQ_CASES(ExplainOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(ExplainOnPostgres, follows_a_job_from_paused_to_ready) {
    create_control_tables();
    add({.id = 1, .due = far_future});
    admin().pause("q");
    EXPECT_EQ(reason_codes(explain(1)), "not_due paused no_worker");
    admin().resume();
    // A worker that never takes the job keeps it in the state that normally lasts only a moment.
    subscribe_blocked().sql({.claim = "SELECT id FROM {due_jobs} j WHERE false LIMIT {limit}"});
    workers->start();
    await_reasons(1, "not_due");
    update(1, "retry_after = now()");
    await_reasons(1, "ready");
}

TEST_P(ExplainOnPostgres, names_busy_workers_stuck_jobs_and_cancel_requests) {
    create_control_tables();
    insert_range(session(), 1, 3);
    subscribe_blocked().timeout(1ms, 0ms);
    workers->start();
    await_reasons(1, "stuck");
    const auto busy = await_reasons(3, "workers_busy jobs_ahead");
    EXPECT_EQ(busy.blocking_job, Id(1));
    EXPECT_EQ(admin().cancel(1, 0ms), CancelResult::requested);
    await_reasons(1, "cancel_requested stuck");
}

TEST_P(ExplainOnPostgres, quotes_a_worker_filter_and_names_failing_claims) {
    create_control_tables();
    add({.id = 1, .priority = -1});
    subscribe_blocked().sql({.where = "1 / (priority + 7) > 0"});
    workers->start();
    EXPECT_EQ(
        reason_evidence(await_reasons(1, "worker_filter"), "filter"), "1 / (priority + 7) > 0");
    update(1, "priority = -7");
    EXPECT_PRED2(
        explanation_mentions,
        reason_evidence(await_reasons(1, "claims_failing worker_filter"), "error"),
        "division by zero");
}

TEST_P(ExplainOnPostgres, names_undecodable_jobs) {
    create_control_tables();
    add({.id = 1, .queue = "skips"});
    add({.id = 2});
    session().run("UPDATE jobs SET payload = NULL");
    const auto bare = jobs({.retry_after = false});
    subscribe_blocked().max_attempts(3);
    workers->subscribe(bare, "skips", [](const std::string&) {});
    workers->start();
    await_reasons(2, "dead undecodable");
    await_reasons(1, "undecodable");
}

TEST_P(ExplainOnPostgres, takes_the_order_by_key_from_heartbeats) {
    create_control_tables();
    order_by_account(database());
    table = with_failures(jobs({.partition_key = true}));
    add({.id = 1, .account = "ada"});
    add({.id = 2, .account = "ada"});
    add({.id = 3, .account = "bob"});
    update(1, "failed_at = now()");
    subscribe_blocked().workers(2).order(Ordering::key);
    workers->start();
    const auto reason = await_reasons(2, "behind_fifo_head");
    EXPECT_EQ(reason.message, "FIFO group ada waits for its head, job 1, which is dead.");
}

TEST_P(ExplainOnPostgres, takes_the_fifo_order_from_heartbeats) {
    create_control_tables();
    const auto plain = table;
    table = plain.order(Ordering::queue_relaxed);
    insert_range(session(), 1, 2);
    subscribe_blocked();
    workers->start();
    table = plain;
    explain_until(2, [](const Explanation& explanation) {
        return explanation.reasons.front().message ==
               "FIFO group q waits for its head, job 1, which is running.";
    });
}

TEST_P(ExplainOnPostgres, finds_shared_locks_and_locks_of_released_savepoints) {
    insert_range(session(), 1, 2);
    const auto first = database().connect(), second = database().connect();
    const auto first_pid = pid_of(*first), second_pid = pid_of(*second);
    first->run("BEGIN; SELECT * FROM jobs WHERE id = 1 FOR SHARE");
    second->run("BEGIN; SELECT * FROM jobs WHERE id = 1 FOR SHARE");
    EXPECT_EQ(
        reason_evidence(await_holder(1, "row_locked", first_pid), "other_holders"), second_pid);
    first->run("COMMIT");
    await_holder(1, "row_locked", second_pid);

    second->run("SAVEPOINT s; UPDATE jobs SET payload = '' WHERE id = 2; RELEASE s");
    EXPECT_PRED2(
        explanation_mentions, await_holder(2, "row_locked", second_pid).message, "probably");
    second->run("ROLLBACK");
    EXPECT_EQ(reason_codes(explain(1)), "ready");
    EXPECT_EQ(reason_codes(explain(2)), "jobs_ahead");
}

TEST_P(ExplainOnPostgres, finds_prepared_transactions) {
    if (session().number("SHOW max_prepared_transactions") == 0)
        GTEST_SKIP() << "the server allows no prepared transactions";
    add({.id = 1});
    const auto name = session().one("SELECT current_database()");
    session().run("BEGIN; DELETE FROM jobs; PREPARE TRANSACTION " + literal(name));
    const auto explanation = explain(1);
    session().run("ROLLBACK PREPARED " + literal(name));
    ASSERT_EQ(reason_codes(explanation), "row_locked");
    EXPECT_EQ(reason_evidence(explanation.reasons[0], "prepared_transaction"), name);
    EXPECT_PRED2(explanation_mentions, explanation.reasons[0].fix, "ROLLBACK PREPARED");
}

using ExplainOnSqlite = ExplainFixture;
ROWQ_CASES(ExplainOnSqlite, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(ExplainOnSqlite, names_an_id_of_the_wrong_type) {
    session().run("CREATE TABLE named(id TEXT PRIMARY KEY, body TEXT);"
                  "INSERT INTO named VALUES(CAST('abc' AS BLOB), '')");
    table = rowq::table("named").id("id").payload("body");
    EXPECT_EQ(reason_codes(explain("abc")), "undecodable");
    EXPECT_EQ(reason_codes(explain("abd")), "missing");
}

}} // namespace rowq::test

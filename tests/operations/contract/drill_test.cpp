// Creates incidents as they happen in production. In each, the first reason of Admin::explain() must
// be the true one, and Admin::doctor() must not call the table healthy, unless the jobs wait as an operator has asked.
#include "support/private_server.hpp"
#include "support/relay_to.hpp"
#include "support/required.hpp"
#include "support/workers.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>
#include <rowq/kinds.hpp>
#include <rowq/tx.hpp>

#include <fmt/format.h>

#include <atomic>
#include <future>
#include <set>
#include <thread>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

// Jobs 1 to 50 of queue "q" have been due for five hours.
class Drill : public FaultTest {
protected:
    void SetUp() override {
        FaultTest::SetUp();
        if (IsSkipped()) return;
        sql("ALTER TABLE jobs ADD failed_at " + of("timestamptz", "TEXT", "datetime(6)"));
        sql("ALTER TABLE jobs ADD last_error text; ALTER TABLE jobs ADD kind varchar(20)");
        insert_range(session(), 1, 50);
        if (postgres()) sql("ALTER TABLE jobs ALTER id RESTART WITH 1000000");
        sql("UPDATE jobs SET retry_after = " + instant_from_now(database(), -5 * 3600));
        use_roles({});
        worker_url = database().url();
        operators_.emplace(worker_url, options());
        migrate(*operators_, {.table = "jobs"});
    }
    void TearDown() override {
        gate.open();
        other_.reset();
        workers.reset();
        operators_.reset();
        if (!user.empty())
            sql(postgres() ? "DROP OWNED BY " + user + "; DROP ROLE " + user : "DROP USER " + user);
    }

    void sql(const std::string& text) { session().run(text); }
    Session& other() { return *(other_ ? other_ : other_ = database().connect()); }
    void use_roles(const Roles& roles) {
        table = jobs(roles).failed_at("failed_at").last_error("last_error").kind("kind");
    }
    void keep_history() { admin().set_history({.enabled = true}); }
    void await_records(const std::string& condition, int number) {
        start_workers();
        EXPECT_TRUE(eventually(
            3 * soon,
            [&] {
                return session().number("SELECT count(*) FROM rowq_history WHERE " + condition) >=
                       number;
            },
            often))
            << condition;
    }
    void expire_leases() {
        sql("UPDATE jobs SET locked_until = now() WHERE locked_until IS NOT NULL");
    }
    void start_workers() {
        if (workers && workers->health().state == Health::State::starting) workers->start();
    }
    void run_before(const std::string& verbs, const std::string& statement) {
        sql("CREATE FUNCTION hook() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN " + statement +
            "; RETURN COALESCE(new, old); END$$; CREATE TRIGGER hook BEFORE " + verbs +
            " ON jobs FOR EACH ROW EXECUTE FUNCTION hook()");
    }
    void use_one_key() {
        sql("UPDATE jobs SET account = 'a' WHERE id <= 2");
        order_by_account(database());
        use_roles({.partition_key = true});
    }
    [[nodiscard]] Admin admin() { return {*operators_, table}; }
    [[nodiscard]] std::string database_name() {
        return session().one(of("SELECT current_database()", "", "SELECT DATABASE()"));
    }

    // Gives the workers a user of their own, who may at first use every table.
    void create_user() {
        user = database_name() + "_w";
        sql("CREATE USER " + user + of(" PASSWORD 'p'", "", " IDENTIFIED BY 'p'"));
        const auto names = session().column(
            of("SELECT tablename FROM pg_tables WHERE schemaname = 'public'", "", "SHOW TABLES"));
        for (const auto& name : names) sql("GRANT ALL ON " + name + " TO " + user);
        const auto name = worker_url.find("://") + 3;
        worker_url.replace(name, worker_url.find('@') - name, user + ":p");
    }
    void raise_on(const std::string& verb) {
        sql(postgres()
                ? "CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE"
                  " 'legal hold'; END$$; CREATE TRIGGER audit BEFORE " +
                      verb + " ON jobs FOR EACH ROW WHEN (old.id = 1) EXECUTE FUNCTION audit()"
                : "CREATE TRIGGER audit BEFORE " + verb +
                      " ON jobs FOR EACH ROW BEGIN IF old.id = 1"
                      " THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'legal hold'; END IF; END");
    }

    // The workers start with the first expectation.
    template <class F>
    Subscription work_with(F handler, const std::string& queue = "q") {
        if (!workers) workers.emplace(worker_url, options());
        return workers->subscribe(table, queue, std::move(handler)).poll_interval(often);
    }
    Subscription work(const std::string& queue = "q") {
        return work_with([](const std::string&) {}, queue);
    }
    Subscription hang_in_job_1() {
        return work_with([this](const std::string& payload) {
            if (payload == "1") gate.wait();
        });
    }
    Subscription work_slowly() {
        return work_with([](const std::string&) { std::this_thread::sleep_for(100ms); });
    }
    Subscription fail_all() {
        return work_with([](const std::string&) { throw std::runtime_error("SMTP is down"); });
    }
    // Lets `change` happen to workers that have passed their startup checks, but have run no job.
    template <class F>
    void after_startup(F change) {
        admin().pause();
        workers->start();
        change();
        admin().resume();
    }

    [[nodiscard]] static std::string text_of(const std::string& head, const Evidence& evidence) {
        auto text = head;
        for (const auto& [name, value] : evidence) text += fmt::format(" [{}={}]", name, value);
        return text + "\n";
    }
    // Leaves out what the test servers' settings, other tests and this table's indexes cause.
    [[nodiscard]] static std::string warnings_of(const Admin& by, const DoctorOptions& limits) {
        const std::set<std::string> unrelated{
            "unsafe_durability",   "old_transaction",     "purge_lag",
            "connection_headroom", "missing_claim_index", "schema_warning",
            "claim_sorts",         "claim_scans",         "multixact_pressure"};
        std::string all;
        for (const auto& one : by.doctor(limits).findings) {
            if (one.severity != Severity::info && !unrelated.contains(one.code))
                all += text_of(one.code + ": " + one.message + " " + one.fix, one.evidence);
        }
        return all;
    }
    template <class Read>
    void await_text(const Read& read, const std::string& code, const std::string& detail) {
        start_workers();
        std::string text;
        const auto matches = [&] {
            text = "\n" + read();
            const auto line = text.find("\n" + code + ":");
            return line != std::string::npos && text.find(detail, line) != std::string::npos;
        };
        EXPECT_TRUE(eventually(3 * soon, matches, 200ms))
            << code << ", " << detail << " in" << text;
    }
    void expect_reason(int job, const std::string& code, const std::string& detail = "") {
        const auto first = [&] {
            const auto reason = admin().explain(job).reasons.front();
            return text_of(reason.code + ": " + reason.message, reason.evidence);
        };
        await_text(first, code, detail);
    }
    void expect_finding(const std::string& code, const std::string& detail = "") {
        await_text([&] { return warnings_of(admin(), patience); }, code, detail);
    }
    void expect_only_info(const std::string& code, const std::string& detail) {
        const auto findings = [&] {
            std::string all;
            for (const auto& one : admin().doctor(patience).findings) {
                if (one.severity == Severity::info)
                    all += text_of(one.code + ": " + one.message, one.evidence);
            }
            return all;
        };
        await_text(findings, code, detail);
        EXPECT_EQ(warnings_of(admin(), patience), "");
    }
    void expect_intended_wait(int job, const std::string& code, const std::string& detail = "") {
        expect_reason(job, code, detail);
        expect_only_info("jobs_overdue", "cause " + code);
    }
    void expect(int job, const std::string& code, const std::string& detail) {
        expect_reason(job, code, detail);
        expect_finding(code, detail);
    }
    void expect_stall(int job, const std::string& code, const std::string& detail = "") {
        expect_reason(job, code, detail);
        expect_finding("jobs_overdue", "cause " + code);
    }

    rowq::Table<void> table = describe(ClaimStrategy::lease);
    DoctorOptions patience;
    std::string worker_url, user;
    Gate gate;
    std::optional<Broker> workers;

private:
    std::optional<Broker> operators_;
    std::unique_ptr<Session> other_;
};

std::vector<Case> drill_cells(std::set<std::string> names) {
    return cases_where([&](const Case& c) { return names.contains(to_string(c)); });
}

using DrillOnServers = Drill;
using DrillOnPostgres = Drill;
using LongDrill = Drill;
using DrillWithAdvisoryLocks = Drill;
ROWQ_CASES(
    Drill, drill_cells({"postgres_lease", "mysql_lease", "mariadb_row_lock", "sqlite_advisory"}));
ROWQ_CASES(DrillOnServers, drill_cells({"postgres_lease", "postgres_row_lock", "mysql_lease"}));
ROWQ_CASES(DrillOnPostgres, drill_cells({"postgres_lease"}));
ROWQ_CASES(LongDrill, drill_cells({"postgres_lease"}));
ROWQ_CASES(DrillWithAdvisoryLocks, drill_cells({"postgres_advisory", "mysql_advisory"}));

TEST_P(Drill, no_worker_was_deployed) { expect(1, "no_worker", "queue q"); }

TEST_P(Drill, the_publisher_misspells_the_queue) {
    sql("UPDATE jobs SET queue = 'emials'");
    work("emails");
    work("images");
    expect(1, "no_worker", "Did you mean emails");
}

TEST_P(Drill, one_of_thousands_of_queues_has_no_worker) {
    insert_range(session(), 51, 1'500);
    sql("UPDATE jobs SET queue = payload, retry_after = " + instant_from_now(database(), 3600));
    add({.id = 2'000, .queue = "zzz"});
    expect(2'000, "no_worker", "queue zzz");
}

TEST_P(Drill, a_pause_is_forgotten) {
    admin().pause("q");
    work();
    expect_intended_wait(1, "paused");
}

TEST_P(Drill, the_only_worker_hangs) {
    hang_in_job_1();
    expect_stall(2, "workers_busy", "Job 1 has been running");
    expect_finding("jobs_overdue", "[running job=1]");
}

TEST_P(Drill, a_handler_ignores_its_timeout) {
    hang_in_job_1().workers(2).timeout(200ms, 0ms);
    expect_reason(1, "stuck");
    expect_finding("stuck_job", "[job=1]");
}

TEST_P(Drill, a_hung_job_of_another_queue_occupies_the_pool) {
    sql("UPDATE jobs SET queue = 'later' WHERE id > 1");
    const WorkerPool pool{"shared", 1};
    hang_in_job_1().workers(pool);
    work("mail").workers(pool);
    workers->start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started));
    sql("UPDATE jobs SET queue = 'mail' WHERE id = 2");
    expect_stall(2, "workers_busy", "Job 1 has been running");
}

TEST_P(Drill, a_hung_job_holds_the_only_slot) {
    admin().set_limit({.queue = "q", .concurrency = 1});
    hang_in_job_1().workers(4);
    expect_intended_wait(2, "concurrency_limited");
    patience.max_due_age = 10ms;
    expect_finding("long_running_job", "[running job=1]");
}

TEST_P(DrillOnServers, a_hung_job_holds_up_its_key) {
    patience.max_due_age = 1s;
    use_one_key();
    hang_in_job_1().workers(2).order(Ordering::key);
    expect_stall(2, "behind_fifo_head", "job 1, which is running");
}

TEST_P(DrillOnServers, a_dead_job_holds_up_its_key) {
    use_one_key();
    sql("UPDATE jobs SET failed_at = retry_after WHERE id = 1");
    work().order(Ordering::key);
    expect_stall(2, "behind_fifo_head", "job 1, which is dead");
}

TEST_P(DrillOnServers, a_failing_job_holds_up_its_key) {
    use_one_key();
    work_with([](const std::string& payload) {
        return payload == "1" ? retry_after(1h) : ack();
    }).order(Ordering::key);
    expect_stall(2, "behind_fifo_head", "backing off");
}

TEST_P(Drill, every_job_fails) {
    fail_all().backoff(1h, 1h);
    expect_reason(50, "backing_off", "SMTP is down");
    expect_finding("jobs_failing", "SMTP is down");
}

TEST_P(Drill, one_kind_fails_among_others_that_succeed) {
    keep_history();
    sql("UPDATE jobs SET kind = CASE WHEN id % 2 = 1 THEN 'mail' ELSE 'resize' END");
    work_with([](const std::string&, const Delivery& job) {
        return job.kind() == "mail" ? retry_after(1h) : ack();
    });
    expect_finding("jobs_failing", "[kind=mail]");
}

TEST_P(Drill, every_job_dies) {
    fail_all().max_attempts(1);
    expect_reason(50, "dead", "SMTP is down");
    expect_finding("jobs_failing", "SMTP is down");
}

TEST_P(Drill, two_of_five_jobs_die_with_or_without_a_history) {
    keep_history();
    admin().set_history({.queue = "unrecorded", .enabled = false});
    sql("UPDATE jobs SET queue = 'unrecorded' WHERE id > 25");
    for (const char* queue : {"q", "unrecorded"})
        work_with(
            [](const std::string& payload) {
                return std::stoi(payload) % 5 < 2 ? dead_letter() : ack();
            },
            queue);
    expect_finding("jobs_dying", "[queue=q] [dead=10]");
    expect_finding("jobs_dying", "[queue=unrecorded] [dead=10]");
    EXPECT_EQ(warnings_of(admin(), {.max_dead_percent = 40}), "");
}

TEST_P(DrillOnPostgres, deaths_count_until_their_dead_letters_are_deleted) {
    keep_history();
    work_with([](const std::string&) { return dead_letter(); }).dead_letter("failed");
    await_records("outcome = 'dead'", 50);
    expect_finding("jobs_dying", "[dead=50]");
    workers.reset();
    admin().delete_all({.queue = "failed"});
    EXPECT_EQ(warnings_of(admin(), {}), "");
}

TEST_P(Drill, most_jobs_expire) {
    keep_history();
    sql("DELETE FROM jobs WHERE id > 2");
    work();
    Publisher<std::string>(*workers, table, "unserved")
        .push_many(std::vector<std::string>(19, "x"), {.expires = 100ms});
    expect_finding("jobs_dying", "[expired=19]");
    admin().delete_all({.state = JobState::expired});
    EXPECT_EQ(warnings_of(admin(), {}), "");
}

TEST_P(Drill, most_jobs_expire_without_a_history) {
    sql("DELETE FROM jobs WHERE id > 2");
    work();
    Publisher<std::string>(*workers, table, "unserved")
        .push_many(std::vector<std::string>(19, "x"), {.expires = 100ms});
    expect_finding("jobs_dying", "[expired=19]");
    sql("UPDATE jobs SET failed_at = " + instant_from_now(database(), -3600));
    EXPECT_EQ(warnings_of(admin(), {}), "");
}

TEST_P(Drill, a_limit_that_is_not_reached_excuses_no_backlog) {
    insert_range(session(), 51, 5'000);
    admin().set_limit({.queue = "q", .concurrency = 1'000, .rate = Rate{10'000, 1s}});
    work_slowly();
    expect_finding("jobs_overdue", "");
}

TEST_P(Drill, a_rate_of_one_per_hour_holds_jobs) {
    admin().set_limit({.queue = "q", .rate = Rate{1, 1h}});
    work();
    expect_intended_wait(2, "rate_limited");
}

TEST_P(DrillOnServers, a_rate_holds_one_tenant) {
    use_one_key();
    admin().set_limit({.queue = "q", .per_partition_key = true, .rate = Rate{1, 1h}});
    work();
    expect_intended_wait(2, "rate_limited", "partition key a");
}

TEST_P(DrillOnServers, the_worker_cannot_enforce_a_limit) {
    work();
    after_startup([&] {
        use_roles({.partition_key = true});
        admin().set_limit({.queue = "q", .per_partition_key = true, .concurrency = 1});
    });
    expect(1, "limit_unenforceable", "no partition key");
}

TEST_P(Drill, a_kind_has_no_handler) {
    sql("UPDATE jobs SET kind = CASE id WHEN 7 THEN 'send-mail' ELSE 'send_mail' END");
    Kinds kinds;
    kinds.add("send_mail", [](const std::string&) {});
    work_with(kinds);
    expect_stall(7, "unknown_kind", "[similar_kind=send_mail]");
}

TEST_P(Drill, a_moving_backlog_hides_a_kind_without_a_handler) {
    insert_range(session(), 51, 3'000);
    sql("UPDATE jobs SET kind = CASE id WHEN 7 THEN 'fax' ELSE 'mail' END");
    Kinds kinds;
    kinds.add("mail", [](const std::string&) { std::this_thread::sleep_for(100ms); });
    work_with(kinds);
    expect_reason(7, "unknown_kind");
    expect_finding("jobs_overdue", "[queue=q]");
}

TEST_P(DrillOnPostgres, a_dead_process_has_left_long_leases) {
    sql("UPDATE jobs SET locked_until = now() + '9 h'");
    work();
    expect_reason(1, "leased", "no heartbeat reports it");
    expect_finding("orphaned_lease");
}

TEST_P(DrillOnPostgres, a_job_has_killed_its_worker_many_times) {
    sql("DELETE FROM jobs WHERE id > 1; UPDATE jobs SET attempt = 12, locked_until = now()");
    hang_in_job_1();
    expect_finding("crash_loop", "[job=1]");
}

TEST_P(DrillOnPostgres, a_frozen_worker_holds_a_row_lock) {
    table = describe(ClaimStrategy::row_lock);
    other().run("SET application_name = 'rowq'; BEGIN; SELECT FROM jobs WHERE id = 1 FOR UPDATE");
    work();
    expect_stall(1, "running", "no heartbeat reports the job");
}

TEST_P(Drill, the_workers_filter_excludes_a_job) {
    work().sql({.where = "id <> 7"});
    expect_stall(7, "worker_filter", "id <> 7");
}

TEST_P(Drill, the_worker_has_an_outdated_description) {
    table = table.where("id <> 7");
    work();
    use_roles({});
    expect_stall(7, "worker_filter", "id <> 7");
}

TEST_P(DrillOnServers, the_cause_is_one_that_rowq_cannot_see) {
    work().sql({.claim = "SELECT id FROM {due_jobs} j WHERE false LIMIT {limit}"});
    expect_stall(1, "unknown");
    expect_reason(50, "unknown");
}

TEST_P(Drill, there_are_neither_workers_nor_control_tables) {
    sql("DROP TABLE rowq_workers");
    expect_reason(1, "ready", "Nothing was found");
    expect_finding("jobs_overdue", "cause unknown");
}

TEST_P(DrillOnServers, a_child_row_rejects_the_ack) {
    sql("DELETE FROM jobs WHERE id > 1");
    sql("CREATE TABLE receipts (job bigint, FOREIGN KEY (job) REFERENCES jobs (id))");
    sql("INSERT INTO receipts VALUES (1)");
    auto subscription = work().max_attempts(2).backoff(1h, 1h);
    if (lease()) subscription.lease(short_lease);
    expect(1, "settlement_rejected", "receipts");
    EXPECT_FALSE(workers->health().ready);
    EXPECT_EQ(admin().show(1)->problems.at(0).code, "settlement_rejected");
    EXPECT_EQ(admin().workers().at(0).problems.at(0).job, Id(1));
    ASSERT_TRUE(eventually([&] { return count("last_error LIKE '%receipts%'") == 1; }));

    admin().retry_now({.ids = {1}});
    expect_reason(1, "dead", "receipts");
    sql("DELETE FROM receipts");
    admin().redrive({.ids = {1}});
    EXPECT_TRUE(eventually([&] { return count() == 0 && workers->health().ready; }));
    EXPECT_EQ(warnings_of(admin(), {}), "");
}

TEST_P(DrillOnServers, delete_is_revoked) {
    create_user();
    work().backoff(1h, 1h);
    after_startup([&] { sql("REVOKE DELETE ON jobs FROM " + user); });
    expect(1, "settlement_rejected", "denied");
}

TEST_P(DrillOnServers, a_trigger_rejects_the_ack) {
    raise_on("DELETE");
    work().backoff(1h, 1h);
    expect(1, "settlement_rejected", "legal hold");
}

// The claim of a row lock writes nothing.
using DrillOnServersWithLeases = DrillOnServers;
ROWQ_CASES(DrillOnServersWithLeases, drill_cells({"postgres_lease", "mysql_lease"}));

TEST_P(DrillOnServersWithLeases, a_trigger_rejects_the_claim) {
    raise_on("UPDATE");
    work();
    expect(1, "claim_rejected", "legal hold");
}

TEST_P(DrillOnServers, update_is_revoked) {
    create_user();
    work();
    after_startup([&] { sql("REVOKE UPDATE ON jobs FROM " + user); });
    expect(1, "claims_failing", "denied");
}

TEST_P(DrillOnServers, a_limit_needs_a_privilege_that_the_worker_lacks) {
    create_user();
    sql("REVOKE INSERT ON rowq_limit_usage FROM " + user);
    work();
    const auto as_worker = [&] {
        return warnings_of(Admin(*workers, table), {.max_due_age = 24h});
    };
    EXPECT_EQ(as_worker(), "");
    admin().set_limit({.queue = "q", .concurrency = 5});
    await_text(as_worker, "missing_privileges", "rowq_limit_usage");
    expect(1, "claims_failing", "rowq_limit_usage");
}

TEST_P(DrillOnServers, the_worker_may_not_run_schedules) {
    create_user();
    sql("REVOKE INSERT ON jobs FROM " + user);
    admin().add_schedule({.name = "yearly", .every = 24h * 365, .queue = "q"});
    work();
    await_text(
        [&] { return warnings_of(Admin(*workers, table), {}); }, "missing_privileges",
        "for schedules");
}

TEST_P(Drill, a_migration_renames_a_column) {
    work();
    after_startup([&] {
        sql("ALTER TABLE jobs RENAME COLUMN headers TO meta");
        use_roles({.headers = false});
    });
    expect(1, "claims_failing", "headers");
}

TEST_P(DrillOnServers, a_migration_locks_the_table) {
    lock_table(other());
    expect(1, "table_locked", "");
}

TEST_P(DrillOnServers, someone_forgets_to_commit_an_update) {
    other().run("BEGIN; UPDATE jobs SET payload = '' WHERE id = 7");
    work();
    expect_stall(7, "row_locked");
}

TEST_P(DrillWithAdvisoryLocks, a_hung_job_holds_a_shared_key) {
    patience.max_due_age = 1s;
    sql("UPDATE jobs SET account = 'a' WHERE id <= 2");
    hang_in_job_1().workers(2);
    expect_stall(2, "key_held", "running job 1");
}

TEST_P(DrillOnServers, the_worker_loses_its_network) {
    RelayTo network(database());
    worker_url = network.url();
    work("mail");
    workers->start();
    ASSERT_TRUE(eventually([&] { return !admin().workers().empty(); }));
    network.hold_answers();
    network.cut();
    sql("UPDATE jobs SET queue = 'mail'");
    expect_reason(1, "workers_unresponsive");
    expect(1, "no_worker", "queue mail");
    network.hold_answers(false);
    workers.reset();
}

TEST_P(DrillOnPostgres, row_level_security_hides_a_job) {
    create_user();
    work();
    after_startup([&] {
        sql("ALTER TABLE jobs ENABLE ROW LEVEL SECURITY; CREATE POLICY tenant ON jobs USING (id <> 7)");
    });
    expect_stall(7, "row_security", "tenant (id <> 7)");
    const Admin as_worker(*workers, table);
    EXPECT_NE(as_worker.explain(7).reasons[0].message.find("row-level"), std::string::npos);
    EXPECT_TRUE(warnings_of(as_worker, {}).starts_with("row_security"));
    EXPECT_THROW(as_worker.erase({.ids = {7}}), Error);
    sql("CREATE POLICY workers ON jobs TO " + user + " USING (true)");
    ASSERT_TRUE(eventually([&] { return count() == 0; }));
    EXPECT_EQ(warnings_of(as_worker, {}), "");
}

TEST_P(DrillOnPostgres, the_workers_user_is_read_only) {
    create_user();
    sql("ALTER ROLE " + user + " SET default_transaction_read_only = on");
    Broker connected(worker_url, options());
    EXPECT_NE(Admin(connected, table).info().read_only_reason, "");
    expect_stall(1, "read_only", user);
    EXPECT_EQ(admin().show(1)->problems.at(0).code, "read_only");
}

TEST_P(DrillOnPostgres, a_remote_server_is_not_verified) {
    const RelayTo network(database());
    const auto url = network.url_with("db.example.com:" + network.port());
    Broker remote(url.substr(0, url.find('?')) + "?hostaddr=127.0.0.1", options());
    await_text(
        [&] { return warnings_of(Admin(remote, table), {}); }, "unverified_tls", "verify-full");
}

// The test has only one host, so it names the others in the history.
TEST_P(Drill, one_of_three_hosts_fails_every_job) {
    keep_history();
    insert_range(session(), 51, 90);
    work_with([](const std::string& payload) {
        if (std::stoi(payload) % 3 == 1) throw std::runtime_error("no route to SMTP");
    }).backoff(1h, 1h);
    await_records("1 = 1", 90);
    sql("UPDATE rowq_history SET worker = CASE WHEN outcome = 'failed' THEN 'c:1' WHEN job_id < '5' THEN 'a:1' ELSE 'b:1' END");
    expect_reason(2, "done", "succeeded");
    expect(1, "host_failing", "[host=c]");
}

TEST_P(DrillOnPostgres, one_process_fails_every_job_without_a_history) {
    insert_range(session(), 51, 1'000);
    fail_all().backoff(1h, 1h).sql({.where = "id <= 50"});
    const auto peer = start({{"sleep_us", "100000"}});
    expect_finding("host_failing", "SMTP is down");
}

TEST_P(LongDrill, a_job_kills_five_processes_while_others_finish) {
    keep_history();
    for (int i = 0; i < 5; ++i) {
        expire_leases();
        EXPECT_FALSE(launch({{"abort_on", "1"}})->ends_well());
    }
    sql("UPDATE jobs SET locked_until = NULL WHERE id > 1");
    hang_in_job_1().workers(2);
    await_records("outcome = 'succeeded'", 49);
    expire_leases();
    expect(1, "crash_loop", "[job=1] [crashed=5 times]");
}

TEST_P(LongDrill, a_long_job_is_not_blamed_for_the_crashes_of_another) {
    keep_history();
    sql("DELETE FROM jobs WHERE id > 2");
    const WorkerArguments arguments{
        {"workers", "2"}, {"until", gate_file()}, {"abort_on", "2"}, {"backoff_ms", "10"}};
    const auto crashes = [&](int job) {
        return admin().history({{.job = job, .outcomes = {RunOutcome::crashed}}}).runs.size();
    };
    while (crashes(1) < 3) {
        EXPECT_FALSE(launch(arguments)->ends_well());
        expire_leases();
    }
    EXPECT_EQ(warnings_of(admin(), {.max_due_age = 9h}).find("[job=1]"), std::string::npos);
    EXPECT_NE(admin().explain(1).reasons.front().code, "crash_loop");

    open_gate();
    while (crashes(2) < crashes(1) + 2) {
        EXPECT_FALSE(launch(arguments)->ends_well());
        expire_leases();
    }
    expect_finding("crash_loop", "[job=2]");
}

TEST_P(Drill, urgent_jobs_starve_a_priority_for_two_days) {
    insert_range(session(), 51, 1'000);
    sql("UPDATE jobs SET retry_after = " + instant_from_now(database(), -1));
    sql("UPDATE jobs SET priority = 9, retry_after = " + instant_from_now(database(), -49 * 3600) +
        " WHERE id <= 5");
    work_slowly();
    expect_reason(1, "starved", "2 days");
    expect_finding("jobs_overdue", "[priority=9]");
}

TEST_P(Drill, a_schedule_skips_every_run_behind_a_job_in_backoff) {
    sql("DELETE FROM jobs");
    admin().add_schedule({.name = "sync", .every = 1s, .queue = "q", .overlap = Overlap::skip});
    fail_all().backoff(1h, 1h);
    expect_finding("schedule_blocked", "SMTP is down");
}

TEST_P(DrillOnPostgres, an_import_leaves_the_sequence_behind) {
    sql("UPDATE jobs SET retry_after = now() + '1 h'; SELECT setval('jobs_id_seq', 50)");
    EXPECT_EQ(warnings_of(admin(), {}), "");
    sql("ALTER TABLE jobs ALTER id RESTART WITH 50");
    expect_finding("sequence_behind", "[next id=50] [largest id=50]");
    EXPECT_EQ(session().number("SELECT count(*) FROM jobs_id_seq WHERE is_called"), 0);
}

TEST_P(DrillOnServers, a_migration_breaks_pushes) {
    sql("DELETE FROM jobs; ALTER TABLE jobs ADD errors text, ADD tenant integer NOT NULL");
    sql(
        of("ALTER TABLE jobs ALTER id TYPE integer; SELECT setval('jobs_id_seq', 2147483647)", "",
           "ALTER TABLE jobs MODIFY id int AUTO_INCREMENT, AUTO_INCREMENT = 2147483647"));
    expect_finding("required_column", "tenant");
    expect_finding("ids_running_out", "2147483647");
    create_user();
    sql("REVOKE INSERT ON jobs FROM " + user);
    Broker application(worker_url, options());
    await_text(
        [&] { return warnings_of(Admin(application, table), {}); }, "missing_privileges",
        "cannot push");
}

TEST_P(DrillOnServers, the_history_is_dropped) {
    keep_history();
    work();
    after_startup([&] { sql("DROP TABLE rowq_history"); });
    expect_finding("history_missing", "migrate");
    expect_finding("history_unwritable");
}

TEST_P(DrillOnServers, a_statement_waits_for_something_other_than_a_lock) {
    sql("DELETE FROM jobs WHERE id > 1; UPDATE jobs SET retry_after = " +
        instant_from_now(database(), 3600));
    patience.max_lock_wait = 1s;
    const auto id = other().one(of("SELECT pg_backend_pid()", "", "SELECT CONNECTION_ID()"));
    auto update = std::async(std::launch::async, [&] {
        other().run("UPDATE jobs SET payload = " + of("pg_sleep(60)", "", "SLEEP(60)"));
    });
    expect_finding("statement_waiting", of("PgSleep", "", "User sleep"));
    sql(postgres() ? "SELECT pg_cancel_backend(" + id + ")" : "KILL QUERY " + id);
}

// The next ten incidents are from public reports, and were chosen without regard to the doctor's rules.

// storecode.pro/logs/incident-report-queue-backlog-from-just-in-time-jobs
TEST_P(LongDrill, a_flood_of_one_kind_delays_the_others) {
    insert_range(session(), 51, 3'000);
    sql("UPDATE jobs SET retry_after = now() - interval '45 min', kind = CASE WHEN id > 2990 THEN 'mail' ELSE 'export' END");
    work_slowly();
    expect_reason(3'000, "workers_busy");
    expect_finding("jobs_overdue", "[due for=45 min]");
}

// status.aviator.co/incidents/gzz8k1n16vs7
TEST_P(LongDrill, the_database_is_full) {
    run_before("INSERT OR UPDATE", "RAISE disk_full USING MESSAGE = 'No space left on device'");
    work();
    expect(1, "claims_failing", "No space");
}

// status.rollbar.com/incidents/wcsfzbcww0vx
TEST_P(LongDrill, a_loaded_database_slows_every_statement) {
    keep_history();
    insert_range(session(), 51, 1'000);
    sql("UPDATE jobs SET retry_after = now() - interval '141 s'");
    run_before("UPDATE OR DELETE", "PERFORM pg_sleep(0.1)");
    work().max_in_flight(2);
    await_records("1 = 1", 20);
    expect_reason(1'000, "jobs_ahead");
    patience.max_due_age = 10s;
    expect_finding("jobs_overdue");
}

// github.com/etalab/transport-site/issues/4406
TEST_P(LongDrill, hung_handlers_keep_their_workers_after_their_jobs_were_reset) {
    work_with([this](const std::string&) { gate.wait(); }).workers(2).lease(short_lease);
    start_workers();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started, 2));
    sql("UPDATE jobs SET locked_until = NULL");
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::lost, 2));
    expect_stall(3, "workers_busy");
}

// gitlab.com/gitlab-com/gl-infra/production/-/issues/21046
TEST_P(LongDrill, a_dropped_index_makes_one_kind_slow) {
    keep_history();
    sql("UPDATE jobs SET kind = 'verify'");
    work_with([](const std::string& payload) {
        if (std::stoi(payload) > 35) std::this_thread::sleep_for(1s);
    }).workers(15);
    expect_only_info("jobs_slower", "[kind=verify]");
}

// buttondown.com/blog/incident-0010
TEST_P(LongDrill, huge_payloads_kill_every_worker) {
    keep_history();
    sql("UPDATE jobs SET payload = repeat('x', 5000000) WHERE id <= 3");
    for (int i = 0; i < 4; ++i) {
        EXPECT_FALSE(launch({{"abort_on", "1,2,3"}})->ends_well());
        expire_leases();
    }
    expect_finding("crash_loop", "[job=1]");
    expect_reason(1, "crash_loop");
}

// Activepieces, post-mortem of 2026-03-19
TEST_P(LongDrill, a_job_delays_itself_and_starts_again_for_ever) {
    keep_history();
    work_with([](const std::string& payload) { return payload == "1" ? snooze(20s) : ack(); });
    for (int round = 1; round <= 100; ++round) {
        sql("UPDATE rowq_history SET ended_us = ended_us - 20000000");
        sql("UPDATE jobs SET retry_after = now() WHERE id = 1");
        await_records("outcome = 'snoozed'", round);
    }
    expect(1, "snooze_loop", "[job=1]");
}

// status.launchnotes.com/incidents/01J364YWJ9TXQVSV95FG1MSDE0/write-up
TEST_P(LongDrill, a_scheduled_report_fails_half_way_and_is_sent_again) {
    admin().add_schedule({.name = "roundup", .every = 24h * 7, .queue = "q", .payload = "report"});
    static_cast<void>(admin().run_schedule("roundup"));
    work_with([](const std::string& payload, const Delivery& job) {
        return payload != "report" ? ack() : retry_after(job.attempt() < 5 ? 0h : 1h);
    });
    expect_finding("scheduled_job_failing", "[attempt=6]");
    expect_reason(1'000'000, "backing_off");
}

// gitlab.com/gitlab-com/gl-infra/production/-/work_items/21190
TEST_P(LongDrill, handlers_queue_up_for_a_row_of_the_application) {
    sql("CREATE TABLE environments AS SELECT 0 AS deployments");
    work_with([this](const std::string&, Tx& tx) {
        tx.run("UPDATE environments SET deployments = deployments + 1");
        gate.wait();
    }).workers(3);
    expect_reason(50, "statement_waiting", "UPDATE environments");
    expect_finding("lock_wait", "UPDATE environments");
}

// gitlab.com/gitlab-com/gl-infra/production/-/work_items/22103
TEST_P(LongDrill, a_kind_is_put_off_during_an_incident_and_forgotten) {
    keep_history();
    sql("UPDATE jobs SET kind = CASE WHEN id <= 25 THEN 'audit' ELSE 'mail' END");
    work_with([](const std::string&, const Delivery& job) {
        return job.kind() == "audit" ? snooze(5min) : ack();
    });
    for (int round = 1; round <= 24; ++round) { // each stands for five minutes
        sql("UPDATE rowq_history SET ended_us = ended_us - 300000000; UPDATE jobs SET retry_after = now()");
        await_records("outcome = 'snoozed'", 25 * round);
    }
    expect(1, "snooze_loop", "[kind=audit]");
}

// A base class, so that the server outlives the fixture's database.
struct DrillsServer {
    std::optional<PrivateServer> own_server;
};
class DrillOnOwnServer : protected DrillsServer, public Drill {
protected:
    void SetUp() override {
        ROWQ_SKIP_IF(missing(GetParam().server));
        own_server.emplace(GetParam().server);
        Drill::SetUp();
    }
    void set_read_only(const std::string& value) {
        sql(of("ALTER SYSTEM SET default_transaction_read_only = ", "",
               "SET GLOBAL super_read_only = ") +
            value);
        if (postgres()) sql("SELECT pg_reload_conf()");
    }
};
ROWQ_CASES(DrillOnOwnServer, drill_cells({"postgres_lease", "mysql_lease"}));

TEST_P(DrillOnOwnServer, the_database_becomes_read_only) {
    hang_in_job_1();
    expect_reason(2, "workers_busy");
    set_read_only("on");
    expect_stall(2, "read_only");
    set_read_only("off");
}

using DrillOnOwnPostgres = DrillOnOwnServer;
ROWQ_CASES(DrillOnOwnPostgres, drill_cells({"postgres_lease"}));

TEST_P(DrillOnOwnPostgres, commits_wait_for_a_missing_standby) {
    const auto require_standby = [&](const std::string& name) {
        sql("ALTER SYSTEM SET synchronous_standby_names = '" + name + "'");
        sql("SELECT pg_reload_conf()");
    };
    sql("SET synchronous_commit = local; ALTER DATABASE " + database_name() +
        " SET synchronous_commit = on");
    hang_in_job_1();
    expect_reason(2, "workers_busy");
    require_standby("gone");
    ASSERT_TRUE(
        eventually([&] { return session().one("SHOW synchronous_standby_names") == "gone"; }));
    insert_range(session(), 51, 5'000);
    gate.open();
    expect(50, "statement_waiting", "SyncRep");
    require_standby("");
}

using DrillOfSuspects = Drill;
ROWQ_CASES(DrillOfSuspects, drill_cells({"postgres_lease", "mysql_lease"}));

TEST_P(DrillOfSuspects, a_suspect_hangs_and_keeps_the_others_waiting) {
    sql("UPDATE jobs SET attempt = 2, locked_until = retry_after");
    work_with([this](const std::string&) { gate.wait(); }).workers(2).max_attempts(3);
    expect_reason(2, "suspect_running");
}

TEST_P(DrillOfSuspects, a_job_waits_after_its_third_crash) {
    sql("UPDATE jobs SET attempt = 6, locked_until = retry_after WHERE id = 1");
    work_with([](const std::string&) {});
    expect_reason(1, "backing_off");
}

TEST_P(Drill, waiting_for_a_full_batch_is_no_stall) {
    work_with([](std::span<const std::string>) {}).batch(100).batch_wait(1h);
    expect_reason(1, "batch_wait");
    EXPECT_EQ(warnings_of(admin(), {}), "");
}

// The backlog is old, some attempts fail, a limit is reached, and job 1 is less urgent.
TEST_P(DrillOnPostgres, a_batch_that_is_being_drained_gets_ten_minutes) {
    insert_range(session(), 51, 5'000);
    sql("UPDATE jobs SET retry_after = now() - interval '5 min'");
    work_slowly();
    expect_only_info("jobs_overdue", "which its workers are draining");
    patience.max_due_age = 20s;
    expect_finding("jobs_overdue");
}

TEST_P(DrillOnPostgres, a_batch_in_one_fifo_group_gets_them_too) {
    insert_range(session(), 51, 500);
    sql("UPDATE jobs SET account = 'a', retry_after = now() - interval '5 min'");
    use_one_key();
    work_slowly().order(Ordering::key).workers(2);
    expect_only_info("jobs_overdue", "which its workers are draining");
}

TEST_P(DrillOnPostgres, the_retries_of_one_job_yield_no_warning) {
    sql("DELETE FROM jobs WHERE id > 1");
    work_with([](const std::string&, const Delivery& job) {
        return job.attempt() < 5 ? retry() : retry_after(1h);
    });
    workers->start();
    ASSERT_TRUE(eventually([&] {
        const auto live = admin().workers();
        return !live.empty() && live[0].subscriptions.at(0).outcomes.failures == 5;
    }));
    EXPECT_EQ(warnings_of(admin(), {}), "");
}

TEST_P(DrillOnPostgres, the_program_of_a_schedule_has_died_while_another_works) {
    sql("DELETE FROM jobs");
    Broker program(worker_url, options());
    program.schedule(table, {.name = "report", .every = 24h, .queue = "q"});
    program.start();
    program.stop();
    sql("UPDATE rowq_schedules SET next_ms = next_ms - 2 * 86400000");
    work();
    expect_finding("schedule_retired", "rowq schedule delete");
}

TEST_P(Drill, a_busy_and_healthy_queue_yields_no_warning) {
    insert_range(session(), 51, 5'000);
    keep_history();
    sql("UPDATE jobs SET priority = 1 WHERE id = 1");
    // A busy machine may not reach a higher rate, and the warning about the backlog is then right.
    admin().set_limit({.queue = "q", .rate = Rate{3, 1s}});
    work_with([](const std::string& payload) {
        if (payload.ends_with('7')) throw std::runtime_error("bad address");
    })
        .workers(4)
        .backoff(1h, 1h);
    workers->start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack));
    for (int i = 0; i < 5; ++i) EXPECT_EQ(warnings_of(admin(), {}), "");
}

TEST_P(LongDrill, retries_a_deployment_and_a_killed_worker_yield_no_warning) {
    keep_history();
    insert_range(session(), 51, 20'000);
    sql("UPDATE jobs SET retry_after = now()");
    const WorkerArguments busy{
        {"workers", "30"}, {"until", gate_file()}, {"heed_stop", "1"}, {"grace_ms", "0"}};
    const auto killed = start(busy), replaced = start(busy);
    ASSERT_TRUE(eventually([&] {
        return std::ranges::count_if(admin().workers(), [](const auto& one) {
                   return one.subscriptions.at(0).running.size() == 30;
               }) == 2;
    }));
    kill(*killed);
    replaced->signal(SIGTERM);
    EXPECT_TRUE(replaced->ends_well());
    expire_leases();
    work_with([](const std::string& payload, const Delivery& job) {
        std::this_thread::sleep_for(20ms);
        if (payload.ends_with("13") || (payload.ends_with('7') && job.attempt() < 3))
            throw std::runtime_error("bad address");
    })
        .workers(4)
        .backoff(10ms, 1s);
    await_records("outcome = 'crashed'", 30);
    for (int i = 1; i <= 5; ++i) {
        await_records("outcome = 'succeeded'", 200 * i);
        EXPECT_EQ(warnings_of(admin(), {.max_due_age = 1h}), "");
    }
}

}} // namespace rowq::test

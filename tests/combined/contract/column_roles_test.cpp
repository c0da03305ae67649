// The roles that describe existing tables: status, filters, order, lease starts and epoch times.
#include "core/storage/db/database.hpp"
#include "core/storage/sql/schema/recommended_indexes.hpp"
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <rowq/admin.hpp>

#include <unistd.h>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class ColumnRoles : public QueueTest {
protected:
    using Texts = std::vector<std::string>;
    static constexpr StatusValues statuses{
        .pending = "pending", .running = "processing", .done = "done", .dead = "failed"};

    void create_tasks(const std::string& columns) {
        session().run(
            "CREATE TABLE tasks (id " + of("bigserial", "INTEGER", "bigint AUTO_INCREMENT") +
            " PRIMARY KEY, payload text, started_at " + of("timestamp(0)", "datetime", "datetime") +
            ", " + columns + ")");
    }
    [[nodiscard]] static Table<void> plain_tasks() {
        return table("tasks").id("id", generated).payload("payload");
    }
    [[nodiscard]] Table<void> tasks() const {
        if (lease()) return plain_tasks().locked_at("started_at");
        return advisory() ? plain_tasks().lock_key("task-{id}") : plain_tasks();
    }
    [[nodiscard]] Texts values(const std::string& expression) {
        return session().column("SELECT " + expression + " FROM tasks ORDER BY id");
    }

    // Runs the queue until it is empty, and returns the payloads in the order in which they ran.
    Texts drain(const Table<void>& description, std::string_view queue = "") {
        Texts ran;
        Broker worker = broker();
        worker
            .subscribe(
                description, queue, [&](const std::string& payload) { ran.push_back(payload); })
            .poll_interval(often)
            .drain();
        worker.run();
        EXPECT_EQ(recorder->troubles(), "");
        return ran;
    }

    void expect_refused(const Table<void>& description, const Texts& words) {
        Broker worker = broker();
        worker.subscribe(description, [](const std::string&) {});
        const auto error = start_error(worker);
        ASSERT_TRUE(error) << words.front();
        for (const auto& word : words)
            EXPECT_NE(error->text().find(word), std::string::npos) << error->text();
    }

    [[nodiscard]] static long long epoch_now() { return Clock().now().time_since_epoch() / 1s; }
};
ROWQ_CASES(ColumnRoles, each_dialect_and_strategy());

// Has enough jobs for claims to resume from their cursor, and for lists to have several pages.
class ReversedPriority : public ColumnRoles {
protected:
    void expect_order(Table<void> description, const std::string& constraint, bool indexed) {
        create_tasks(
            "queue varchar(9) NOT NULL DEFAULT 'q', status varchar(9), due int NOT NULL, priority int" +
            constraint);
        description = description.priority("priority", largest_first)
                          .due_at(epoch_seconds("due"))
                          .status("status", {.pending = {"new", "retry"}, .done = "done"});
        const detail::TableSpec spec(detail::Access::description(description));
        const auto& dialect =
            detail::sql::dialect_for(detail::db::open_database(database().url(), {})->kind());
        for (const auto& ddl : detail::sql::required_indexes_ddl(dialect, spec)) {
            if (indexed) session().run(ddl);
        }
        std::string rows = "('parked', 'held', 1600000000, 9), ('late', 'new', 2140000000, 9)";
        Texts expected(90);
        for (std::size_t i = 0; i < expected.size(); ++i) {
            expected[(2 - i % 3) * 30 + i / 3] = std::to_string(i);
            rows += ", ('" + std::to_string(i) + (i % 2 == 0 ? "', 'new'" : "', 'retry'") +
                    ", 1600000000, " + std::to_string(i % 3) + " - 1)";
        }
        session().run("INSERT INTO tasks (payload, status, due, priority) VALUES " + rows);

        Texts ran;
        Broker worker = broker();
        const Admin admin(worker, description);
        EXPECT_EQ(admin.stats().queues.at(0).due.value, 90);
        std::multiset<Id> listed;
        JobQuery query{.filter = {.state = JobState::due}, .limit = 7};
        do {
            const auto page = admin.list(query);
            for (const auto& job : page.jobs) listed.insert(job.id.value());
            query.cursor = page.next_cursor;
        } while (!query.cursor.empty() && listed.size() <= expected.size());
        EXPECT_EQ(listed.size(), expected.size());
        EXPECT_EQ(std::set(listed.begin(), listed.end()).size(), expected.size());

        worker
            .subscribe(
                description, "q", [&](const std::string& payload) { ran.push_back(payload); })
            .max_in_flight(lease() ? 4 : 1)
            .poll_interval(often);
        worker.start();
        EXPECT_TRUE(eventually_settled(Outcome::Type::ack, 90)) << recorder->troubles();
        worker.stop();
        EXPECT_EQ(ran, expected);
    }
};
ROWQ_CASES(ReversedPriority, each_dialect_and_strategy());

TEST_P(ReversedPriority, with_the_recommended_indexes) {
    expect_order(tasks().queue("queue"), " NOT NULL", true);
}
TEST_P(ReversedPriority, without_an_index) {
    expect_order(tasks().queue("queue"), " NOT NULL", false);
}
TEST_P(ReversedPriority, in_a_nullable_column) { expect_order(tasks().queue("queue"), "", true); }
using ReversedFifoPriority = ReversedPriority;
ROWQ_CASES(ReversedFifoPriority, cases_where([](const Case& c) {
               return c.strategy != ClaimStrategy::advisory;
           }));

TEST_P(ReversedFifoPriority, in_a_relaxed_group) {
    expect_order(tasks().queue("queue").order(Ordering::queue_relaxed), " NOT NULL", true);
}

TEST_P(ColumnRoles, done_and_dead_jobs_record_their_start_and_end) {
    create_tasks("status varchar(10), began bigint, ended bigint, error text");
    session().run(
        "INSERT INTO tasks (payload, status) VALUES ('good', 'pending'), ('bad', 'pending')");
    const auto description = tasks()
                                 .status("status", statuses)
                                 .started_at(epoch_milliseconds("began"))
                                 .finished_at(epoch_milliseconds("ended"))
                                 .last_error("error", 3);
    Broker worker = broker();
    worker
        .subscribe(
            description,
            [](const std::string& payload) {
                if (payload == "bad") throw std::runtime_error("too long");
            })
        .max_attempts(1)
        .drain();
    worker.run();
    EXPECT_EQ(
        values("CASE WHEN ended - began BETWEEN 0 AND 600000 THEN status END"),
        (Texts{"done", "failed"}));
    EXPECT_EQ(values("error"), (Texts{"NULL", "too"}));

    Broker inspector = broker();
    const Admin admin(inspector, description);
    EXPECT_EQ(admin.purge(1h, {.state = JobState::dead}), 0);
    session().run("UPDATE tasks SET ended = 1600000000000");
    EXPECT_EQ(admin.purge(1h, {.state = JobState::dead}), 1);
}

TEST_P(ColumnRoles, only_pending_jobs_that_pass_the_filter_run_and_all_rows_are_kept) {
    if (postgres())
        session().run(
            "CREATE TYPE state AS ENUM ('pending', 'processing', 'done', 'failed', 'held')");
    create_tasks(
        "worker_id varchar(3), status " +
        of("state", "text", "enum('pending', 'processing', 'done', 'failed', 'held')"));
    session().run(
        "INSERT INTO tasks (payload, status) VALUES ('a', 'done'), ('b', 'failed'), ('c', 'held'), ('d', 'processing'), ('e', 'pending'), ('f', 'pending')");
    const auto described = tasks()
                               .status("status", {.pending = "pending", .done = "done"})
                               .locked_by("worker_id")
                               .where("payload <> 'e' -- no");
    Broker publishing = broker();
    Publisher<std::string>(publishing, described).push("g");
    EXPECT_EQ(drain(described), (Texts{"f", "g"}));
    EXPECT_EQ(
        values("status"),
        (Texts{"done", "failed", "held", "processing", "pending", "done", "done"}));
    EXPECT_EQ(session().number("SELECT count(worker_id) FROM tasks"), 2);
}

TEST_P(ColumnRoles, order_by_decides_among_the_due_jobs_of_a_queue_that_includes_nulls) {
    create_tasks("seq int NOT NULL, run_at bigint, failed_at int, queue varchar(9)");
    Texts expected;
    std::string rows = "('dead', 0, 1, 1, 'q'), ('other', 0, 1, NULL, 'x')";
    for (int i = 1; i <= 30; ++i) {
        const std::string number = std::to_string(i);
        expected.insert(expected.begin(), number);
        rows.append(", ('").append(number).append("', -").append(number).append(
            i % 2 == 0 ? ", 5, NULL, 'q')" : ", NULL, NULL, NULL)");
    }
    session().run("INSERT INTO tasks (payload, seq, run_at, failed_at, queue) VALUES " + rows);
    EXPECT_EQ(
        drain(
            tasks()
                .queue("queue")
                .null_queue("q")
                .order_by("seq")
                .due_at(epoch_milliseconds("run_at"))
                .failed_at(epoch_seconds("failed_at")),
            "q"),
        expected);
    EXPECT_EQ(values("payload"), (Texts{"dead", "other"}));
}

TEST_P(ColumnRoles, attempts_from_zero_allow_exactly_max_attempts_runs) {
    create_tasks("queue varchar(9), attempts " + of("smallint", "int", "tinyint unsigned"));
    const auto described = tasks().queue("queue").attempt("attempts", from_zero);
    std::vector<int> attempts;
    Broker worker = broker();
    Publisher<std::string>(worker, described, "q").push("a");
    EXPECT_EQ(values("attempts"), Texts{"0"});
    const auto handler = [&](const std::string&, const Delivery& delivery) {
        attempts.push_back(delivery.attempt());
        return retry();
    };
    worker.subscribe(described, "q", handler)
        .max_attempts(3)
        .dead_letter("failed")
        .poll_interval(often)
        .drain();
    worker.run();
    EXPECT_EQ(attempts, (std::vector{1, 2, 3}));
    EXPECT_EQ(values("attempts"), Texts{"3"});
}

using LeaseRoles = ColumnRoles;
ROWQ_CASES(LeaseRoles, cases_of(ClaimStrategy::lease));

TEST_P(LeaseRoles, renewals_leave_started_at_alone_and_an_ack_can_keep_locked_at) {
    create_tasks("began bigint, reserved bigint, ended bigint");
    session().run("INSERT INTO tasks (payload) VALUES ('a')");
    Texts began;
    Broker worker = broker();
    const auto handler = [&](const std::string&) {
        began = values("began");
        const auto first = values("reserved");
        EXPECT_TRUE(eventually([&] { return values("reserved") != first; }));
    };
    worker
        .subscribe(
            plain_tasks()
                .locked_at(epoch_milliseconds("reserved"), 1s, keep_after_ack)
                .started_at(epoch_milliseconds("began"))
                .processed_at(epoch_milliseconds("ended")),
            handler)
        .drain();
    worker.run();
    EXPECT_EQ(values("began"), began);
    EXPECT_EQ(
        session().number("SELECT count(*) FROM tasks WHERE reserved > began AND ended > began"), 1);
}

TEST_P(LeaseRoles, running_job_is_recovered_only_after_its_lease_has_expired) {
    create_tasks("status int, reserved_at int");
    Broker worker = broker();
    worker
        .subscribe(
            plain_tasks().status("status", {0, 1, 2}).locked_at(epoch_seconds("reserved_at"), 1h),
            [](const std::string&) {})
        .poll_interval(often);
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::idle));
    session().run(
        "INSERT INTO tasks (payload, status, reserved_at) VALUES ('', 1, " +
        std::to_string(epoch_now() - 3'000) + "), ('', 1, " + std::to_string(epoch_now() - 3'601) +
        ")");
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    EXPECT_EQ(values("status"), (Texts{"1", "2"}));
}

TEST_P(LeaseRoles, retry_does_not_revive_a_job_that_was_cancelled_while_running) {
    create_tasks("status varchar(10), worker_id int");
    session().run("INSERT INTO tasks (payload, status) VALUES ('a', 'pending')");
    Broker worker = broker();
    const auto handler = [&](const std::string&) {
        EXPECT_EQ(values("status"), Texts{"processing"});
        EXPECT_EQ(values("worker_id"), Texts{std::to_string(getpid())});
        session().run("UPDATE tasks SET status = 'cancelled'");
        return recorder->count(BrokerEvent::Type::started) == 1 ? retry() : ack();
    };
    worker.subscribe(tasks().status("status", statuses).locked_by("worker_id"), handler)
        .poll_interval(often)
        .drain();
    worker.run();
    EXPECT_EQ(values("status"), Texts{"cancelled"});
}

TEST_P(LeaseRoles, whole_second_lease_is_renewed_and_fences_a_stale_worker) {
    create_tasks("reserved_at int");
    session().run("INSERT INTO tasks (payload) VALUES ('a')");
    Gate finish;
    Broker worker = broker();
    worker.subscribe(
        plain_tasks().locked_at(epoch_seconds("reserved_at"), 1s),
        [&](const std::string&) { finish.wait(); });
    const auto before = epoch_now();
    worker.start();
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::renewed)) << recorder->troubles();
    const auto stored = session().number("SELECT reserved_at FROM tasks");
    EXPECT_GT(stored, before);
    EXPECT_LE(stored, epoch_now() + 1);
    session().run("UPDATE tasks SET reserved_at = reserved_at + 600");
    finish.open();
    EXPECT_TRUE(eventually([&] { return !recorder->errors(ErrorCode::lease_lost).empty(); }));
    EXPECT_EQ(values("payload"), Texts{"a"});
}

TEST_P(LeaseRoles, delays_in_whole_seconds_are_never_short) {
    create_tasks("available_at int, created_at bigint");
    const auto described =
        tasks().due_at(epoch_seconds("available_at")).created_at(epoch_milliseconds("created_at"));
    Broker worker = broker();
    Publisher<std::string> publisher(worker, described);
    publisher.push("now");
    publisher.push("later", {.delay = 1h});
    EXPECT_EQ(values("CASE WHEN available_at <= created_at / 1000 THEN 'due' END").front(), "due");
    worker.subscribe(described, [](const std::string&) { return retry_after(1h); });
    worker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::retry_after)) << recorder->troubles();
    EXPECT_EQ(
        session().number(
            "SELECT count(*) FROM tasks WHERE available_at - created_at / 1000.0 BETWEEN 3600 AND 3700"),
        2);
}

TEST_P(LeaseRoles, wrong_descriptions_name_the_column_and_the_fix) {
    create_tasks(
        "state int, label varchar(4), attempts int DEFAULT 0, run_at int, owner varchar(9) NOT NULL");
    expect_refused(tasks().status("state", statuses), {"\"state\"", "use an integer"});
    expect_refused(tasks().status("label", statuses), {"\"label\"", "shorter"});
    expect_refused(tasks().attempt("attempts"), {"\"attempts\"", "from = 0"});
    expect_refused(tasks().due_at("run_at"), {"\"run_at\"", "epoch_seconds"});
    expect_refused(
        plain_tasks().locked_at(epoch_seconds("started_at")),
        {"\"started_at\"", "remove the epoch"});
    expect_refused(tasks().locked_by("owner"), {"\"owner\"", "may be NULL"});
    expect_refused(tasks().order_by("nope"), {"\"nope\"", "order_by"});
}

TEST_P(LeaseRoles, descriptions_are_compared_with_constraints_and_rows) {
    create_tasks(
        "run_at bigint, state varchar(10), CONSTRAINT a CHECK (state IN ('pending') OR run_at > 0), "
        "CONSTRAINT b CHECK (state IN ('pending', 'sent'))");
    session().run("INSERT INTO tasks (payload, state, run_at) VALUES ('a', 'pending', 1700000000)");
    expect_refused(
        tasks().status("state", {.pending = "pending", .done = "done"}), {"\"state\"", "\"sent\""});
    expect_refused(tasks().due_at(epoch_milliseconds("run_at")), {"\"run_at\"", "epoch_seconds"});
    EXPECT_EQ(drain(tasks().status("state", {.pending = "pending", .done = "sent"})), Texts{"a"});
}

TEST_P(LeaseRoles, order_over_random_ids_causes_a_warning) {
    create_tasks("uid char(36) NOT NULL UNIQUE, account int NOT NULL");
    const auto described =
        table("tasks").id("uid").payload("payload").partition_key("account").order(Ordering::key);
    drain(described.order_by("id"));
    EXPECT_FALSE(recorder->has_said(BrokerEvent::Type::warning, "random order"));
    drain(described);
    EXPECT_TRUE(recorder->has_said(BrokerEvent::Type::warning, "random order"));
}

using WholeSecondTokens = ColumnRoles;
ROWQ_CASES(WholeSecondTokens, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(WholeSecondTokens, unconfirmed_retry_does_not_end_a_lease_from_the_same_second) {
    create_tasks("reserved_at int");
    session().run("INSERT INTO tasks (payload) VALUES ('a')");
    RelayTo relay(database());
    Gate finish;
    Broker worker(relay.url(), options());
    // The first retries prepare the statement, so that the last one needs no reply to be executed.
    const auto handler = [&](const std::string&) {
        if (recorder->count(BrokerEvent::Type::started) == 5) finish.wait();
        return retry();
    };
    worker.subscribe(plain_tasks().locked_at(epoch_seconds("reserved_at"), 1h), handler)
        .max_in_flight(1)
        .sync_settle();
    worker.start();
    ASSERT_TRUE(eventually_reported(BrokerEvent::Type::started, 5));
    const auto token = values("reserved_at");
    // Replies are held only once the retry has reached the server. Before that, a poll could get
    // stuck on the connection that the retry needs.
    session().run(
        "SELECT pg_advisory_lock(1); CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS"
        " $$BEGIN WHILE NOT pg_try_advisory_xact_lock(1) LOOP PERFORM pg_sleep(0.01); END LOOP;"
        " RETURN NEW; END$$;"
        " CREATE TRIGGER pause BEFORE UPDATE ON tasks FOR EACH ROW EXECUTE FUNCTION pause()");
    finish.open();
    ASSERT_TRUE(eventually([&] {
        return session().number("SELECT count(*) FROM pg_stat_activity"
                                " WHERE datname = current_database() AND wait_event = 'PgSleep'") >
               0;
    }));
    relay.hold_answers();
    session().run("SELECT pg_advisory_unlock(1)");
    ASSERT_TRUE(eventually([&] { return values("reserved_at") == Texts{"NULL"}; }));
    session().run("UPDATE tasks SET reserved_at = " + token.front()); // another worker's claim
    relay.cut();
    relay.hold_answers(false);
    EXPECT_TRUE(eventually_reported(BrokerEvent::Type::error));
    EXPECT_EQ(recorder->settled(Outcome::Type::retry), 4U);
    EXPECT_EQ(values("reserved_at"), token);
}

}} // namespace rowq::test

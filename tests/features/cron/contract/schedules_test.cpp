// Stored schedules: declaring, running, policies and failures.
#include "features/cron/schedule_changes.hpp"
#include "support/matrix.hpp"
#include "support/relay_to.hpp"

#include <rowq/admin.hpp>
#include <rowq/control.hpp>

#include <atomic>
#include <future>
#include <mutex>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

// An interval so long that runs become due only when a test moves them into the past.
constexpr std::chrono::milliseconds long_interval = std::chrono::days(366);

class Schedules : public QueueTest {
protected:
    void SetUp() override {
        QueueTest::SetUp();
        if (IsSkipped() || HasFatalFailure()) return;
        client.emplace(database().url(), options());
        migrate(*client, {.table = "jobs"});
        effects = detail::workflow::push_effects_of(detail::Access::core(*client));
    }
    void TearDown() override { client.reset(); }

    [[nodiscard]] Admin admin() { return {*client, jobs()}; }
    [[nodiscard]] ScheduleInfo stored(const std::string& name = "s") {
        return admin().show_schedule(name).value();
    }
    [[nodiscard]] static Schedule rare(const std::string& name = "s") {
        return {.name = name, .every = long_interval, .queue = "q", .payload = name};
    }
    void make_due(int runs = 1) {
        session().run(
            "UPDATE rowq_schedules SET revision = revision + 1, next_ms = next_ms - " +
            std::to_string((runs * long_interval).count()));
    }

    detail::workflow::PushEffectsByTable effects; // for run_once()

    // Does what a broker does for a due schedule. Returns false if that changed nothing.
    bool run_once(const AnyTable& table, const Clock& clock = Clock()) {
        const auto connection = detail::database_of(*client).lock();
        detail::cron::ScheduleStore store(*connection, table.name(), {});
        store.require();
        const detail::cron::ScheduledJobs inserter(
            *connection, detail::TableSpec(detail::Access::description(table)), effects, {});
        const auto jobs_of = [&](const Schedule&) -> const auto& { return inserter; };
        return detail::cron::run_if_due(store, jobs_of, "s", clock).by_this_call;
    }

    // A running broker that enqueues the jobs but consumes none of them.
    [[nodiscard]] Broker scheduling_broker(const Roles& roles = {}) {
        auto started = broker();
        started.subscribe(jobs(roles), "other", [](const std::string&) {});
        started.start();
        return started;
    }

    [[nodiscard]] Broker declaring_broker(const std::vector<Schedule>& schedules) {
        auto started = broker();
        for (const auto& schedule : schedules) started.schedule(jobs(), schedule);
        started.start();
        return started;
    }

    std::optional<Broker> client;
};
ROWQ_CASES(Schedules, cases_of(ClaimStrategy::lease));

using SchedulesWithEachStrategy = Schedules;
ROWQ_CASES(SchedulesWithEachStrategy, each_strategy());

using SchedulesOnServers = Schedules;
ROWQ_CASES(SchedulesOnServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(Schedules, deliver_one_job_for_each_run_with_its_time) {
    std::mutex mutex;
    std::vector<ScheduledRun> runs;
    const auto handle = [&](const std::string& payload, const Delivery& delivery) {
        const auto run = ScheduledRun::from_headers(delivery.headers()).value();
        EXPECT_EQ(payload + run.schedule, "tick");
        EXPECT_LE(run.time, Clock().now());
        const std::lock_guard lock(mutex);
        runs.push_back(run);
    };
    std::vector<Broker> brokers;
    for (int i = 0; i < 2; ++i) {
        auto& one = brokers.emplace_back(broker());
        one.schedule(
            jobs(), {.name = "tick", .every = 1s, .queue = "q", .missed = MissedRuns::all});
        if (i == 0) one.subscribe(jobs(), "q", handle); // the other only schedules
        one.start();
    }
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack, 3)) << recorder->troubles();
    brokers.clear();
    for (std::size_t i = 1; i < runs.size(); ++i) EXPECT_EQ(runs[i].time - runs[i - 1].time, 1s);
}

TEST_P(Schedules, keep_their_state_when_declared_again) {
    auto schedule = rare();
    schedule.payload = std::string("\xff\0binary", 8);
    schedule.priority = -3;
    schedule.headers = {{"k", "é\"\\"}};
    EXPECT_EQ(admin().add_schedule(schedule), ScheduleChange::added);
    EXPECT_EQ(stored().schedule, schedule);
    make_due();
    const auto overdue = stored().next_run;
    EXPECT_GT(admin().schedule_stats().overdue, 0ms);
    EXPECT_EQ(admin().add_schedule(schedule), ScheduleChange::unchanged);
    schedule.payload = "new";
    EXPECT_EQ(admin().add_schedule(schedule), ScheduleChange::updated);
    EXPECT_EQ(stored().next_run, overdue);
    schedule.every = long_interval - 1s;
    admin().add_schedule(schedule);
    EXPECT_TRUE(run_once(jobs())) << "the run that was due is kept";
    EXPECT_GT(stored().next_run, Clock().now());
    session().run("DELETE FROM jobs");

    EXPECT_TRUE(admin().pause_schedule("s"));
    EXPECT_FALSE(admin().pause_schedule("s"));
    admin().add_schedule(rare());
    EXPECT_EQ(admin().schedule_stats().paused, 1);
    EXPECT_FALSE(run_once(jobs()));
    const auto id = admin().run_schedule("s").value();
    EXPECT_EQ(to_string(id), session().one("SELECT id FROM jobs"));
    EXPECT_TRUE(stored().paused());
    EXPECT_TRUE(admin().resume_schedule("s"));
    EXPECT_FALSE(run_once(jobs()));

    admin().add_schedule(rare("t"));
    EXPECT_TRUE(admin().schedules("", 1).more);
    EXPECT_EQ(admin().schedules("s").schedules.at(0).schedule.name, "t");
    EXPECT_TRUE(admin().delete_schedule("s"));
    EXPECT_FALSE(admin().delete_schedule("s"));
    EXPECT_EQ(error_of([&] { admin().pause_schedule("s"); }).value().code(), ErrorCode::not_found);
}

TEST_P(Schedules, run_only_where_they_are_declared) {
    declaring_broker({rare(), rare("kept")}).stop();
    admin().add_schedule(rare("added"));
    make_due();
    EXPECT_FALSE(run_once(jobs()));
    const auto newer = declaring_broker({rare("kept")});
    ASSERT_TRUE(eventually([&] { return count() == 2; }));
    EXPECT_EQ(count("payload = 's'"), 0);
    const auto rolled_back = declaring_broker({rare()});
    EXPECT_TRUE(eventually([&] { return count("payload = 's'") == 1; }));
}

TEST_P(Schedules, that_differ_only_in_their_names_both_run) {
    auto eu = rare(), us = rare();
    eu.name = "eu";
    us.name = "us";
    const auto first = declaring_broker({eu}), second = declaring_broker({us});
    ASSERT_EQ(admin().schedules().schedules.size(), 2U);
    make_due();
    EXPECT_TRUE(eventually([&] { return stored("eu").last_job && stored("us").last_job; }));
    EXPECT_EQ(count(), 2);
}

TEST_P(Schedules, get_their_definition_back_from_a_release_that_has_ended) {
    auto changed = rare();
    changed.payload = "new";
    const auto newer = declaring_broker({changed});
    declaring_broker({rare()}).stop(); // a process of the old release restarts during the deploy
    make_due();
    ASSERT_TRUE(eventually([&] { return count() == 1; }));
    EXPECT_EQ(count("payload = 'new'"), 1);
    EXPECT_EQ(stored().schedule, changed);
}

TEST_P(Schedules, of_a_withdrawn_release_are_retired) {
    const auto older = declaring_broker({rare()});
    declaring_broker({rare("extra")}).stop();
    make_due();
    ASSERT_TRUE(eventually([&] { return count() == 1 && stored("extra").retired; }));
    EXPECT_TRUE(stored().last_job);
    EXPECT_EQ(admin().schedule_stats().failing, 0);
    EXPECT_EQ(admin().schedule_stats().overdue, 0ms);
    EXPECT_EQ(admin().schedule_stats().active, 1);
    EXPECT_EQ(admin().schedule_stats().retired, 1);
    EXPECT_EQ(admin().add_schedule(rare("extra")), ScheduleChange::updated);
    EXPECT_TRUE(eventually([&] { return count() == 2; }));
    EXPECT_FALSE(stored("extra").retired);
}

TEST_P(Schedules, keep_their_due_runs_through_an_edit_and_a_pause) {
    auto schedule = rare();
    schedule.missed = MissedRuns::all;
    admin().add_schedule(schedule);
    make_due(3);
    const auto latest = stored().next_run.value() + 2 * long_interval;
    schedule.every.reset();
    schedule.cron = "0 0 29 2 *";
    admin().add_schedule(schedule);
    admin().pause_schedule("s");
    EXPECT_FALSE(run_once(jobs()));
    admin().resume_schedule("s");
    EXPECT_TRUE(run_once(jobs()));
    EXPECT_FALSE(run_once(jobs()));
    EXPECT_EQ(count(), 3);
    EXPECT_EQ(stored().last_run, latest);
}

// The row has no progress, and dates from when the database's clock was 30 days ahead.
TEST_P(Schedules, continue_if_their_next_run_is_too_far_ahead) {
    for (const char* name : {"s", "resumed"})
        admin().add_schedule({.name = name, .every = 1s, .queue = "q", .payload = name});
    session().run("UPDATE rowq_schedules SET revision = revision + 3,"
                  " last_ms = next_ms + 2591999000, next_ms = next_ms + 2592000000");
    admin().pause_schedule("resumed");
    admin().resume_schedule("resumed");
    const auto running = scheduling_broker();
    EXPECT_TRUE(
        eventually([&] { return count("payload = 's'") > 0 && count("payload = 'resumed'") > 0; }));
}

TEST_P(Schedules, enqueue_a_job_that_is_due_although_the_hosts_clock_is_ahead) {
    struct Ahead : Clock {
        [[nodiscard]] Timestamp now() const override { return Clock::now() + 720h; }
    };
    session().run(
        "CREATE TABLE tasks (id " + of("uuid", "text", "char(36)") +
        " PRIMARY KEY, run_at bigint NOT NULL, body text)");
    const auto tasks =
        table("tasks").id("id", uuid).due_at(epoch_seconds("run_at"), generated).payload("body");
    const Admin adopted(*client, tasks);
    adopted.add_schedule({.name = "s", .every = long_interval});
    make_due();
    EXPECT_TRUE(run_once(tasks, Ahead()));
    EXPECT_EQ(adopted.list({.filter = {.state = JobState::due}}).jobs.size(), 1U);
}

TEST_P(Schedules, do_not_wait_for_a_job_from_a_time_when_all_clocks_were_ahead) {
    auto schedule = rare();
    schedule.overlap = Overlap::skip;
    admin().add_schedule(schedule);
    make_due();
    EXPECT_TRUE(run_once(jobs()));
    add({.id = 1'000, .due = far_future});
    session().run("UPDATE jobs SET retry_after = (SELECT due FROM"
                  " (SELECT max(retry_after) AS due FROM jobs) AS latest)");
    session().run("UPDATE rowq_schedules SET last_ms = next_ms");
    make_due();
    EXPECT_TRUE(run_once(jobs()));
    EXPECT_EQ(count(), 3);
}

using SchedulesOnPostgres = Schedules;
ROWQ_CASES(SchedulesOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

// A function that hides the built-in one moves the clock of all new sessions.
TEST_P(SchedulesOnPostgres, follow_the_databases_clock_there_and_back) {
    session().run(
        "CREATE TABLE shift AS SELECT 0 AS days; CREATE FUNCTION statement_timestamp() RETURNS"
        " timestamptz STABLE LANGUAGE sql AS 'SELECT pg_catalog.statement_timestamp() +"
        " days * interval ''24 hours'' FROM shift'; ALTER DATABASE " +
        session().one("SELECT current_database()") + " SET search_path = public, pg_catalog");
    admin().add_schedule({.name = "s", .every = 1s, .queue = "q"});
    const auto running = scheduling_broker();
    for (const int days : {0, 30, 0, -30, 0}) {
        session().run("UPDATE shift SET days = " + std::to_string(days));
        const auto from = Clock().now() + days * 24h;
        ASSERT_TRUE(eventually([&] {
            const auto last = stored().last_run;
            return last > from && last < from + 24h;
        })) << days;
    }
    EXPECT_EQ(
        session().number("SELECT count(DISTINCT CAST(headers AS text)) - count(*) FROM jobs"), 0);
}

TEST_P(Schedules, catch_up_to_their_limit_while_broken_ones_back_off) {
    auto schedule = rare();
    schedule.missed = MissedRuns::all;
    schedule.max_missed = 12;
    admin().add_schedule(schedule);
    schedule = rare("rejected");
    schedule.columns = {{"account", "taken"}};
    admin().add_schedule(schedule);
    session().run("CREATE UNIQUE INDEX jobs_account ON jobs (account)");
    add({.id = 1'000, .queue = "elsewhere", .account = "taken"});
    admin().add_schedule(rare("zone"));
    admin().add_schedule(rare("newer"));
    const auto define = [&](const std::string& name, const std::string& json) {
        session().run(
            "UPDATE rowq_schedules SET definition = '" + json + "' WHERE name = '" + name + "'");
    };
    define("zone", R"({"cron": "@yearly", "time_zone": "Mars/Olympus", "queue": "q"})");
    define("newer", R"({"cron": "@yearly", "jitter_ms": 5, "queue": "q"})");
    make_due(20);
    const auto overdue = stored("zone").next_run;

    const auto running = scheduling_broker();
    ASSERT_TRUE(eventually([&] { return admin().schedule_stats().failing == 3; }));
    ASSERT_TRUE(eventually([&] { return stored().next_run > Clock().now(); }));
    EXPECT_EQ(count("queue = 'q'"), 12);
    EXPECT_NE(stored("zone").error.find("no time zone"), std::string::npos);
    EXPECT_EQ(stored("zone").next_run, overdue) << "it stays due for a process that has the zone";
    EXPECT_TRUE(recorder->has_said(BrokerEvent::Type::warning, "schedule \"newer\": this version"));

    session().run("DELETE FROM jobs WHERE id = 1000");
    ASSERT_TRUE(eventually(2 * soon, [&] { return stored("rejected").error.empty(); }));
    EXPECT_EQ(count("account = 'taken'"), 1);
}

TEST_P(SchedulesWithEachStrategy, skip_runs_while_the_last_job_is_unfinished) {
    auto schedule = rare();
    schedule.overlap = Overlap::skip;
    admin().add_schedule(schedule);
    const auto enqueues = [&](const Roles& roles = {}) {
        const auto before = count();
        make_due();
        EXPECT_TRUE(run_once(jobs(roles)));
        return count() > before;
    };
    EXPECT_TRUE(enqueues());
    EXPECT_FALSE(enqueues());
    EXPECT_TRUE(stored().last_skipped);
    EXPECT_EQ(admin().explain(stored().last_job.value()).reasons.back().code, "blocks_schedule");

    std::atomic<bool> enqueued_meanwhile = true;
    auto worker = broker();
    worker.subscribe(jobs(), "q", [&](const std::string&) { enqueued_meanwhile = enqueues(); })
        .drain();
    worker.run();
    EXPECT_FALSE(enqueued_meanwhile);
    EXPECT_TRUE(enqueues());

    // Another job with the same id does not count, whether or not the table has headers.
    session().run("UPDATE jobs SET headers = '{}', payload = 'other'");
    EXPECT_TRUE(enqueues());
    EXPECT_FALSE(enqueues({.headers = false}));
    session().run("UPDATE jobs SET payload = 'other'");
    EXPECT_TRUE(enqueues({.headers = false}));
    session().run("UPDATE jobs SET processed_at = retry_after");
    EXPECT_TRUE(enqueues({.processed_at = true}));
}

TEST_P(Schedules, still_wait_for_an_unfinished_job_after_any_edit) {
    auto schedule = rare();
    schedule.overlap = Overlap::skip;
    const auto jobs_after_edit = [&](const Roles& roles = {}) {
        admin().add_schedule(schedule);
        make_due();
        EXPECT_TRUE(run_once(jobs(roles)));
        return count();
    };
    schedule.queue = "the \"first\" é";
    ASSERT_EQ(jobs_after_edit(), 1);
    schedule.payload = "edited";
    EXPECT_EQ(jobs_after_edit({.headers = false}), 1);
    for (int i = 0; i < 10; ++i) {
        schedule.queue = "q" + std::to_string(i);
        schedule.priority = i;
        ASSERT_EQ(jobs_after_edit({.headers = i % 2 == 0}), 1);
    }
    admin().pause_schedule("s");
    admin().resume_schedule("s");
    schedule.every = long_interval - 1s;
    EXPECT_EQ(jobs_after_edit(), 1);
    EXPECT_EQ(admin().explain(stored().last_job.value()).reasons.back().code, "blocks_schedule");

    session().run("UPDATE jobs SET queue = 'q9'");
    schedule.queue = "last";
    EXPECT_EQ(jobs_after_edit(), 1) << "the job was moved along with its schedule";
    session().run("UPDATE jobs SET queue = 'dead letters'");
    EXPECT_EQ(jobs_after_edit(), 2);
}

TEST_P(Schedules, still_wait_for_an_unfinished_job_after_a_manual_run) {
    auto schedule = rare();
    schedule.overlap = Overlap::skip;
    admin().add_schedule(schedule);
    admin().run_schedule("s");
    session().run("DELETE FROM jobs WHERE id = " + to_string(admin().run_schedule("s").value()));
    make_due();
    EXPECT_TRUE(run_once(jobs()));
    EXPECT_EQ(count(), 1);
}

TEST_P(Schedules, store_their_headers_in_the_standard_table_if_a_description_omits_them) {
    session().run("ALTER TABLE jobs ADD COLUMN failed_at text");
    session().run("ALTER TABLE jobs ADD COLUMN errors text");
    admin().add_schedule(rare());
    make_due();
    EXPECT_TRUE(run_once(jobs({.headers = false})));
    EXPECT_TRUE(ScheduledRun::from_headers(session().one("SELECT headers FROM jobs")));
}

TEST_P(Schedules, fill_an_adopted_table_without_defaults) {
    session().run(
        "CREATE TABLE tasks (id " + of("uuid", "text", "char(36)") +
        " PRIMARY KEY, state varchar(9) NOT NULL, run_at bigint NOT NULL, made bigint NOT NULL,"
        " tries int NOT NULL, tenant int NOT NULL, body " +
        of("bytea", "blob", "blob") + " NOT NULL)");
    const auto tasks = table("tasks")
                           .id("id", uuid)
                           .status("state", {.pending = "new", .done = "done"})
                           .due_at(epoch_seconds("run_at"), generated)
                           .created_at(epoch_seconds("made"), generated)
                           .attempt("tries", generated)
                           .payload("body");
    const Admin adopted(*client, tasks);
    Schedule schedule{
        .name = "s", .every = long_interval, .payload = "\xff", .overlap = Overlap::skip};
    const auto refuses = [&](const char* words) {
        const auto error = error_of([&] { adopted.add_schedule(schedule); });
        return error && error->text().find(words) != std::string::npos;
    };
    schedule.headers = {{"a", "b"}};
    EXPECT_TRUE(refuses("set headers, but"));
    schedule.headers = {};
    schedule.columns = {{"tennant", "7"}};
    EXPECT_TRUE(refuses("no column \"tennant\""));
    schedule.columns = {{"tenant", "7"}};
    adopted.add_schedule(schedule);
    EXPECT_TRUE(admin().schedules().schedules.empty()) << "each table has its own schedules";

    for (int i = 0; i < 2; ++i) {
        make_due();
        EXPECT_TRUE(run_once(tasks));
    }
    EXPECT_EQ(
        session().rows("SELECT id, state, tries, tenant FROM tasks WHERE run_at >= made"),
        (Rows{{adopted.show_schedule("s").value().last_job.value(), "new", "1", "7"}}));
}

TEST_P(Schedules, convert_and_name_columns_like_a_push) {
    session().run(
        "CREATE TABLE tasks (id " + of("uuid", "text", "char(36)") +
        " PRIMARY KEY, urgent boolean NOT NULL, body text)");
    const Admin adopted(*client, table("tasks").id("id", uuid).payload("body"));
    adopted.add_schedule({.name = "s", .every = long_interval});
    const auto error = error_of([&] { static_cast<void>(adopted.run_schedule("s")); }).value();
    EXPECT_NE(error.text().find("--column urgent="), std::string::npos) << error.what();

    adopted.add_schedule({.name = "s", .every = long_interval, .columns = {{"urgent", "true"}}});
    EXPECT_TRUE(adopted.run_schedule("s"));
    EXPECT_EQ(session().one("SELECT count(*) FROM tasks WHERE urgent"), "1");
}

TEST_P(Schedules, write_the_effects_of_a_push_in_their_transaction) {
    std::vector<Id> parents{Id(std::int64_t{404})};
    effects = [&, real = effects](const detail::TableSpec& described) {
        return [&, source = real(described)](auto& settings, const auto& read) {
            for (auto& one : settings) {
                one.options.keep_result = 1h;
                one.options.after = parents;
                one.options.run_anyway = !parents.empty();
            }
            return source(settings, read);
        };
    };
    auto schedule = rare();
    schedule.missed = MissedRuns::all;
    admin().add_schedule(schedule);
    make_due(3);
    EXPECT_EQ(error_of([&] { run_once(jobs()); }).value().code(), ErrorCode::not_found);
    EXPECT_EQ(count("queue = 'q'"), 0);

    parents.clear();
    EXPECT_TRUE(run_once(jobs()));
    EXPECT_EQ(session().one("SELECT count(*) FROM rowq_promises"), "3");
}

TEST_P(Schedules, are_optional_and_not_run_by_a_draining_broker) {
    admin().add_schedule(rare());
    make_due();
    auto draining = broker();
    draining.schedule(jobs(), rare("declared"));
    EXPECT_THROW(draining.schedule(jobs(), rare("declared")), Error);
    draining.subscribe(jobs(), "q", [](const std::string&) {}).drain();
    draining.run();
    EXPECT_FALSE(stored().last_run);
    EXPECT_FALSE(stored("declared").paused());

    session().run("DROP TABLE rowq_schedules");
    auto declaring = broker();
    declaring.schedule(jobs(), rare());
    EXPECT_NE(start_error(declaring).value().text().find("rowq migrate"), std::string::npos);
    const auto running = scheduling_broker();
    migrate(*client, {.table = "jobs"});
    admin().add_schedule(rare());
    make_due();
    EXPECT_TRUE(eventually([&] { return count() == 1; }));
}

// The transaction stalls after its insert, as it would in a process that is suspended.
TEST_P(SchedulesOnServers, pass_to_another_process_if_one_freezes) {
    admin().add_schedule(rare());
    make_due();
    const auto frozen = detail::db::open_database(database().url(), {.pool_size = 1});
    detail::cron::ScheduleStore store(*frozen, "jobs", {});
    const auto due = store.find("s").found.at(0);
    const detail::db::Query insert("INSERT INTO jobs (payload) VALUES ('frozen')");
    std::optional<Broker> other;
    static_cast<void>(error_of([&] {
        return store.advance(
            due,
            [&](detail::db::Transaction& transaction) {
                transaction.run(std::array{detail::db::Call{&insert, {}}});
                if (!other) other = scheduling_broker();
                EXPECT_TRUE(eventually([&] { return count() == 1; }));
                return due.info;
            },
            "");
    }));
    EXPECT_EQ(session().column("SELECT payload FROM jobs"), std::vector<std::string>{"s"});
}

TEST_P(SchedulesOnServers, do_not_repeat_a_run_whose_commit_got_no_reply) {
    admin().add_schedule(rare());
    make_due();
    RelayTo relay(database());
    const auto relayed = detail::db::open_database(relay.url(), {});
    detail::cron::ScheduleStore store(*relayed, "jobs", {});
    const auto due = store.find("s").found.at(0);
    // A round trip that changes nothing lets the driver prepare the statements of the last one.
    ASSERT_TRUE(store.advance(
        due, [&](auto&) { return due.info; }, ""));
    const auto prepared = store.find("s").found.at(0);

    const detail::db::Query insert("INSERT INTO jobs (payload) VALUES ('s')");
    const auto enqueue = [&](detail::db::Transaction& transaction) {
        transaction.run(std::array{detail::db::Call{&insert, {}}});
        relay.hold_answers();
        return prepared.info;
    };
    auto error = std::async(std::launch::async, [&] {
        return error_of([&] { return store.advance(prepared, enqueue, ""); });
    });
    EXPECT_TRUE(eventually([&] { return count() == 1; }));
    relay.cut();
    relay.hold_answers(false);
    EXPECT_TRUE(error.get().value().outcome_unknown());
    EXPECT_FALSE(store.advance(prepared, enqueue, ""));
    EXPECT_EQ(count(), 1);
}

}} // namespace rowq::test

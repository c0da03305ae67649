// The life of jobs in five common kinds of table, each described by `rowq adopt`.
#include "cli/answers.hpp"
#include "cli/program_fixture.hpp"

#include <nlohmann/json.hpp>

#include <sstream>

namespace rowq::test { namespace {

struct ExistingTable {
    std::string columns;
    std::string push_options = {};
    std::string dead_letter = {}; // empty: the table has a dead state
    std::string redrive_options = {};
    std::string is_new; // the owner's condition for a job that is ready to run
    std::string is_running = "1 = 1";
    std::string dead_rows;    // FROM and WHERE
    std::string is_done = {}; // empty: finished rows are deleted
    Answers answers = {};
};

class ExistingTables : public CliTest {
protected:
    [[nodiscard]] static std::string by_server(
        const char* postgres, const char* sqlite, const char* mysql) {
        return of(GetParam().server, postgres, sqlite, mysql);
    }
    [[nodiscard]] static std::string serial(const std::string& name = "id") {
        return name + by_server(" bigserial", " INTEGER", " bigint unsigned AUTO_INCREMENT") +
               " PRIMARY KEY, ";
    }
    [[nodiscard]] static std::string seconds() {
        return by_server("timestamp(0)", "DATETIME", "datetime");
    }
    [[nodiscard]] long long rows(const std::string& from) {
        return session().number("SELECT count(*) FROM " + from);
    }

    Ended succeed(const std::string& arguments) {
        auto ended = run(rowq_ + arguments);
        EXPECT_EQ(ended.status, 0) << arguments << '\n' << ended.err;
        return ended;
    }

    // Follows the advice of `rowq adopt`, and returns the description.
    std::string adopt(const std::string& columns, const Answers& answers = {}) {
        session().run("CREATE TABLE tasks (" + columns + ")");
        const auto adopted = run("rowq adopt tasks --json");
        EXPECT_EQ(adopted.status, 0) << adopted.err;
        const auto proposal = nlohmann::json::parse(adopted.out);
        std::string toml = answered(proposal.at("toml"), answers);
        std::ofstream(folder / "rowq.toml") << toml;
        std::istringstream warnings(succeed("work --dry-run").err);
        for (std::string line; std::getline(warnings, line);) {
            if (const auto at = line.find("CREATE INDEX"); at != std::string::npos)
                session().run(line.substr(at));
        }
        EXPECT_EQ(toml.find("PROBLEM"), std::string::npos) << toml;
        return toml;
    }

    [[nodiscard]] int total(const char* state) {
        std::istringstream queues(succeed("stats --json").out);
        int sum = 0;
        for (std::string line; std::getline(queues, line);)
            sum += nlohmann::json::parse(line).value(state, 0);
        return sum;
    }

    void expect_whole_life(const ExistingTable& t) {
        const bool leased = adopt(t.columns, t.answers).find("\nlocked_at") != std::string::npos;
        const std::string worker = std::string("work --poll-interval 20ms --max-attempts 2 ") +
                                   (leased ? "--lease 1s " : "") +
                                   (t.dead_letter.empty() ? "" : "--dead-letter " + t.dead_letter);
        const auto runs = [&](const char* payload) {
            return std::ranges::count(lines("runs"), payload);
        };

        succeed("push " + t.push_options + " 1");
        EXPECT_EQ(rows("tasks WHERE " + t.is_new), 1);
        EXPECT_EQ(total("due"), 1);
        const auto victim = start("exec " + rowq_ + worker + " --exec 'echo >> started; sleep 60'");
        ASSERT_TRUE(eventually_says("started", 1));
        EXPECT_EQ(rows("tasks WHERE " + t.is_running), 1);
        victim->signal(SIGKILL);

        succeed("push " + t.push_options + " 2");
        const auto failing = succeed(
            worker + " --drain --exec 'p=$(cat); echo $p >> runs; echo oops >&2; test $p = 1'");
        EXPECT_EQ(failing.err.find("CREATE INDEX"), std::string::npos) << failing.err;
        EXPECT_EQ(runs("1"), 1) << failing.err;
        EXPECT_EQ(runs("2"), 2) << failing.err;
        succeed(worker + " --drain --exec 'echo again >> runs'");
        EXPECT_EQ(runs("again"), 0);
        EXPECT_EQ(rows(t.dead_rows), 1);
        EXPECT_EQ(total("dead"), t.dead_letter.empty() ? 1 : 0);

        succeed("redrive --all " + t.redrive_options);
        EXPECT_EQ(rows("tasks WHERE " + t.is_new), 1);
        succeed(worker + " --drain --exec 'echo $(cat) >> runs'");
        EXPECT_EQ(runs("2"), 3);
        EXPECT_EQ(
            rows(t.is_done.empty() ? "tasks" : "tasks WHERE " + t.is_done),
            t.is_done.empty() ? 0 : 2);
        EXPECT_EQ(total("done"), t.is_done.empty() ? 0 : 2);
    }

    void expect_outbox_life(const std::string& id_and_order) {
        const std::string columns =
            id_and_order +
            ", aggregatetype varchar(255) NOT NULL, aggregateid varchar(255) NOT NULL, type varchar(255) NOT NULL, payload " +
            by_server("jsonb", "TEXT", "json");
        session().run("CREATE TABLE dead_events (" + columns + ")");
        expect_whole_life(
            {.columns = columns,
             .push_options =
                 "--column aggregatetype=order --column aggregateid=7 --column type=paid",
             .dead_letter = "dead_events",
             .redrive_options = "--from dead_events",
             .is_new = "aggregateid = '7' AND type = 'paid'",
             .dead_rows = "dead_events"});
    }

private:
    const std::string rowq_ = "rowq --config rowq.toml --table tasks ";
};
ROWQ_CASES(ExistingTables, cases_of(ClaimStrategy::lease));

Answers status_with_lease() {
    return {
        {"status",
         "status = { column = 'status', pending = 'pending', running = 'processing', done = 'done', dead = 'failed' }"},
        {"claimed_at", "locked_at = 'claimed_at'"},
        {"worker_id", "locked_by = 'worker_id'"}};
}

// An empty table does not show the unit of a 64-bit integer.
std::pair<const std::string, std::string> in_epoch_seconds(
    const std::string& role, const std::string& column) {
    return {column, role + " = { column = '" + column + "', format = 'epoch_seconds' }"};
}

TEST_P(ExistingTables, integer_status_without_a_lease) {
    expect_whole_life(
        {.columns = serial() + "status smallint NOT NULL DEFAULT 0, payload text",
         .is_new = "status = 0",
         .dead_rows = "tasks WHERE status = 3",
         .is_done = "status = 2",
         .answers = {
             {"status", "status = { column = 'status', pending = 0, done = 2, dead = 3 }"}}});
}

TEST_P(ExistingTables, enum_status_with_a_start_time) {
    if (GetParam().server == Server::postgres)
        session().run("CREATE TYPE state AS ENUM ('pending', 'processing', 'done', 'failed')");
    expect_whole_life(
        {.columns = serial() + "status " +
                    by_server("state", "TEXT", "enum('pending', 'processing', 'done', 'failed')") +
                    " NOT NULL, payload text, worker_id varchar(64), claimed_at " + seconds(),
         .is_new = "status = 'pending' AND claimed_at IS NULL AND worker_id IS NULL",
         .is_running = "status = 'processing' AND worker_id IS NOT NULL",
         .dead_rows = "tasks WHERE status = 'failed'",
         .is_done = "status = 'done' AND claimed_at IS NOT NULL AND worker_id IS NOT NULL",
         .answers = status_with_lease()});
}

TEST_P(ExistingTables, laravel) {
    const auto epoch = by_server("integer", "integer", "int unsigned");
    expect_whole_life(
        {.columns = serial() + "queue varchar(255) NOT NULL, payload text NOT NULL, attempts " +
                    by_server("smallint", "integer", "tinyint unsigned") +
                    " NOT NULL, reserved_at " + epoch + ", available_at " + epoch +
                    " NOT NULL, created_at " + epoch + " NOT NULL",
         .dead_letter = "failed",
         .redrive_options = "--from failed --to default",
         .is_new =
             "attempts = 0 AND reserved_at IS NULL AND available_at - created_at BETWEEN 0 AND 600",
         .is_running = "attempts = 1 AND reserved_at >= created_at",
         .dead_rows = "tasks WHERE queue = 'failed' AND attempts = 2",
         .answers = {
             {"attempts", "attempt"},
             in_epoch_seconds("locked_at", "reserved_at"),
             in_epoch_seconds("due_at", "available_at"),
             in_epoch_seconds("created_at", "created_at")}});
}

TEST_P(ExistingTables, symfony_messenger) {
    expect_whole_life(
        {.columns =
             serial() +
             "body text NOT NULL, headers text NOT NULL, queue_name varchar(190) NOT NULL, created_at " +
             seconds() + " NOT NULL, available_at " + seconds() + " NOT NULL, delivered_at " +
             seconds(),
         .dead_letter = "failed",
         .redrive_options = "--from failed --to default",
         .is_new = "queue_name = 'default' AND delivered_at IS NULL",
         .is_running = "delivered_at IS NOT NULL",
         .dead_rows = "tasks WHERE queue_name = 'failed' AND delivered_at IS NULL",
         .answers = {
             {"payload", "payload"},
             {"headers", "headers"},
             {"delivered_at", "locked_at = 'delivered_at'"}}});
}

TEST_P(ExistingTables, delayed_job) {
    std::string columns =
        serial() +
        "priority int NOT NULL DEFAULT 0, attempts int NOT NULL DEFAULT 0, handler text NOT NULL, last_error text, locked_by varchar(255), queue varchar(255)";
    for (const char* name : {"run_at", "locked_at", "failed_at", "created_at", "updated_at"})
        columns.append(", ").append(name).append(by_server(" timestamp", " datetime", " datetime"));
    expect_whole_life(
        {.columns = columns,
         .is_new = "attempts = 0 AND run_at IS NOT NULL AND failed_at IS NULL",
         .is_running = "locked_at IS NOT NULL AND locked_by IS NOT NULL",
         .dead_rows =
             "tasks WHERE failed_at IS NOT NULL AND attempts = 2 AND locked_by IS NULL AND last_error LIKE '%oops%'",
         .answers = {
             {"handler", "payload"},
             {"priority", "priority"},
             {"run_at", "due_at"},
             {"locked_at", "locked_at"},
             {"locked_by", "locked_by"},
             {"failed_at", "failed_at"}}});
}

TEST_P(ExistingTables, outbox_ordered_by_a_sequence) {
    expect_outbox_life(
        serial("seq") + "id " + by_server("uuid", "TEXT", "char(36)") + " NOT NULL UNIQUE");
}

TEST_P(ExistingTables, outbox_with_binary_ids_ordered_by_time) {
    expect_outbox_life(
        "id " + by_server("uuid", "BLOB", "binary(16)") + " PRIMARY KEY, created_at " +
        by_server("timestamptz", "TEXT", "datetime(6)") + " NOT NULL");
}

TEST_P(ExistingTables, adopt_reads_check_constraints) {
    const auto toml = adopt(
        serial("job_no") +
            "state varchar(9) NOT NULL CHECK (state IN ('NEW', 'SENT', 'HELD')), run_at_ms bigint, note text",
        {{"state", "status"}, in_epoch_seconds("due_at", "run_at_ms")});
    for (const char* part :
         {"id = \"job_no\"", R"({ column = "state", pending = "NEW", done = "SENT" })", "HELD"})
        EXPECT_NE(toml.find(part), std::string::npos) << part << '\n' << toml;
    const auto cpp = run("rowq adopt tasks --cpp").out;
    for (const char* part :
         {R"(.status("state", {.pending = "NEW", .done = "SENT"}))",
          R"(.due_at(rowq::?("run_at_ms")))"})
        EXPECT_NE(cpp.find(part), std::string::npos) << part << '\n' << cpp;
    EXPECT_NE(run("rowq adopt nope").err.find("there is no table nope"), std::string::npos);
    EXPECT_NE(run("rowq --table tasks stats").err.find("pass --config with"), std::string::npos);
    EXPECT_NE(
        run("rowq --config rowq.toml --table task stats").err.find("rowq.toml describes tasks"),
        std::string::npos);
}

TEST_P(ExistingTables, finished_jobs_of_the_standard_table_never_run_with_a_partial_description) {
    ASSERT_EQ(
        run("rowq init --table tasks --with done-jobs; seq 3 | rowq push --table tasks --lines")
            .status,
        0);
    session().run("UPDATE tasks SET failed_at = created_at WHERE id = 1");
    session().run("UPDATE tasks SET processed_at = created_at WHERE id = 2");
    std::ofstream(folder / "rowq.toml")
        << "[[table]]\nname = 'tasks'\nid = 'id'\npayload = 'payload'\nlocked_until = 'locked_until'";
    EXPECT_EQ(succeed("work --drain --exec cat").out, "3");
}

TEST_P(ExistingTables, pushed_uuids_keep_their_order_within_a_second) {
    adopt(
        "id char(36) NOT NULL PRIMARY KEY, payload text, created_at " + seconds() +
        " NOT NULL DEFAULT CURRENT_TIMESTAMP");
    ASSERT_EQ(run("seq 9 > numbers").status, 0);
    succeed("push --lines < numbers");
    EXPECT_EQ(succeed("work --drain --exec cat").out, "123456789");
}

TEST_P(ExistingTables, settings_that_would_repeat_or_strand_jobs_are_refused) {
    adopt(
        serial() + "status varchar(10), payload text, worker_id text, claimed_at " + seconds(),
        status_with_lease());
    const std::string worker = "rowq --config rowq.toml --table tasks work --drain --exec true";
    EXPECT_NE(run(worker + " --lease 1s").err.find("may take over"), std::string::npos);
    succeed("register");
    EXPECT_EQ(run(worker + " --lease 1s").status, 1);
    std::ofstream(folder / "rowq.toml", std::ios::app) << "\nwhere = 'worker_id IS NULL'";
    EXPECT_NE(run(worker).err.find("each claim changes"), std::string::npos);
}

TEST_P(ExistingTables, failure_runs_the_custom_retry_and_is_recorded) {
    adopt(
        serial() + "payload text, n int DEFAULT 0, last_error text, failed_at int, locked_at int",
        {in_epoch_seconds("failed_at", "failed_at"), in_epoch_seconds("locked_at", "locked_at")});
    succeed("push a");
    std::ofstream(folder / "rowq.toml", std::ios::app)
        << "\n[[subscription]]\ntable = 'tasks'\nexec = 'false'\nmax_attempts = 2\n"
           "sql = { where = 'n = 0', retry = 'UPDATE tasks SET n = 1 WHERE id = {id}' }";
    EXPECT_EQ(run("rowq --config rowq.toml work --drain").status, 0);
    EXPECT_EQ(rows("tasks WHERE n = 1 AND last_error IS NOT NULL"), 1);
}

TEST_P(ExistingTables, adopt_includes_the_registered_settings) {
    ASSERT_EQ(run("rowq init --table tasks --order queue; rowq adopt tasks > rowq.toml").status, 0);
    succeed("work --drain --exec true");
}

}} // namespace rowq::test

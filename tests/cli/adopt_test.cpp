// `rowq adopt` asks about what a table does not show. The tables of other job queues have the
// columns and constraints of their public schemas, and rows in each state that their owners know.
#include "cli/answers.hpp"
#include "cli/program_fixture.hpp"

#include <nlohmann/json.hpp>

#include <set>

namespace rowq::test { namespace {

class Adopt : public CliTest {
protected:
    using Subjects = std::set<std::string>;

    // Runs SQL in which {key}, {time}, {past} and {future} stand for the database's spelling.
    void sql(std::string text) {
        const auto server = GetParam().server;
        for (const auto& [name, value] : std::map<std::string, std::string>{
                 {"{key}",
                  std::string(of(server, "bigserial", "INTEGER", "bigint AUTO_INCREMENT")) +
                      " PRIMARY KEY"},
                 {"{time}", of(server, "timestamptz", "datetime", "datetime(6)")},
                 {"{past}", "'2020-01-01 00:00:00'"},
                 {"{future}", "'2099-01-01 00:00:00'"}}) {
            for (auto at = text.find(name); at != std::string::npos; at = text.find(name, at))
                text.replace(at, name.size(), value);
        }
        std::istringstream statements(text);
        for (std::string one; std::getline(statements, one, ';');) session().run(one);
    }
    [[nodiscard]] std::string ids(const std::string& condition = "1 = 1") {
        std::string all;
        for (const auto& id :
             session().column("SELECT " + id_ + " FROM t WHERE " + condition + " ORDER BY 1"))
            all += id;
        return all;
    }

    // Returns the subjects of the questions, and checks that they keep each form from being used.
    Subjects questions() {
        const auto adopted = run("rowq adopt t --json");
        EXPECT_EQ(adopted.status, 0) << adopted.err;
        proposal_ = nlohmann::json::parse(adopted.out);
        toml_ = proposal_.at("toml");
        std::ofstream(folder / "rowq.toml") << toml_;
        const auto checked = run(worker_ + "--dry-run");
        Subjects subjects;
        for (const auto& question : proposal_.at("questions")) {
            subjects.insert(question.at("subject").get<std::string>());
            expect_part(checked.err, question.at("text"));
            expect_part(proposal_.at("cpp"), "\n#error " + question.at("text").dump());
        }
        EXPECT_EQ(checked.status == 0, subjects.empty()) << checked.err << toml_;
        return subjects;
    }
    static void expect_part(const std::string& text, const std::string& part) {
        EXPECT_NE(text.find(part), std::string::npos) << part << '\n' << text;
    }

    // Runs the jobs that a dry run announces, and returns their payloads. The payload 0 makes a job dead.
    // Brackets are dropped, for tables whose payloads must be arrays.
    std::string work_with(const Answers& answers, const std::string& options = "") {
        std::ofstream(folder / "rowq.toml") << answered(toml_, answers);
        const auto due = [&] {
            const auto trial = run(worker_ + "--dry-run --json " + options);
            EXPECT_EQ(trial.status, 0) << trial.err << answered(toml_, answers);
            return nlohmann::json::parse(trial.out)
                .at("preview")
                .at("now")
                .at("count")
                .get<std::size_t>();
        };
        const auto announced = due();
        const auto worker = start(
            "exec " + worker_ + options + limit_ +
            " --exec 'p=$(tr -d \"[]\"); echo $p >> ran; [ $p != 0 ] || { seq 500 >&2; exit 65; }' 2> log");
        EXPECT_TRUE(eventually_says("ran", announced));
        worker->signal(SIGTERM);
        EXPECT_EQ(worker->wait().status, 0);
        EXPECT_EQ(due(), 0U) << run("grep rowq log").out;
        EXPECT_EQ(lines("ran").size(), announced);
        return run("tr -d '\\n' < ran").out;
    }

    const std::string worker_ = "rowq --config rowq.toml --table t work ";
    std::string id_ = "id", toml_;
    std::string limit_; // the worker's --max-attempts
    nlohmann::json proposal_;
};
ROWQ_CASES(Adopt, cases_of(ClaimStrategy::lease));

TEST_P(Adopt, workers_stay_within_a_constraint_on_the_attempts) {
    sql("CREATE TABLE t (id {key}, payload text, run_at {time} NOT NULL, attempts int NOT NULL DEFAULT 0,"
        " status varchar(10) NOT NULL DEFAULT 'new' CHECK (status IN ('new', 'done', 'failed')), CHECK (attempts BETWEEN 0 AND 3));"
        "INSERT INTO t (payload, run_at) VALUES ('1', {past})");
    EXPECT_EQ(questions(), Subjects{});
    const auto fail_always = "timeout 60 " + worker_ + "--drain --backoff 0s..0s --exec false";
    expect_part(toml_, "[defaults]\nmax_attempts = 3\n");
    expect_part(run(fail_always).err, "set max_attempts to 3 or less");
    EXPECT_EQ(run(fail_always + " --max-attempts 3").status, 0);
    EXPECT_EQ(ids("status = 'failed' AND attempts = 3"), "1");
}

TEST_P(Adopt, plain_table_needs_no_answers) {
    sql("CREATE TABLE t (id {key}, status varchar(10) NOT NULL DEFAULT 'new' CHECK (status IN ('new', 'running', 'done', 'failed')),"
        " payload text, run_at {time} NOT NULL, attempts int DEFAULT 0, started_at {time} default null, updated_at {time}, error text CHECK (length(error) < 10))");
    EXPECT_EQ(questions(), Subjects{});
    sql("INSERT INTO t (status, payload, run_at) VALUES ('new', '1', {past}), ('new', '2', {future}), ('running', '3', {past}), ('done', '4', {past}), ('failed', '5', {past}), ('new', '0', {past})");
    EXPECT_EQ(questions(), Subjects{});
    const auto& preview = proposal_.at("preview");
    EXPECT_EQ(preview.at("now").at("count"), 2);
    EXPECT_EQ(preview.at("later").at("samples").at(0).at("payload"), "2");
    EXPECT_EQ(preview.at("never").at("count"), 3);
    expect_part(preview.at("ack"), "{claimed_at}");
    expect_part(preview.at("dead"), "'failed'");
    EXPECT_EQ(ids("status = 'new' AND started_at IS NULL AND attempts = 0"), "126");
    EXPECT_EQ(work_with({}), "10");
    EXPECT_EQ(ids("length(error) = 9 AND status = 'failed'"), "6");
}

TEST_P(Adopt, standard_table_needs_no_answers) {
    ASSERT_EQ(run("rowq init --table t --with done-jobs --order key").status, 0);
    EXPECT_EQ(questions(), Subjects{});
}

TEST_P(Adopt, asks_about_every_column_that_could_hold_a_job_back) {
    sql("CREATE TABLE t (id {key}, payload text, processed_at {time}, a {time}, b bigint, c boolean, d varchar(9), e varchar(9) NOT NULL, f real, next_attempt_at {time}, priority int);"
        "CREATE TABLE holds (job bigint, FOREIGN KEY (job) REFERENCES t (id))");
    EXPECT_EQ(
        questions(), (Subjects{"a", "c", "data", "next_attempt_at", "priority", "references"}));
    expect_part(toml_, "plain data: b, d, e, f?");
}

TEST_P(Adopt, offers_every_role_that_a_type_allows_and_a_filter) {
    sql("CREATE TABLE t (id {key}, payload text, seen {time}, stage int DEFAULT 0, note text);"
        "INSERT INTO t (seen) VALUES ({future})");
    questions();
    for (const char* part :
         {"# processed_at = \"seen\"", "# created_at = \"seen\"", "# status = { column = \"stage\"",
          "# where = ?", "tables.md"})
        expect_part(toml_, part);
}

TEST_P(Adopt, hides_no_job_that_is_reset_to_pending) {
    sql("CREATE TABLE t (id {key}, status varchar(10) NOT NULL DEFAULT 'pending', payload text, worker_id varchar(20), completed_at {time});"
        "INSERT INTO t VALUES (1, 'pending', '1', NULL, NULL), (2, 'pending', '2', 'w1', NULL), (3, 'done', '3', 'w1', {past}), (4, 'running', '4', 'w2', NULL)");
    EXPECT_EQ(questions(), (Subjects{"completed_at", "worker_id"}));
    EXPECT_EQ(toml_.find("where = \""), std::string::npos) << toml_;
    sql("UPDATE t SET status = 'pending' WHERE id = 3");
    EXPECT_EQ(work_with({}), "123");
}

TEST_P(Adopt, gives_no_role_that_a_name_only_suggests) {
    for (const std::string columns :
         {"blocked_until {time}, release_expires_on date", "account_created_at {time} NOT NULL",
          "recipient text, subject text, body text", "url text, headers text",
          "tries int NOT NULL DEFAULT 1, retry_after int NOT NULL",
          "run_at {time} NOT NULL, next_retry_at {time}",
          "scheduled_at {time} NOT NULL, remind_at {time} NOT NULL",
          "sender text, sent_at {time}, handled_at {time}",
          "status varchar(9) CHECK (status IN ('new', 'done', 'failed')), next_retry_at {time}",
          "owner_id bigint, content_type varchar(20) NOT NULL, channel varchar(20)",
          "pickup_at {time}, deadline {time}, failed_rows int"}) {
        sql("DROP TABLE IF EXISTS t;CREATE TABLE t (id {key}, " + columns + ")");
        EXPECT_FALSE(questions().empty());
        EXPECT_TRUE(toml_.starts_with("[[table]]\nname = \"t\"\nid = \"id\"\n\n")) << toml_;
        EXPECT_EQ(toml_.find("likely"), std::string::npos) << toml_;
    }
}

TEST_P(Adopt, takes_the_unit_of_a_time_from_its_values) {
    sql("CREATE TABLE t (id {key}, payload text, run_at bigint NOT NULL)");
    EXPECT_EQ(questions(), (Subjects{"ack", "run_at"}));
    sql("INSERT INTO t (payload, run_at) VALUES ('1', 1600000000000), ('2', 4000000000000)");
    EXPECT_EQ(questions(), Subjects{});
    EXPECT_EQ(work_with({}), "1");
    sql("INSERT INTO t (payload, run_at) VALUES ('3', 1600000000)");
    EXPECT_TRUE(questions().contains("run_at"));
}

TEST_P(Adopt, invents_no_status_and_workers_warn_of_wrong_ones) {
    sql("CREATE TABLE t (id {key}, payload text, status varchar(9));INSERT INTO t (status) VALUES ('READY')");
    EXPECT_EQ(questions(), Subjects{"status"});
    expect_part(toml_, R"(pending = "READY", done = ? })");
    std::ofstream(folder / "rowq.toml") << answered(
        toml_, {{"status", "status = { column = 'status', pending = 'NEW', done = 'OK' }"}});
    expect_part(run(worker_ + "--drain --exec true").err, "holds READY");
    sql("INSERT INTO t (status) VALUES ('OK')");
    EXPECT_EQ(run(worker_ + "--drain --exec true").err.find("READY"), std::string::npos);
}

TEST_P(Adopt, contents_stay_inside_comments) {
    sql("CREATE TABLE t (id {key}, payload text, note text);"
        "INSERT INTO t (payload, note) VALUES ('x\n[evil]\\\\', 'a\r\n[evil]\x7f\x1b'), ('y', 'a\r\n[evil]\x7f\x1b')");
    EXPECT_EQ(questions(), (Subjects{"ack", "data"}));
    EXPECT_EQ(toml_.find("\n[evil]"), std::string::npos);
    EXPECT_EQ(proposal_.at("cpp").get<std::string>().find("\\\n"), std::string::npos);
}

TEST_P(Adopt, preview_reads_only_the_ends_of_a_large_table) {
    sql("CREATE TABLE t (id {key}, payload text);INSERT INTO t (payload) VALUES ('')");
    for (int i = 0; i < 14; ++i) sql("INSERT INTO t (payload) SELECT payload FROM t");
    for (const int count : {16'384, 20'000}) {
        EXPECT_EQ(questions(), Subjects{"ack"});
        EXPECT_EQ(proposal_.at("preview").at("now").at("count"), count);
        EXPECT_EQ(proposal_.at("preview").at("complete"), count < 20'000);
        sql("INSERT INTO t (payload) SELECT payload FROM t");
    }
}

TEST_P(Adopt, refuses_a_view_as_a_view) {
    sql("CREATE VIEW t AS SELECT * FROM rowq_jobs");
    expect_part(run("rowq adopt t").err, "t is a view");
    std::ofstream(folder / "rowq.toml") << "[[table]]\nname = 't'\nid = 'id'";
    const auto refusal = run(worker_ + "--exec true").err;
    expect_part(refusal, "t is a view");
    EXPECT_EQ(refusal.find("NULL"), std::string::npos) << refusal;
}

TEST_P(Adopt, yii2_queue) {
    const auto now = std::to_string(std::time(nullptr) - 5);
    sql("CREATE TABLE t (id {key}, channel varchar(255) NOT NULL, job " +
        std::string(of(GetParam().server, "bytea", "blob", "longblob")) +
        " NOT NULL, pushed_at int NOT NULL, ttr int NOT NULL, delay int NOT NULL DEFAULT 0, priority int NOT NULL DEFAULT 1024, reserved_at int, attempt int, done_at int);"
        "CREATE INDEX a ON t (channel);CREATE INDEX b ON t (reserved_at);CREATE INDEX c ON t (priority)");
    for (int i = 1; i <= 6; ++i)
        sql("INSERT INTO t (channel, job, pushed_at, ttr) VALUES ('queue', '" + std::to_string(i) +
            "', " + now + ", 300)");
    sql("UPDATE t SET delay = 3600 WHERE id = 2;UPDATE t SET reserved_at = pushed_at, attempt = 1 WHERE id IN (3, 4);"
        "UPDATE t SET done_at = pushed_at WHERE id = 4;UPDATE t SET channel = 'other' WHERE id = 5;UPDATE t SET priority = 1 WHERE id = 6");
    EXPECT_EQ(
        questions(),
        (Subjects{"attempt", "channel", "data", "delay", "payload", "priority", "reserved_at"}));
    EXPECT_EQ(
        work_with(
            {{"attempt", "attempt"},
             {"channel", "queue"},
             {"delay", "where"},
             {"payload", "payload"},
             {"priority", "priority"},
             {"reserved_at", "locked_at"}},
            "--queue queue"),
        "61");
    EXPECT_EQ(ids("done_at IS NOT NULL AND reserved_at IS NOT NULL AND attempt = 1"), "146");
    EXPECT_EQ(ids("reserved_at IS NULL"), "25");
}

TEST_P(Adopt, laravel_with_jobs) {
    sql("CREATE TABLE t (id {key}, queue varchar(255) NOT NULL, payload text NOT NULL, attempts smallint NOT NULL, reserved_at int, available_at int NOT NULL, created_at int NOT NULL);"
        "INSERT INTO t VALUES (1, 'default', '1', 0, NULL, 1600000000, 1600000000), (2, 'default', '2', 0, NULL, 2140000000, 1600000000),"
        " (3, 'other', '3', 0, NULL, 1600000000, 1600000000), (4, 'default', '4', 1, 1600000000, 1600000000, 1600000000), (5, 'default', '5', 1, " +
        std::to_string(std::time(nullptr)) + ", 1600000000, 1600000000)");
    EXPECT_EQ(questions(), (Subjects{"ack", "attempts", "reserved_at"}));
    EXPECT_EQ(work_with({{"attempts", "attempt"}, {"reserved_at", "locked_at"}}), "14");
    EXPECT_EQ(ids(), "235");
}

using AdoptOnPostgres = Adopt;
ROWQ_CASES(AdoptOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(AdoptOnPostgres, asks_about_tables_that_only_look_plain) {
    const std::string status = "status text CHECK (status IN ('new', 'done', 'failed')), ";
    for (const auto& [columns, subject] : std::vector<std::pair<std::string, std::string>>{
             {status + "depends_on bigint[]", "data"},
             {status + "locked_until {time}", "running"},
             {status + "run_at {time} DEFAULT now()", "run_at"},
             {"run_at timestamp NOT NULL DEFAULT (now() AT TIME ZONE 'EST')", "time_zone"}}) {
        sql("DROP TABLE IF EXISTS t;CREATE TABLE t (id {key}, payload text, " + columns + ")");
        EXPECT_EQ(questions(), Subjects{subject});
    }
}

TEST_P(AdoptOnPostgres, pgmq) {
    id_ = "msg_id";
    sql("CREATE TABLE t (msg_id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, read_ct int NOT NULL DEFAULT 0, enqueued_at {time} NOT NULL DEFAULT now(), last_read_at {time}, vt {time} NOT NULL, message jsonb, headers jsonb);"
        "CREATE INDEX ON t (vt);INSERT INTO t (message, vt, read_ct, last_read_at) VALUES ('1', {past}, 0, NULL), ('2', {future}, 0, NULL), ('3', now() + '10 min', 1, now()), ('4', {past}, 1, {past})");
    EXPECT_EQ(
        questions(), (Subjects{"ack", "headers", "last_read_at", "payload", "read_ct", "vt"}));
    EXPECT_EQ(work_with({{"read_ct", "attempt"}, {"payload", "payload"}, {"vt", "due_at"}}), "14");
    EXPECT_EQ(ids(), "23");
}

TEST_P(AdoptOnPostgres, graphile_worker) {
    sql("CREATE TABLE t (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, job_queue_id int, task_id int NOT NULL, payload json NOT NULL DEFAULT '{}', priority smallint NOT NULL DEFAULT 0, run_at {time} NOT NULL DEFAULT now(),"
        " attempts smallint NOT NULL DEFAULT 0, max_attempts smallint NOT NULL DEFAULT 25 CHECK (max_attempts >= 1), last_error text, created_at {time} NOT NULL DEFAULT now(), updated_at {time} NOT NULL DEFAULT now(),"
        " key text UNIQUE CHECK (length(key) BETWEEN 1 AND 512), locked_at {time}, locked_by text, revision int NOT NULL DEFAULT 0, flags jsonb, is_available boolean NOT NULL GENERATED ALWAYS AS (locked_at IS NULL AND attempts < max_attempts) STORED);"
        "CREATE INDEX ON t (priority, run_at) INCLUDE (id, task_id, job_queue_id) WHERE is_available = true;"
        "CREATE INDEX ON t (priority, run_at) INCLUDE (id, task_id) WHERE is_available = true AND job_queue_id IS NULL;"
        "ALTER TABLE t ENABLE ROW LEVEL SECURITY;INSERT INTO t (task_id, payload) SELECT 1, to_json(n) FROM generate_series(1, 5) n;"
        "UPDATE t SET run_at = {future} WHERE id = 2;UPDATE t SET locked_at = now(), locked_by = 'w', attempts = 1 WHERE id = 3;UPDATE t SET attempts = 25 WHERE id = 4;UPDATE t SET job_queue_id = 1 WHERE id = 5");
    EXPECT_TRUE(questions().contains("max_attempts"));
    EXPECT_TRUE(proposal_.at("preview").is_null());
    EXPECT_EQ(
        work_with(
            {{"locked_at", "locked_at"},
             {"locked_by", "locked_by"},
             {"max_attempts", "where = 'attempts < max_attempts AND job_queue_id IS NULL'"}}),
        "1");
    EXPECT_EQ(ids(), "2345");
}

TEST_P(AdoptOnPostgres, que) {
    sql("CREATE TABLE t (priority smallint NOT NULL DEFAULT 100, run_at {time} NOT NULL DEFAULT now(), id {key}, job_class text NOT NULL, error_count int NOT NULL DEFAULT 0,"
        " last_error_message text, queue text NOT NULL DEFAULT 'default' CHECK (char_length(queue) <= 100), last_error_backtrace text, finished_at {time}, expired_at {time},"
        " args jsonb NOT NULL DEFAULT '[]', data jsonb NOT NULL DEFAULT '{}', job_schema_version int NOT NULL, kwargs jsonb NOT NULL DEFAULT '{}',"
        " CHECK (char_length(last_error_message) <= 500 AND char_length(last_error_backtrace) <= 10000), CHECK (jsonb_typeof(args) = 'array'), CHECK (jsonb_typeof(data) = 'object'),"
        " CHECK (char_length(CASE job_class WHEN 'Wrapper' THEN args -> 0 ->> 'job_class' ELSE job_class END) <= 200));"
        "CREATE INDEX ON t USING gin (args jsonb_path_ops);CREATE INDEX ON t USING gin (data jsonb_path_ops);CREATE INDEX ON t USING gin (kwargs jsonb_path_ops);"
        "CREATE INDEX ON t (job_schema_version, queue, priority, run_at, id) WHERE finished_at IS NULL AND expired_at IS NULL");
    EXPECT_TRUE(questions().contains("payload"));
    sql("INSERT INTO t (job_class, job_schema_version, args) SELECT 'Mail', 2, jsonb_build_array(n % 6) FROM generate_series(1, 6) n;"
        "UPDATE t SET run_at = {future} WHERE id = 2;UPDATE t SET finished_at = now() WHERE id = 3;UPDATE t SET expired_at = now(), error_count = 16 WHERE id = 4;UPDATE t SET queue = 'other' WHERE id = 5");
    EXPECT_TRUE(questions().contains("expired_at"));
    EXPECT_EQ(
        work_with(
            {{"payload", "payload"}, {"expired_at", "failed_at"}, {"error_count", "attempt"}}),
        "10");
    EXPECT_EQ(ids("finished_at IS NOT NULL"), "13");
    EXPECT_EQ(
        ids("expired_at IS NOT NULL AND length(last_error_message) BETWEEN 400 AND 500"), "6");
}

TEST_P(AdoptOnPostgres, django_tasks) {
    id_ = "args_kwargs::text";
    sql("CREATE TABLE t (id uuid PRIMARY KEY, status varchar(10) NOT NULL, enqueued_at {time} NOT NULL, started_at {time}, finished_at {time}, args_kwargs jsonb NOT NULL, priority int NOT NULL CHECK (priority BETWEEN -100 AND 100),"
        " task_path text NOT NULL, worker_ids jsonb NOT NULL, queue_name varchar(32) NOT NULL, backend_name varchar(32) NOT NULL, run_after {time} NOT NULL, return_value jsonb, exception_class_path text NOT NULL, traceback text NOT NULL);"
        "CREATE INDEX ON t (status, priority DESC, run_after, enqueued_at) WHERE status = 'READY';CREATE INDEX ON t (queue_name);CREATE INDEX ON t (backend_name);"
        "INSERT INTO t SELECT md5(n::text)::uuid, 'READY', now(), NULL, NULL, to_jsonb(n), n, 'app.mail', '[]', 'default', 'default', '9999-01-01 00:00+00', NULL, '', '' FROM generate_series(0, 7) n");
    EXPECT_TRUE(questions().contains("status"));
    sql("UPDATE t SET run_after = {past} WHERE priority = 2;UPDATE t SET run_after = {future} WHERE priority = 3;UPDATE t SET status = 'RUNNING', started_at = {past} WHERE priority = 4;"
        "UPDATE t SET status = 'SUCCESSFUL', finished_at = now() WHERE priority = 5;UPDATE t SET status = 'FAILED', finished_at = now() WHERE priority = 6;UPDATE t SET queue_name = 'other' WHERE priority = 7");
    EXPECT_TRUE(questions().contains("run_after"));
    const std::string filter =
        R"~(where = "(\"run_after\" <= CURRENT_TIMESTAMP OR \"run_after\" >= '2900-01-01')")~";
    expect_part(toml_, filter);
    EXPECT_EQ(
        work_with({{"run_after", filter}, {"payload", "payload"}, {"finished_at", "finished_at"}}),
        "210");
    EXPECT_EQ(ids("status = 'SUCCESSFUL' AND started_at <= finished_at"), "12");
    EXPECT_EQ(ids("status = 'FAILED' AND finished_at IS NOT NULL"), "06");
}

TEST_P(AdoptOnPostgres, river) {
    sql("CREATE TYPE s AS ENUM ('available', 'cancelled', 'completed', 'discarded', 'pending', 'retryable', 'running', 'scheduled');"
        "CREATE TABLE t (id {key}, state s NOT NULL DEFAULT 'available', attempt smallint NOT NULL DEFAULT 0, max_attempts smallint NOT NULL DEFAULT 25, attempted_at {time}, created_at {time} NOT NULL DEFAULT now(), finalized_at {time},"
        " scheduled_at {time} NOT NULL DEFAULT now(), priority smallint NOT NULL DEFAULT 1, args jsonb NOT NULL, attempted_by text[], errors jsonb[], kind text NOT NULL, metadata jsonb NOT NULL DEFAULT '{}', queue text NOT NULL DEFAULT 'default',"
        " tags varchar(255)[], unique_key bytea, unique_states bit(8), CHECK ((finalized_at IS NOT NULL) = (state IN ('cancelled', 'completed', 'discarded'))));"
        "CREATE INDEX ON t (state, queue, priority, scheduled_at, id);"
        "INSERT INTO t (kind, state, args, finalized_at) SELECT 'mail', v, to_jsonb(n), CASE WHEN n IN (2, 3, 4) THEN now() END FROM unnest(enum_range(NULL::s)) WITH ORDINALITY AS u(v, n);"
        "UPDATE t SET scheduled_at = {future} WHERE id = 8;UPDATE t SET attempt = 1, attempted_at = now() WHERE id IN (6, 7);INSERT INTO t (kind, args, queue) VALUES ('mail', '0', 'default'), ('mail', '9', 'other')");
    EXPECT_TRUE(questions().contains("state"));
    const Answers answers{
        {"state", "status"},
        {"scheduled_at", "due_at"},
        {"payload", "payload"},
        {"attempt", "attempt"},
        {"priority", "priority"},
        {"attempted_at", "started_at"},
        {"finalized_at", "finished_at"}};
    folder.write("rowq.toml", answered(toml_, answers));
    static_cast<void>(run(worker_ + "--dry-run 2>&1 | grep -o 'CREATE INDEX.*' > indexes"));
    for (const auto& index : lines("indexes")) sql(index);
    // River's scheduler locks the due jobs in these states, and waits for any that is locked already.
    const auto scheduler = another_session();
    const std::string due =
        "FROM t WHERE state IN ('retryable', 'scheduled') AND scheduled_at <= now()";
    sql("UPDATE t SET scheduled_at = {past} WHERE id = 6");
    const auto busy = start("exec " + worker_ + "--workers 3 --exec 'echo >> started; sleep 600'");
    ASSERT_TRUE(eventually_says("started", 2));
    scheduler->run("BEGIN");
    EXPECT_EQ(scheduler->one("SELECT id " + due + " FOR UPDATE NOWAIT"), "6");
    busy->signal(SIGKILL);
    scheduler->run(
        "UPDATE t SET state = 'available', scheduled_at = now() WHERE id IN (SELECT id " + due +
        "); COMMIT");
    EXPECT_EQ(work_with(answers), "106");
    EXPECT_EQ(run("grep 'CREATE INDEX' log").out, "");
    EXPECT_EQ(ids("state = 'completed'"), "136");
    EXPECT_EQ(ids("state = 'discarded'"), "49");
    EXPECT_EQ(run("rowq --config rowq.toml --table t redrive 9").status, 0);
    EXPECT_EQ(ids("state = 'discarded'"), "4");
}

TEST_P(AdoptOnPostgres, oban) {
    sql("CREATE TYPE s AS ENUM ('available', 'suspended', 'scheduled', 'executing', 'retryable', 'completed', 'discarded', 'cancelled');"
        "CREATE TABLE t (id {key}, state s NOT NULL DEFAULT 'available', queue text NOT NULL DEFAULT 'default', worker text NOT NULL, args jsonb NOT NULL DEFAULT '{}', errors jsonb[] NOT NULL DEFAULT '{}',"
        " attempt int NOT NULL DEFAULT 0, max_attempts int NOT NULL DEFAULT 20, inserted_at timestamp NOT NULL DEFAULT timezone('UTC', now()), scheduled_at timestamp NOT NULL DEFAULT timezone('UTC', now()),"
        " attempted_at timestamp, completed_at timestamp, attempted_by text[], discarded_at timestamp, priority int NOT NULL DEFAULT 0, tags text[] DEFAULT '{}', meta jsonb DEFAULT '{}', cancelled_at timestamp, CHECK (attempt BETWEEN 0 AND max_attempts),"
        " CHECK (max_attempts > 0), CHECK (char_length(worker) > 0 AND char_length(worker) < 128), CHECK (char_length(queue) > 0 AND char_length(queue) < 128));"
        "ALTER TABLE t ADD CHECK (priority >= 0) NOT VALID;"
        "CREATE INDEX ON t (state, cancelled_at);CREATE INDEX ON t (state, discarded_at);CREATE INDEX ON t USING gin (args);CREATE INDEX ON t USING gin (meta);"
        "CREATE INDEX ON t (state, queue, priority, scheduled_at, id);"
        "INSERT INTO t (worker, state, args) SELECT 'Mail', v, to_jsonb(n) FROM unnest(enum_range(NULL::s)) WITH ORDINALITY AS u(v, n);"
        "UPDATE t SET scheduled_at = {future} WHERE id = 3;UPDATE t SET attempt = 1, attempted_at = {past}, attempted_by = '{node,producer}' WHERE id BETWEEN 4 AND 7;"
        "UPDATE t SET completed_at = {past} WHERE id = 6;UPDATE t SET discarded_at = {past} WHERE id = 7;UPDATE t SET cancelled_at = {past} WHERE id = 8;"
        "INSERT INTO t (worker, args, queue) VALUES ('Mail', '0', 'default'), ('Mail', '9', 'other')");
    limit_ = " --max-attempts 20";
    EXPECT_TRUE(questions().contains("state"));
    EXPECT_EQ(
        work_with(
            {{"state", "status"},
             {"scheduled_at", "due_at"},
             {"payload", "payload"},
             {"attempted_at", "started_at"},
             {"completed_at", "processed_at"},
             {"discarded_at", "failed_at"}}),
        "10");
    EXPECT_EQ(ids("state = 'completed' AND attempted_at <= completed_at"), "16");
    EXPECT_EQ(
        ids("state = 'discarded' AND discarded_at IS NOT NULL AND completed_at IS NULL"), "79");

    // A failing job dies, whatever limit the CHECK gives its row.
    sql("DELETE FROM t;INSERT INTO t (id, worker, max_attempts) VALUES (1, 'Mail', 20), (2, 'Mail', 3)");
    const auto fail_always = worker_ + "--drain --backoff 0s..0s --exec 'echo >> failed; false'";
    expect_part(run("timeout 60 " + fail_always).err, "as with --max-attempts 20");
    EXPECT_EQ(run("timeout 60 " + fail_always + limit_).status, 0);
    EXPECT_EQ(ids("state = 'discarded'"), "12");
    EXPECT_EQ(lines("failed").size(), 40U);
}

}} // namespace rowq::test

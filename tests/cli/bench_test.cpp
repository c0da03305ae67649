// rowq bench: what it counts, and that it leaves nothing behind however it ends.
#include "cli/program_fixture.hpp"

#include <nlohmann/json.hpp>

#include <cstdlib>
#include <filesystem>
#include <sstream>

namespace rowq::test { namespace {

class BenchCommand : public CliTest {
protected:
    // Each step ends with its last job, however slow the machine is.
    static constexpr const char* brief = "rowq bench --jobs 5 --workers 2 --duration 10m ";

    [[nodiscard]] static bool on(Server server) { return GetParam().server == server; }
    [[nodiscard]] std::string url() const { return run("printf %s \"$ROWQ_DB\"").out; }

    // Starts a run that takes minutes and little CPU, and waits until it has pushed its backlog.
    [[nodiscard]] std::unique_ptr<Program> start_long_run(const std::string& claim) const {
        std::filesystem::remove(folder / "log");
        auto program = start(
            "exec rowq bench --jobs 500 --workers 1 --handler-time 1s --duration 10m --claim " +
            claim + " 2>log");
        EXPECT_TRUE(eventually_logs("measuring throughput"));
        return program;
    }

    // The bench tables, or on SQLite the files and directories that a run has added.
    [[nodiscard]] std::vector<std::string> leftovers() {
        if (!on(Server::sqlite))
            return session().column(
                "SELECT table_name FROM information_schema.tables WHERE table_name LIKE "
                "'rowq_bench%' AND table_schema = " +
                std::string(on(Server::postgres) ? "current_schema()" : "DATABASE()"));
        std::vector<std::string> names;
        const std::filesystem::path file = url().substr(std::string_view("sqlite:").size());
        for (const auto& entry : std::filesystem::directory_iterator(file.parent_path())) {
            const auto name = entry.path().filename().string();
            if (name.find("rowq") != std::string::npos) names.push_back(name);
        }
        return names;
    }

    static void expect_text(const std::string& output, const std::string& text) {
        EXPECT_NE(output.find(text), std::string::npos) << output;
    }
};
using BenchOnServers = BenchCommand;
using BenchOnPostgres = BenchCommand;
using BenchOnSqlite = BenchCommand;

ROWQ_CASES(BenchCommand, cases_of(ClaimStrategy::lease));
ROWQ_CASES(BenchOnServers, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));
ROWQ_CASES(BenchOnPostgres, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));
ROWQ_CASES(BenchOnSqlite, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(BenchCommand, measures_each_strategy_and_changes_nothing) {
    ASSERT_EQ(run("rowq push mine").status, 0);
    const auto ended = run(brief + std::string("--json"));
    ASSERT_EQ(ended.status, 0) << ended.err;
    std::vector<std::string> claims;
    std::istringstream output(ended.out);
    for (std::string line; std::getline(output, line);) {
        const auto result = nlohmann::json::parse(line);
        claims.push_back(result.at("claim"));
        for (const char* step : {"push", "throughput", "latency"})
            EXPECT_EQ(result.at(step).at("jobs"), 5) << line;
        EXPECT_LE(result.at("latency").at("p50_ms"), result.at("latency").at("p99_ms"));
    }
    EXPECT_EQ(claims, (std::vector<std::string>{"lease", "row-lock", "advisory"}));
    expect_text(ended.err, "rowq: advisory: measuring latency\n");
    EXPECT_EQ(ended.err.find('\r'), std::string::npos);
    EXPECT_TRUE(leftovers().empty());
    EXPECT_EQ(session().one("SELECT payload FROM rowq_jobs WHERE attempt = 1"), "mine");
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_tables"), 1);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_workers"), 0);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_counters"), 0);
}

TEST_P(BenchCommand, drops_its_table_and_then_ends_by_the_signal) {
    for (const auto& [number, claim] :
         {std::pair(SIGINT, "lease"), {SIGTERM, "row-lock"}, {SIGHUP, "advisory"}}) {
        const auto inherited = std::signal(SIGHUP, SIG_DFL); // the tests may run under nohup
        const auto program = start_long_run(claim);
        static_cast<void>(std::signal(SIGHUP, inherited));
        EXPECT_EQ(leftovers().size(), 1U);
        program->signal(number);
        program->signal(number);
        EXPECT_EQ(program->wait().status, 128 + number);
        EXPECT_TRUE(leftovers().empty()) << claim;
    }
}

TEST_P(BenchCommand, reports_the_table_of_another_run_and_leaves_it_alone) {
    start_long_run("lease").reset(); // SIGKILL
    const auto left = leftovers();
    ASSERT_EQ(left.size(), 1U);
    const auto ended = run(brief + std::string("--claim lease"));
    EXPECT_EQ(ended.status, 0) << ended.err;
    expect_text(ended.err, "another run created " + left.front());
    expect_text(ended.err, on(Server::sqlite) ? "delete the directory /" : "run DROP TABLE");
    EXPECT_EQ(leftovers(), left);
}

TEST_P(BenchOnServers, fails_and_drops_its_table_after_a_lost_connection) {
    const auto program = start_long_run("row-lock");
    ASSERT_TRUE(eventually([&] {
        if (run("grep -q dropping log").status == 0) return true;
        terminate_sessions(session());
        return false;
    }));
    const auto ended = program->wait();
    EXPECT_EQ(ended.status, 1);
    EXPECT_EQ(ended.out, "");
    EXPECT_TRUE(leftovers().empty());
}

// On MySQL and MariaDB, the user may do everything but drop a table.
TEST_P(BenchOnServers, creates_nothing_without_the_privileges) {
    const bool postgres = on(Server::postgres);
    const auto name = session().one(postgres ? "SELECT current_database()" : "SELECT DATABASE()");
    const auto user = "b" + name.substr(name.size() - std::min<std::size_t>(name.size(), 30));
    session().run("CREATE USER " + user + (postgres ? "" : " IDENTIFIED BY 'p'"));
    session().run(
        postgres ? "REVOKE CREATE ON SCHEMA public FROM PUBLIC"
                 : "GRANT CREATE, SELECT, INSERT, UPDATE, DELETE ON " + name + ".* TO " + user);
    const auto as_user =
        postgres ? "PGOPTIONS=-crole=" + user + " "
                 : "ROWQ_DB='mysql://" + user + ":p" + url().substr(url().find('@')) + "' ";
    const auto ended = run(as_user + brief);
    EXPECT_EQ(ended.status, 1);
    expect_text(ended.err, "grant the privileges");
    EXPECT_TRUE(leftovers().empty());
    session().run("DROP USER " + user);
}

TEST_P(BenchOnPostgres, skips_a_strategy_that_a_pooler_rules_out) {
    const char* proxy = std::getenv("ROWQ_TEST_PGBOUNCER");
    ROWQ_SKIP_IF(missing_pgbouncer());
    const auto pooled = with_database(proxy, session().one("SELECT current_database()"));
    const auto command = brief + ("--db '" + pooled + "' --claim advisory");
    const auto ended = run(command + " --claim lease");
    EXPECT_EQ(ended.status, 0) << ended.err;
    expect_text(ended.out, "\nlease ");
    expect_text(ended.out, "advisory was skipped: the advisory strategy cannot be combined");
    const auto alone = run(command + " --json");
    EXPECT_EQ(alone.status, 1);
    expect_text(nlohmann::json::parse(alone.out).at("skipped"), "transaction-pooling proxy");
    EXPECT_TRUE(leftovers().empty());
}

TEST_P(BenchOnPostgres, refuses_a_table_that_logical_replicas_would_get) {
    session().run("CREATE PUBLICATION everything FOR ALL TABLES");
    const auto ended = run(brief);
    EXPECT_EQ(ended.status, 1);
    expect_text(ended.err, "the publication everything");
    EXPECT_TRUE(leftovers().empty());
    const auto agreed = run(brief + std::string("--claim lease --allow-replication"));
    EXPECT_EQ(agreed.status, 0) << agreed.err;
}

TEST_P(BenchOnSqlite, never_opens_the_given_file) {
    ASSERT_EQ(run("mkdir 'a?%' && echo 'no database' > 'a?%/app.db'").status, 0);
    const auto ended = run(brief + std::string("--quiet --db 'sqlite:a%3F%25/app.db?mode=rw'"));
    EXPECT_EQ(ended.status, 0);
    EXPECT_EQ(ended.err, "");
    EXPECT_TRUE(ended.out.starts_with("CLAIM ")) << ended.out;
    EXPECT_EQ(run("ls -A 'a?%' && cat 'a?%/app.db'").out, "app.db\nno database\n");
}

TEST_P(BenchOnSqlite, cleans_up_if_its_output_is_closed) {
    EXPECT_EQ(run(brief + std::string("--json >&- 2>&-")).status, 1);
    EXPECT_TRUE(leftovers().empty());
}

TEST_P(BenchOnSqlite, rejects_invalid_options) {
    for (const std::string options :
         {"--table rowq_jobs", "--duration 1h", "--handler-time 1s", "--payload-size 1",
          "--workers 0", "--jobs -1", "--claim fastest"})
        EXPECT_EQ(run("rowq bench " + options).status, 2) << options;
    expect_text(run("rowq bench --db sqlite::memory:").err, "name a writable file");
    expect_text(run("rowq bench --db sqlite:nowhere/app.db").err, "cannot create a directory");
}

}} // namespace rowq::test

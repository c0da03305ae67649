// rowq doctor: its output, exit status and choice of tables.
#include "cli/program_fixture.hpp"

#include <nlohmann/json.hpp>

#include <sstream>

namespace rowq::test { namespace {

class DoctorCommand : public CliTest {
protected:
    [[nodiscard]] static std::vector<nlohmann::json> objects_in(const std::string& output) {
        std::vector<nlohmann::json> objects;
        std::istringstream stream(output);
        for (std::string line; std::getline(stream, line);)
            objects.push_back(nlohmann::json::parse(line));
        return objects;
    }
    // The code of the most severe finding.
    [[nodiscard]] std::string worst_finding(const std::string& options) const {
        const auto ended = run("rowq doctor --json " + options);
        EXPECT_EQ(ended.status, 1) << ended.err;
        return objects_in(ended.out).at(0).at("findings").at(0).at("code");
    }
};
using DoctorCommandOnSqlite = DoctorCommand;

ROWQ_CASES(DoctorCommand, cases_of(ClaimStrategy::lease));
ROWQ_CASES(DoctorCommandOnSqlite, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::row_lock;
           }));

TEST_P(DoctorCommand, reports_tables_and_databases_that_it_cannot_use) {
    session().run("CREATE TABLE foreign_jobs (id integer PRIMARY KEY)");
    EXPECT_EQ(worst_finding("--table nowhere"), "missing_table");
    EXPECT_EQ(worst_finding("--table foreign_jobs"), "invalid_setup");
    const std::string url =
        of(GetParam().server, "postgresql://me:hunter2@127.0.0.1:1/db", "sqlite:gone.db",
           "mysql://me:hunter2@127.0.0.1:1/db");
    EXPECT_EQ(worst_finding("--db " + url), "unreachable");
    EXPECT_EQ(run("rowq doctor --db " + url + " 2>&1").out.find("hunter2"), std::string::npos);
    EXPECT_EQ(run("test -e gone.db").status, 1);
}

TEST_P(DoctorCommand, prints_statements_with_their_plans) {
    const auto text = run("rowq doctor --sql");
    EXPECT_EQ(text.status, 0) << text.err;
    EXPECT_TRUE(text.out.starts_with("-- rowq_jobs: claim\n")) << text.out;
    const auto claim = objects_in(run("rowq doctor --sql --json").out).at(0);
    EXPECT_EQ(claim.at("name"), "claim");
    EXPECT_NE(claim.at("plan").get<std::string>().find("rowq_jobs_claim"), std::string::npos);
    EXPECT_NE(text.out.find(claim.at("sql").get<std::string>()), std::string::npos);
}

TEST_P(DoctorCommandOnSqlite, exits_with_1_and_prints_the_evidence_and_the_fix) {
    const auto healthy = run("rowq doctor");
    EXPECT_EQ(healthy.status, 0) << healthy.out;
    EXPECT_TRUE(healthy.out.starts_with("rowq_jobs is healthy: 0 errors, 0 warnings"));
    EXPECT_EQ(run("rowq doctor --quiet").out, "");

    session().run("INSERT INTO rowq_jobs (queue, payload) VALUES ('a' || char(27) || '[2J', '')");
    EXPECT_EQ(run("rowq doctor --max-due-age 1h").status, 0);
    const auto sick = run("rowq doctor --max-due-age 0s");
    EXPECT_EQ(sick.status, 1);
    EXPECT_TRUE(sick.out.starts_with(
        "warning no_worker: a queue has due jobs but no live worker\n  queue: a?[2J\n"))
        << sick.out;
    EXPECT_NE(sick.out.find("\n  fix: Start its workers"), std::string::npos);
    EXPECT_EQ(sick.out.find('\x1b'), std::string::npos);
    EXPECT_EQ(run("rowq doctor --max-due-age soon").status, 2);
}

TEST_P(DoctorCommandOnSqlite, examines_each_configured_table) {
    std::ofstream(folder / "rowq.toml")
        << "[[table]]\nname = 'absent'\nid = 'id'\npayload = 'payload'\n"
           "[[subscription]]\nexec = 'true'\nmax_attempts = 2\ndead_letter = 'failed'\n";
    const auto all = run("rowq doctor --json --max-due-age 0s --config rowq.toml");
    EXPECT_EQ(all.status, 1) << all.err;
    const auto reports = objects_in(all.out);
    ASSERT_EQ(reports.size(), 2U) << all.err;
    EXPECT_EQ(reports[0].at("table"), "absent");
    EXPECT_EQ(reports[0].at("healthy"), false);
    EXPECT_EQ(reports[1].at("healthy"), true);
    EXPECT_EQ(run("rowq doctor --config rowq.toml --table rowq_jobs").status, 0);
}

TEST_P(DoctorCommandOnSqlite, leaves_database_files_as_they_are) {
    ASSERT_EQ(run("mkdir d && rowq init --claim advisory --db sqlite:d/wal.db").status, 0);
    session().run("VACUUM INTO " + literal(folder / "d/journal.db")); // not in WAL mode
    const auto before = run("cksum d/*").out;
    for (const std::string url : {"sqlite:d/wal.db", "sqlite:d/journal.db?mode=rwc"})
        EXPECT_EQ(run("rowq doctor --db '" + url + "'").status, 0) << url;
    EXPECT_EQ(run("cksum d/* 2>&1").out, before);
}

}} // namespace rowq::test

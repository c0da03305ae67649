// SQLite databases that earlier versions have written. For rowq 0.11, tests/guides/upgrade_test.py runs that version
// itself, on all databases.
#include "cli/program_fixture.hpp"
#include "support/paths.hpp"

#include <sstream>

namespace rowq::test { namespace {

class DatabaseOfVersion011 : public CliTest {
protected:
    void SetUp() override {
        CliTest::SetUp();
        baseline = shape();
        ASSERT_EQ(run("rowq uninstall").status, 0);
        std::ostringstream dump;
        dump << std::ifstream(source_folder() + "/tests/cli/data/version_0_11.sql").rdbuf();
        session().run(dump.str());
        // The outcome must not depend on the age of the dump.
        session().run(
            "UPDATE rowq_workers SET heartbeat_ms = 1; UPDATE rowq_promises SET check_us = 9e15;"
            "UPDATE rowq_jobs SET locked_until = '2000-01-01 00:00:00.000000' WHERE id = 9;"
            "UPDATE rowq_jobs SET retry_after = '2000-01-01 00:00:00.000000' WHERE id >= 9");
    }

    // The columns and indexes of the control tables.
    [[nodiscard]] std::vector<std::string> shape() {
        return session().column(
            "SELECT m.name || coalesce(' ' || c.name || c.type || c.pk, '') FROM sqlite_master m LEFT JOIN"
            " pragma_table_info(m.name) c WHERE m.name LIKE 'rowq%' AND tbl_name <> 'rowq_jobs' ORDER BY 1");
    }
    void expect_refusal(const std::string& command, const std::string& reason) {
        const auto before = shape();
        EXPECT_PRED_FORMAT2(testing::IsSubstring, reason, run(command).err);
        EXPECT_EQ(shape(), before);
    }

    std::vector<std::string> baseline;
};
ROWQ_CASES(DatabaseOfVersion011, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(DatabaseOfVersion011, gets_the_baseline_and_keeps_its_jobs) {
    expect_refusal(work("--exec true"), "rowq migrate");
    expect_refusal("rowq init", "rowq migrate");
    expect_refusal("rowq push x", "rowq migrate");
    ASSERT_EQ(run("rowq migrate").err, "");
    EXPECT_EQ(shape(), baseline);
    const auto worker = start("touch fixed; exec " + work(R"sh(--exec 'eval "$(cat)"')sh"));
    const auto ended = run(R"sh(set -e
        { rowq redrive 4 5; rowq retry 6 8; } >/dev/null
        rowq result --timeout 60s --raw 4 5 6 7 8 9 10 11)sh");
    EXPECT_EQ(ended.out, "late\nredriven\nscheduled\ndependent\nretried\ncrashed\ndeferred\ndue\n")
        << ended.err;
}

TEST_P(DatabaseOfVersion011, a_dead_job_repeats_its_steps_only_if_an_operator_asks) {
    session().run("DELETE FROM rowq_jobs WHERE id > 5"); // draining would wait for their retries
    const auto drain = work(R"sh(--drain --max-attempts 1 --exec 'eval "$(cat)"')sh");
    const auto first = run("rowq migrate && touch fixed && rowq redrive 2 && " + drain);
    EXPECT_PRED_FORMAT2(testing::IsSubstring, " 0 done", first.err);
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "charge (rowq 0.11)", first.err);
    const auto second =
        run("rowq redrive 2 --from-step 'charge (rowq 0.11)' && " + drain + " && rowq result 2");
    EXPECT_PRED_FORMAT2(testing::IsSubstring, "paid", second.out) << second.err;
}

TEST_P(DatabaseOfVersion011, keeps_what_was_hidden_in_other_rows) {
    session().run(
        "INSERT INTO rowq_counters VALUES ('t', 60000, 'q', 5, 2, 0, 0, 0, 0, 0), ('t', 60001, 'q', 0, 3, 0, 0, 0, 0, 0);"
        "INSERT INTO rowq_requests VALUES ('rowq_jobs', 'r', '9', 'mark_dead', 0, 0);"
        "INSERT INTO rowq_tables VALUES ('a', '+format-2', NULL, NULL), ('b', 'lease+format-2', NULL, 'strict');"
        "DELETE FROM rowq_pauses");
    ASSERT_EQ(run("rowq migrate").err, "");
    EXPECT_EQ(
        session().one(
            "SELECT group_concat(succeeded || dropped) FROM rowq_counters WHERE table_name = 't'"),
        "23");
    EXPECT_EQ(session().one("SELECT group_concat(job_id) FROM rowq_cancel_requests"), "9");
    EXPECT_EQ(session().one("SELECT group_concat(queue) FROM rowq_pauses"), "paused");
    EXPECT_EQ(
        session().one(
            "SELECT group_concat(claim || ' ' || coalesce(job_order, '')) FROM rowq_tables WHERE table_name < 'c'"),
        "lease queue");
    EXPECT_EQ(session().one("SELECT name FROM rowq_schedules WHERE progress <> ''"), "added");
}

TEST_P(DatabaseOfVersion011, is_not_converted_while_it_is_in_use) {
    session().run("UPDATE rowq_jobs SET failed_at = NULL WHERE id = 2");
    expect_refusal("rowq migrate", "beginning with job 2 ");
    session().run("DELETE FROM rowq_migrations WHERE version > 13");
    expect_refusal("rowq migrate", "older than rowq 0.11");
    session().run("INSERT INTO rowq_workers VALUES ('other', 'x', 'old:1', '0.11.0', '{}', 9e12)");
    expect_refusal("rowq migrate", "worker old:1 runs rowq 0.11.0");
}

class DatabaseOfVersion1 : public CliTest {};
ROWQ_CASES(DatabaseOfVersion1, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

// Every later version must pass this with the same file.
TEST_P(DatabaseOfVersion1, keeps_its_jobs_steps_and_settings) {
    ASSERT_EQ(run("rowq uninstall").status, 0);
    std::ostringstream dump;
    dump << std::ifstream(source_folder() + "/tests/cli/data/version_1_0.sql").rdbuf();
    session().run(dump.str());
    // The outcome must not depend on the age of the dump.
    session().run(
        "UPDATE rowq_workers SET heartbeat_ms = 1;"
        "UPDATE rowq_promises SET check_us = 9e15; UPDATE rowq_promises SET keep_ms = 3e12 WHERE keep_ms > 0;"
        "UPDATE rowq_jobs SET locked_until = '2000-01-01 00:00:00.000000' WHERE id = 9;"
        "UPDATE rowq_jobs SET retry_after = '2000-01-01 00:00:00.000000' WHERE id BETWEEN 9 AND 11");
    ASSERT_EQ(run("rowq migrate").err, "");
    const auto settings = run("rowq stats; rowq limit; rowq schedule ls").out;
    for (const char* name : {"paused", "overridden", "added"})
        EXPECT_PRED_FORMAT2(testing::IsSubstring, name, settings);

    const auto workers = start(
        "touch fixed; exec " + work(R"sh(--queue default --queue steps --exec 'eval "$(cat)"')sh"));
    const auto ended = run(R"sh(set -e
        { rowq redrive 2 4 5; rowq retry 6 8; rowq signal 12 go resumed; } >/dev/null
        rowq result --timeout 60s --raw 1 2 4 5 6 7 8 9 10 11 12)sh");
    EXPECT_EQ(
        ended.out,
        "done\npaid\nlate\nredriven\nscheduled\ndependent\nretried\ncrashed\ndeferred\ndue\nstored\nresumed\n")
        << ended.err;
}

}} // namespace rowq::test

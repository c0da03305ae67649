// Databases in a stored format: that of version 1 keeps working, and an unknown one is refused.
#include "cli/program_fixture.hpp"
#include "support/paths.hpp"

#include <sstream>

namespace rowq::test { namespace {

using DatabaseOfUnknownVersion = CliTest;
ROWQ_CASES(DatabaseOfUnknownVersion, cases_of(ClaimStrategy::lease));

TEST_P(DatabaseOfUnknownVersion, is_refused_and_stays_as_it_is) {
    session().run("DROP TABLE rowq_migrations");
    session().run("CREATE TABLE rowq_migrations (version integer PRIMARY KEY)");
    for (const std::string& command : std::vector<std::string>{
             "rowq migrate", "rowq init", "rowq uninstall", "rowq push x", "rowq stats",
             work("--drain --exec true")}) {
        const auto ended = run(command);
        EXPECT_NE(ended.status, 0) << command;
        EXPECT_PRED_FORMAT2(testing::IsSubstring, "of an unknown version", ended.err) << command;
    }
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_migrations"), 0);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 0);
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

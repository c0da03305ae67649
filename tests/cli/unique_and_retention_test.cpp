// rowq push --unique-key, and the retention options of rowq work.
#include "cli/program_fixture.hpp"

#include <csignal>
#include <string>

namespace rowq::test { namespace {

using UniqueCommand = CliTest;

ROWQ_CASES(UniqueCommand, cases_of(ClaimStrategy::lease));

TEST_P(UniqueCommand, reports_each_outcome) {
    EXPECT_EQ(run("rowq push a --unique-key k --unique-window 1d").out, "1 inserted\n");
    EXPECT_EQ(
        run("rowq push b --unique-key k --unique-window 1d --json").out,
        "{\"id\":1,\"outcome\":\"duplicate\"}\n");
    EXPECT_EQ(
        run(R"(printf 'k\tc\td\nl\te\nl\tf\n' | rowq push --unique-lines --on-conflict replace)")
            .out,
        "2 replaced\n3 duplicate\n3 inserted\n");
    EXPECT_EQ(
        session().column("SELECT payload FROM rowq_jobs ORDER BY id"),
        (std::vector<std::string>{"c\td", "f"}));
    EXPECT_NE(run("rowq show 3 --json").out.find(R"("unique_key":"l")"), std::string::npos);
    EXPECT_EQ(run("rowq push a --on-conflict follow").status, 2);
    EXPECT_EQ(run("echo no tab | rowq push --unique-lines").status, 2);
}

TEST_P(UniqueCommand, works_on_an_adopted_table) {
    const auto ended =
        run("rowq init --quiet --table mine && rowq adopt mine > mine.toml && "
            "rowq --config mine.toml --table mine push a --queue q --unique-key k && "
            "rowq --config mine.toml --table mine work --queue q --exec cat --drain");
    EXPECT_EQ(ended.out, "1 inserted\na") << ended.err;
}

using RetentionOptions = CliTest;

ROWQ_CASES(RetentionOptions, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(RetentionOptions, come_from_the_command_line_or_the_file) {
    const auto refused = run(work("--exec true --keep-done 7d"));
    EXPECT_EQ(refused.status, 1);
    EXPECT_NE(refused.err.find("processed_at"), std::string::npos) << refused.err;

    ASSERT_EQ(run("rowq push --quiet a").status, 0);
    std::ofstream(folder / "rowq.toml")
        << "[[subscription]]\nexec = 'false'\nmax_attempts = 1\nkeep_dead = '0s'\n";
    const auto worker = start("exec rowq work --config rowq.toml 2>log");
    EXPECT_TRUE(
        eventually([&] { return session().number("SELECT count(*) FROM rowq_jobs") == 0; }));
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
}

}} // namespace rowq::test

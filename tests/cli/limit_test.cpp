// rowq limit, and the limits of a configuration file.
#include "cli/http_client.hpp"
#include "cli/program_fixture.hpp"

#include <string>

namespace rowq::test { namespace {

using LimitCommand = CliTest;
ROWQ_CASES(LimitCommand, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(LimitCommand, changes_only_the_values_that_are_given) {
    EXPECT_EQ(run("rowq limit --json").out, "");
    EXPECT_EQ(
        run("rowq limit --queue mail --concurrency 3").out, "limited queue mail to 3 at once\n");
    EXPECT_EQ(
        run("rowq limit --queue mail --rate 600/60s --burst 20").out,
        "limited queue mail to 3 at once and 600/m with a burst of 20\n");
    EXPECT_EQ(
        run("rowq limit | tr -s ' '").out,
        "QUEUE PER CONCURRENCY IN USE RATE BURST REACHED SET BY\nmail queue 3 0 600/m 20 no operator\n");
    EXPECT_EQ(
        run("rowq limit --queue mail --concurrency off --json").out,
        R"({"burst":20,"effective_burst":20,"per_partition_key":false,"queue":"mail","rate":"600/m"})"
        "\n");
    EXPECT_EQ(run("rowq limit --queue mail --delete").out, "deleted the limit of queue mail\n");
    for (const std::string options :
         {"--concurrency 0", "--rate 5", "--rate 0/s", "--rate 5/x", "--burst 2"})
        EXPECT_EQ(run("rowq limit " + options).status, 2) << options;
    if (GetParam().server == Server::sqlite) session().run("DROP INDEX rowq_jobs_keyed");
    session().run("ALTER TABLE rowq_jobs DROP COLUMN partition_key");
    EXPECT_NE(
        run("rowq limit --per-partition-key --concurrency 1").err.find("needs a partition key"),
        std::string::npos);
}

TEST_P(LimitCommand, a_worker_declares_the_limits_of_its_file_and_reports_them) {
    folder.write("rowq.toml", "[[limit]]\nconcurrency = 2\nrate = \"1/h\"\n");
    ASSERT_EQ(run("rowq push a && rowq push b").status, 0);
    const auto worker =
        start("exec " + work("--config rowq.toml --exec 'echo >> ran' --listen 127.0.0.1:0 2>log"));
    ASSERT_TRUE(eventually_says("ran", 1));
    EXPECT_NE(run("rowq explain 2").out.find("Rate limited until 2"), std::string::npos);

    const auto line = lines("log").at(0);
    const auto port = static_cast<std::uint16_t>(std::stoi(line.substr(line.rfind(':') + 1)));
    EXPECT_TRUE(eventually([&] {
        return http_round_trip(port, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n")
                   .body.find(
                       R"(rowq_limit_reached{table="rowq_jobs",queue="default",per="queue"} 1)") !=
               std::string::npos;
    }));
    ASSERT_EQ(run("rowq limit --rate off").status, 0);
    EXPECT_TRUE(eventually_says("ran", 2));

    folder.write("bad.toml", "[[limit]]\nburst = 2\n");
    EXPECT_NE(run("rowq work --config bad.toml").err.find("burst needs a rate"), std::string::npos);
}

}} // namespace rowq::test

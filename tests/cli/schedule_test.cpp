// rowq schedule, and [[schedule]] in the configuration file.
#include "cli/http_client.hpp"
#include "cli/program_fixture.hpp"

#include <nlohmann/json.hpp>

namespace rowq::test { namespace {

class ScheduleCommands : public CliTest {
protected:
    void expect_output(const std::string& command, int status, const std::string& words) const {
        const auto ended = run("rowq " + command);
        EXPECT_EQ(ended.status, status) << command << ": " << ended.err;
        EXPECT_NE((ended.out + ended.err).find(words), std::string::npos)
            << command << ": " << ended.out << ended.err;
    }
};
ROWQ_CASES(ScheduleCommands, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(ScheduleCommands, manage_a_schedule) {
    const std::string add =
        "schedule add report --cron '30 2 1 1 *' --time-zone Asia/Kolkata --header a=b";
    expect_output("schedule ls", 0, "There are no schedules");
    expect_output(add + " hello", 0, "-01-01 02:30:00 +05:30\n");
    expect_output(add + " hello", 0, "schedule report unchanged");
    expect_output("schedule next report --count 1 --json", 0, "-12-31 21:00:00.000000Z");
    expect_output("schedule next --every 1h --db nowhere", 0, ":00:00 +00:00  in ");
    expect_output("schedule pause report", 0, "schedule report paused");
    expect_output("schedule run report --json", 0, R"({"id":1})");
    expect_output(
        "schedule ls | tr -s ' '", 0, "report 30 2 1 1 * Asia/Kolkata default - paused -");
    expect_output("schedule resume report --json", 0, R"("changed":true)");
    const auto listed = nlohmann::json::parse(run("rowq schedule ls --json").out);
    EXPECT_EQ(listed.at("last_job"), "1");
    EXPECT_EQ(listed.at("headers").at("a"), "b");
    expect_output("schedule delete report", 0, "deleted");

    expect_output("schedule delete report", 1, "there is no schedule \"report\"");
    expect_output("schedule run report", 1, "no such schedule");
    expect_output("schedule add x p", 2, "pass --cron or --every");
    expect_output("schedule add x --cron '61 * * * *' p", 2, "from 0 to 59");
    expect_output(
        "schedule add x --cron @daily --time-zone Berlin p", 2, "no time zone \"Berlin\"");
    expect_output("schedule add x --every 1h --column nope=1 p", 1, "no column \"nope\"");
}

TEST_P(ScheduleCommands, in_the_configuration_file_run_with_their_variables) {
    folder.write("bad.toml", "[[schedule]]\nname = 'x'\ncron = '0 0 31 2 *'\n");
    expect_output("work --config bad.toml", 1, "bad.toml:1:1: the cron expression");
    folder.write(
        "rowq.toml", "[[schedule]]\nname = 'tick'\nevery = '1s'\npayload = 'p'\noverlap = 'skip'\n"
                     "headers = { a = 'b' }\n[[subscription]]\n"
                     "exec = 'echo $ROWQ_SCHEDULE $(cat) $ROWQ_SCHEDULED_AT >> ran'\n");
    const auto worker =
        start("exec rowq work --config rowq.toml --listen 127.0.0.1:0 --quiet 2> log");
    ASSERT_TRUE(eventually_says("ran", 1));
    const auto line = lines("ran").at(0);
    EXPECT_TRUE(line.starts_with("tick p 2") && line.ends_with(".000Z")) << line;

    const auto address = lines("log").at(0);
    const auto port = static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1)));
    EXPECT_TRUE(eventually([&] {
        const auto body =
            http_round_trip(port, "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n").body;
        return body.find(R"(rowq_schedules{table="rowq_jobs",state="active"} 1)") !=
                   std::string::npos &&
               body.find("rowq_jobs_pushed_total{") != std::string::npos;
    }));
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
}

}} // namespace rowq::test

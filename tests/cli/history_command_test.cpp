// rowq history, rowq push-again, the runs in rowq show, and how a command's output gets there.
#include "cli/program_fixture.hpp"
#include "duration.hpp"

#include <rowq/internal/text.hpp>

#include <nlohmann/json.hpp>

#include <cstdlib>
#include <ctime>
#include <iostream>

namespace rowq::test { namespace {

class HistoryCli : public CliTest {
protected:
    // Expects the status, and `text` in either stream.
    void expect_text(const std::string& command, const std::string& text, int status = 0) const {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, status) << command << ": " << ended.err;
        EXPECT_NE((ended.out + ended.err).find(text), std::string::npos)
            << command << ": " << ended.out << ended.err;
    }
    [[nodiscard]] std::string found(const std::string& options) const {
        EXPECT_EQ(run("rowq history --json >found " + options).status, 0) << options;
        std::string text;
        for (const auto& line : lines("found")) {
            const auto record = nlohmann::json::parse(line);
            text += record.at("job").dump() + ":" + record.value("outcome", "") + " ";
        }
        return text;
    }
    [[nodiscard]] std::string log_of(const std::string& id) const {
        return nlohmann::json::parse(run("rowq history --json --limit 1 " + id).out)
            .value("log", "");
    }
};
ROWQ_CASES(HistoryCli, cases_of(ClaimStrategy::lease));

using CommandLogs = HistoryCli;
ROWQ_CASES(CommandLogs, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(HistoryCli, finds_a_finished_job_and_pushes_it_again) {
    expect_text("rowq history", "the history is empty");
    expect_text("rowq push --kind mail --unique-key k ada && rowq push-again 1", "run twice", 1);
    expect_text(work("--drain --exec 'echo \"sent to $(cat)\"'"), "sent to ada");
    expect_text("rowq push bob && " + work("--drain --exec 'exit 65'"), "1 dead");
    EXPECT_EQ(found("--since yesterday --queue default --host $(uname -n)"), "2:dead 1:succeeded ");
    for (const char* filter :
         {"1", "--kind mail", "--key k", "--search 'to ada'", "--outcome lost,succeeded",
          "--cursor $(rowq history --limit 1 2>&1 | sed -n 's/.*--cursor //p')"})
        EXPECT_EQ(found(filter), "1:succeeded ") << filter;
    EXPECT_EQ(found("--outcome failures"), "2:dead ");
    expect_text("rowq history --until 1h", "no run matches; the history goes back to 2");
    expect_text("rowq history --search ada --logs", "sent to ada");
    expect_text("rowq show 1", "sent to ada");
    expect_text("rowq show 1 --json", R"("state":"done")");
    expect_text("rowq show 99", "the history goes back", 1);
    expect_text("rowq push-again 1 && rowq push-again 1", "3\n3 duplicate\n");
    expect_text("rowq push-again 99", "no record", 1);

    EXPECT_EQ(run("rowq show 2").out.find("FAILURES"), std::string::npos);
    session().run("DROP TABLE rowq_history");
    expect_text("rowq show 2", "exit status 65");
    expect_text("rowq history", "rowq migrate", 1);
}

TEST_P(CommandLogs, erase_reports_each_job_and_fails_if_it_skips_one) {
    expect_text("rowq push ada && rowq push bob && " + work("--drain --exec 'echo cc ada'"), "");
    for (const std::string wrong : {"", "--search ''", "1 --key k"})
        expect_text("rowq erase " + wrong, "", 2);
    expect_text(
        "rowq erase --search ada --dry-run", "job 1 would be erased\njob 2 would be skipped");
    expect_text(
        "rowq erase --search ada --json",
        R"("erased":[1],"notes":[],"remaining":[],"skipped":[{"id":2,)", 1);
    expect_text("rowq erase 1 2", "job 2 erased\n");
    expect_text("rowq erase --search ada", "no job matches");
}

TEST_P(CommandLogs, settings_apply_to_a_queue_or_the_table) {
    for (const std::string wrong :
         {"--since soon", "--since today --until today", "--outcome fine", "--search ''",
          "--queue a settings --disable", "settings --kind a --disable", "settings --log-bytes -1",
          "settings --queue a --max-age 1d", "settings --reset --disable"})
        expect_text("rowq history " + wrong, "", 2);
    expect_text(
        "rowq history settings --max-age 30d --max-bytes 2MB | tr -s ' '",
        "(table) yes 8192 4096 30d 2000000");
    expect_text("rowq history settings --queue default --disable --json", R"("enabled":false)");
    const auto run_one = "rowq push x && " + work("--drain --exec cat");
    expect_text(run_one + " && rowq history", "is off for queue default");
    expect_text("rowq history settings --queue default --reset && " + run_one, "");
    EXPECT_EQ(found(""), "2:succeeded ");
    expect_text(
        "rowq history settings --payload-bytes 0 && " + run_one + " && rowq history --search y",
        "were cut");
}

TEST_P(CommandLogs, only_standard_error_gets_the_id_and_a_result_is_no_log) {
    const auto command =
        work(R"(--quiet --drain --exec 'printf "o\\377"; printf "a\\nb" >&2; printf c >&2')");
    const auto ended = run("rowq push --quiet x && " + command);
    EXPECT_EQ(ended.out, "o\377");
    EXPECT_EQ(ended.err, "[job 1] a\n[job 1] bc\n");
    EXPECT_NE(log_of("1").find('o'), std::string::npos);
    EXPECT_EQ(run("rowq push --quiet --result x && " + command + " && rowq result 2").out, "o\377");
    EXPECT_EQ(log_of("2"), "a\nbc\n");

    const auto batch =
        run("seq 2 | rowq push --quiet --lines && " +
            work("--quiet --drain --batch 2 --exec 'seq 50000 >&2'"));
    EXPECT_TRUE(batch.err.starts_with("[job 3 +1] 1\n"));
    EXPECT_TRUE(log_of("4").ends_with("\n49999\n50000\n"));
}

TEST_P(CommandLogs, a_job_whose_output_is_lost_is_not_done) {
    for (const std::string command : {"cat", "yes"})
        expect_text(
            "rowq push x && " + work("--drain --max-attempts 1 >/dev/full --exec " + command),
            "standard output cannot be written");
    EXPECT_EQ(found(""), "2:dead 1:dead ");
}

TEST(PastTimes, times_are_local_also_across_a_clock_change) {
    const auto check = [] {
        setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
        tzset();
        const auto now = parse_timestamp("2026-03-29 22:30:00").value();
        for (const char* text :
             {"today", "yesterday", "2h", "2026-01-05", "2026-07-05T10:30", "2026-07-05 10:30Z"})
            std::cerr << format_timestamp(cli::parse_past_time("", text, now)).substr(5, 11) << ',';
        std::_Exit(0);
    };
    EXPECT_EXIT(
        check(), testing::ExitedWithCode(0),
        "03-29 22:00,03-28 23:00,03-29 20:30,01-04 23:00,07-05 08:30,07-05 10:30,");
}

}} // namespace rowq::test

// Tests the history checker. Line format: event, pid, time, job id, attempt, details.
#include "support/history.hpp"
#include "support/sqlite_files.hpp"

#include <gtest/gtest.h>

#include <fstream>
#include <string>

namespace rowq::test { namespace {

// Rows 1 to 3 of a group, in this order.
const std::string pushed = "pushed 9 1 1 1 g 0\npushed 9 1 2 1 g 0\npushed 9 1 3 1 g 0\n";

// Returns the lines of one settled run. The caller appends the outcome.
std::string run(int pid, int from, int to, const std::string& row, int attempt = 1) {
    const std::string who = " " + std::to_string(pid) + " ";
    const std::string what = " " + row + " " + std::to_string(attempt);
    return "start" + who + std::to_string(from) + what + "\nend" + who + std::to_string(to) + what +
           "\nsettled" + who + std::to_string(to + 1) + what + " ";
}

History history_of(const std::string& lines) { return History::parse(pushed + lines); }

bool says(const std::string& problems, const std::string& part) {
    return problems.find(part) != std::string::npos;
}

TEST(HistoryOfAGroup, accepts_sequential_runs) {
    const auto history = history_of(
        run(7, 10, 20, "1") + "ack\n" + run(8, 30, 40, "2") + "ack\n" + run(7, 50, 60, "3") +
        "dead_letter\n");
    EXPECT_EQ(history.problems(3), "");
    EXPECT_EQ(history.group_problems(true), "");
}

TEST(HistoryOfAGroup, detects_overlapping_runs) {
    const auto history = history_of(run(7, 10, 20, "1") + "ack\n" + run(8, 19, 40, "2") + "ack\n");
    EXPECT_EQ(
        history.group_problems(false),
        "group g:\nrow 2 (process 8) started while row 1 (process 7) ran, at 19\n");
}

TEST(HistoryOfAGroup, detects_an_overtaken_job) {
    const auto history = history_of(
        run(7, 10, 20, "1") + "ack\n" + run(7, 30, 40, "3") + "ack\n" + run(7, 50, 60, "2") +
        "ack\n");
    EXPECT_EQ(
        history.group_problems(true),
        "group g:\nrow 3 (process 7) passed over row 2 (process 7), at 30\n");
    EXPECT_EQ(history.group_problems(false), "");
}

TEST(HistoryOfAGroup, checks_priority_only_for_jobs_pushed_before_the_claim) {
    const std::string first = run(7, 10, 20, "1") + "ack\n", second = run(7, 30, 40, "2") + "ack\n",
                      urgent = run(7, 50, 60, "4") + "ack\n";
    EXPECT_EQ(
        history_of(first + second + urgent + "pushed 9 25 4 1 g -1\n").group_problems(true), "")
        << "it may have come after the claim";
    EXPECT_TRUE(says(
        history_of(first + second + urgent + "pushed 9 15 4 1 g -1\n").group_problems(true),
        "row 2 (process 7) passed over row 4"));
}

TEST(HistoryOfAGroup, requires_a_retried_job_to_run_first) {
    const std::string retried = run(7, 10, 20, "1") + "retry\n";
    EXPECT_EQ(
        history_of(retried + run(8, 30, 40, "1", 2) + "ack\n" + run(7, 50, 60, "2") + "ack\n")
            .group_problems(true),
        "");
    EXPECT_TRUE(says(
        history_of(retried + run(7, 30, 40, "2") + "ack\n" + run(8, 50, 60, "1", 2) + "ack\n")
            .group_problems(true),
        "row 2 (process 7) passed over row 1"));
}

TEST(HistoryOfAGroup, requires_a_delayed_job_to_run_last) {
    const std::string put_off = run(7, 10, 20, "1") + "retry_after\n";
    EXPECT_EQ(
        history_of(put_off + run(7, 30, 40, "2") + "ack\n" + run(8, 50, 60, "1", 2) + "ack\n")
            .group_problems(true),
        "");
    EXPECT_TRUE(says(
        history_of(put_off + run(8, 30, 40, "1", 2) + "ack\n" + run(7, 50, 60, "2") + "ack\n")
            .group_problems(true),
        "row 1 (process 8) passed over row 2"));
}

TEST(HistoryOfAGroup, ends_a_run_with_its_process) {
    auto history = history_of("start 7 10 1 1\n" + run(8, 30, 40, "1") + "ack\n");
    EXPECT_TRUE(says(history.group_problems(true), "started while"));
    EXPECT_TRUE(says(history.problems(1), "left running"));
    history.killed(7, 25);
    EXPECT_EQ(history.group_problems(true), "");
    history.killed(7, 35);
    EXPECT_TRUE(says(history.group_problems(true), "started while")) << "it died too late";
}

TEST(HistoryOfAGroup, excuses_only_unsettled_runs_of_a_suspended_process) {
    const std::string over = run(8, 30, 40, "1", 2) + "ack\n";
    const std::string late = "start 7 10 1 1\nend 7 50 1 1\n";
    auto refused = history_of(late + over);
    EXPECT_TRUE(says(refused.group_problems(true), "started while"));
    refused.stopped(7, 15, 60);
    EXPECT_EQ(refused.group_problems(true), "");
    EXPECT_EQ(refused.problems(1).find("started while"), std::string::npos);
    auto accepted = history_of(late + over + "settled 7 51 1 1 ack\n");
    accepted.stopped(7, 15, 60);
    EXPECT_TRUE(says(accepted.group_problems(true), "started while"));
    EXPECT_TRUE(says(accepted.problems(1), "finished 2 times"));
}

// The process may have resumed with a claimed job, delayed it, and died before logging the outcome.
TEST(HistoryOfAGroup, ignores_the_order_of_a_possibly_delayed_job) {
    auto history = history_of(
        "start 7 10 1 1\nend 7 20 1 1\n" + run(8, 30, 40, "2") + "ack\n" + run(8, 50, 60, "1", 2) +
        "ack\n");
    history.killed(7, 25);
    EXPECT_EQ(history.group_problems(true), "");
    history.stopped(7, 5, 15);
    EXPECT_EQ(history.group_problems(true), "");
}

TEST(HistoryOfRows, allows_a_crash_before_the_outcome_is_logged) {
    auto history = history_of("start 7 10 1 1\nend 7 20 1 1\n");
    EXPECT_EQ(history.problems(1).find("row 1 was finished 0 times"), 0U);
    history.killed(7, 30);
    EXPECT_EQ(history.problems(1).find("row 1 "), std::string::npos);
    history.stopped(7, 5, 40); // another worker may have owned the job by then
    EXPECT_EQ(history.problems(1).find("row 1 "), std::string::npos);
}

TEST(HistoryOfRows, excuses_only_the_runs_that_an_outage_interrupted) {
    const std::string overlap = "start 7 10 1 1\nend 7 50 1 1\n" + run(8, 30, 40, "1") + "ack\n";
    auto interrupted = history_of(overlap);
    interrupted.outage(20, 60);
    EXPECT_EQ(interrupted.problems(1).find("row 1 "), std::string::npos);
    EXPECT_EQ(interrupted.unsettled_runs(), 1U);
    auto earlier = history_of(overlap);
    earlier.outage(35, 60);
    EXPECT_TRUE(says(earlier.problems(1), "started while"));
}

TEST(HistoryFile, skips_partial_lines) {
    const TemporaryFolder folder;
    const std::string path = folder / "history";
    HistoryWriter writer(path);
    writer.line("start", "1", 1);
    std::ofstream(path, std::ios::app) << "\nsettled 7 10 1";
    writer.line("end", "1", 1);
    const auto history = History::read(path);
    EXPECT_EQ(history.count("start") + history.count("end"), 2U);
    EXPECT_EQ(history.count("settled"), 0U);
}

TEST(HistoryOfRows, shows_what_was_lost_and_what_was_repeated) {
    const auto history = history_of(
        run(7, 10, 20, "1") + "ack\n" + run(7, 30, 40, "1", 2) + "ack\n" + run(7, 50, 60, "2") +
        "retry\n");
    const std::string problems = history.problems(3);
    EXPECT_TRUE(says(problems, "row 1 was finished 2 times"));
    EXPECT_TRUE(says(problems, "row 2 was finished 0 times"));
    EXPECT_TRUE(says(problems, "row 3 never ran"));
}

}} // namespace rowq::test

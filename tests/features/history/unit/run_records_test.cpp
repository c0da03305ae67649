#include "features/history/queue_shares.hpp"
#include "features/history/run_records.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::history { namespace {

TEST(RunRecords, tell_crashes_from_failures) {
    using enum RunOutcome;
    const auto crashes = [](int attempt, bool lease_expired,
                            const std::vector<std::pair<RunOutcome, int>>& newest_first) {
        Content job;
        job.attempt = attempt;
        job.lease_expired = lease_expired;
        std::vector<sql::StoredRun> records;
        for (const auto& [outcome, number] : newest_first)
            records.push_back({{.attempt = number, .outcome = outcome}});
        return count_crashes(job, records, false);
    };
    EXPECT_EQ(crashes(4, true, {{failed, 2}, {failed, 1}}), 1);
    EXPECT_EQ(crashes(5, true, {{crashed, 3}, {failed, 2}, {crashed, 1}}), 3);
    EXPECT_EQ(crashes(9, true, {{snoozed, 8}}), 1) << "older records may have been left out";
    EXPECT_EQ(crashes(5, false, {{crashed, 2}, {crashed, 1}}), 4)
        << "one crash can use several attempts";
    EXPECT_EQ(crashes(4, false, {{failed, 3}, {crashed, 2}, {crashed, 1}}), 0);
    EXPECT_EQ(crashes(12, false, {{snoozed, 12}}), 0);
    EXPECT_EQ(crashes(12, false, {}), std::nullopt);
}

TEST(RunRecords, show_a_crash_only_if_the_attempt_is_not_accounted_for) {
    using enum RunOutcome;
    enum class Sign { none, expired_lease, never_failed };
    const auto finds_crash = [](int attempt, Sign sign,
                                const std::vector<std::pair<RunOutcome, int>>& newest_first) {
        Content job;
        job.attempt = attempt;
        job.lease_expired = sign == Sign::expired_lease;
        std::vector<sql::StoredRun> records;
        for (const auto& [outcome, number] : newest_first)
            records.push_back({{.attempt = number, .outcome = outcome}});
        return has_unrecorded_crash(job, records, sign == Sign::never_failed);
    };
    EXPECT_TRUE(finds_crash(2, Sign::expired_lease, {}));
    EXPECT_TRUE(finds_crash(2, Sign::expired_lease, {{interrupted, 1}}));
    EXPECT_TRUE(finds_crash(2, Sign::expired_lease, {{redriven, 0}, {dead, 1}}));
    EXPECT_FALSE(finds_crash(2, Sign::expired_lease, {{interrupted, 2}, {crashed, 1}}));
    EXPECT_FALSE(finds_crash(2, Sign::expired_lease, {{lost, 1}}));
    EXPECT_TRUE(finds_crash(2, Sign::never_failed, {{snoozed, 1}}));
    EXPECT_TRUE(finds_crash(3, Sign::none, {{failed, 1}}));
    EXPECT_FALSE(finds_crash(3, Sign::none, {{failed, 2}, {failed, 1}}));
    EXPECT_FALSE(finds_crash(3, Sign::none, {})) << "its records may have been pruned";
}

TEST(RunRecords, of_the_largest_queues_shrink_to_a_common_size) {
    history::QueueShares shares;
    shares.bytes_of("quiet", true) = 20;
    shares.bytes_of("busy", true) = 900;
    shares.bytes_of("busy", false) = 10;
    shares.bytes_of("failing", false) = 70;
    shares.allot(100);
    EXPECT_GE(shares.bytes_of("quiet", true), 20);
    EXPECT_EQ(shares.bytes_of("busy", true), 30);
    EXPECT_EQ(shares.bytes_of("failing", true), 0);
    EXPECT_EQ(shares.bytes_of("failing", false), 40);
    EXPECT_EQ(shares.bytes_of("new", true), 40);
}

TEST(RunRecords, ignore_settings_that_they_do_not_know) {
    EXPECT_EQ(
        history::decode_settings(R"({"log_bytes":7,"unknown":5})"),
        HistorySettings{.log_bytes = 7});
}

TEST(RunRecords, keep_whole_lines_from_the_end_of_the_log) {
    history::LogTail log(8);
    for (int line = 100; line < 200; ++line) {
        log.add(std::to_string(line));
        if (line == 100) continue;
        EXPECT_EQ(
            log.text(), (line > 101 ? "...\n" : "") + std::to_string(line - 1) + "\n" +
                            std::to_string(line) + "\n");
    }
    log.add("one long line\x1b");
    EXPECT_EQ(log.text(), "...\ng line?\n");
}

TEST(RunRecords, of_a_round_take_one_statement) {
    const sql::HistorySql history({db::Kind::postgres, "rowq_jobs"});
    const RunRecord run;
    for (std::vector runs{&run}; runs.size() <= 16; runs.push_back(&run))
        EXPECT_EQ(history.insert(runs, 1).size(), 1U) << runs.size();
}

}} // namespace rowq::detail::history

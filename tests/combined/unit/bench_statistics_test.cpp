// The arithmetic and the payloads of `rowq bench`.
#include "bench/payloads.hpp"
#include "bench/statistics.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace rowq::cli::bench { namespace {

TEST(BenchStatistics, a_percentile_is_the_sample_of_the_nearest_rank) {
    std::vector<Seconds> samples;
    for (int i = 200; i > 0; --i) samples.emplace_back(i);
    EXPECT_EQ(percentile(samples, 50).count(), 100);
    EXPECT_EQ(percentile(samples, 99).count(), 198);
    EXPECT_EQ(percentile(samples, 100).count(), 200);
}

TEST(BenchStatistics, p99_of_few_samples_is_the_largest) {
    std::vector few{Seconds(3), Seconds(1), Seconds(2)}, one{Seconds(7)};
    EXPECT_EQ(percentile(few, 99).count(), 3);
    EXPECT_EQ(percentile(few, 50).count(), 2);
    EXPECT_EQ(percentile(one, 1).count(), 7);
    EXPECT_EQ(percentile({}, 99).count(), 0);
}

TEST(BenchStatistics, a_rate_is_finite) {
    EXPECT_EQ(per_second(30, Seconds(1.5)), 20);
    EXPECT_EQ(per_second(30, Seconds(0)), 0);
}

TEST(BenchStatistics, the_load_stays_below_the_throughput) {
    EXPECT_DOUBLE_EQ(push_interval(0.5).count(), 4);
    EXPECT_DOUBLE_EQ(push_interval(100).count(), 0.02);
    EXPECT_DOUBLE_EQ(push_interval(50'000).count(), 0.005);
}

TEST(BenchStatistics, large_payloads_lower_the_number_of_jobs) {
    EXPECT_EQ(jobs_within(500, 100, 1'000'000), 500U);
    EXPECT_EQ(jobs_within(500, 300'000, 1'000'000), 3U);
    EXPECT_EQ(jobs_within(500, 2'000'000, 1'000'000), 1U);
}

TEST(BenchPayloads, carry_the_latest_time_and_keep_their_size) {
    using Time = std::chrono::steady_clock::time_point;
    auto payload = random_payload(min_payload_size);
    write_push_time(payload, Time::max());
    EXPECT_EQ(age_of(payload, Time::max()).count(), 0);
    write_push_time(payload, Time(std::chrono::seconds(1)));
    EXPECT_EQ(age_of(payload, Time(std::chrono::seconds(3))).count(), 2);
    EXPECT_EQ(payload.size(), min_payload_size);
}

}} // namespace rowq::cli::bench

// The stored form of heartbeats.
#include "features/control/heartbeat.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::control { namespace {

using namespace std::chrono_literals;

TEST(Heartbeat, keeps_ids_exact_and_moves_times_to_the_readers_clock) {
    const Timestamp sent{1h}, stored{50h};
    WorkerInfo worker{.started_at = sent - 10s, .heartbeat_at = sent};
    worker.subscriptions.push_back(
        {.queue = "q",
         .workers = 4,
         .running = {{9'007'199'254'740'993, "q", sent - 2s, true}, {"7", "other", sent}}});
    WorkerInfo read{.heartbeat_at = stored};
    decode_status(encode_status(worker), read);
    EXPECT_EQ(read.started_at, stored - 10s);
    const auto& running = read.subscriptions.at(0).running;
    ASSERT_EQ(running.size(), 2U);
    EXPECT_EQ(running[0].id, Id(9'007'199'254'740'993));
    EXPECT_EQ(running[0].started_at, stored - 2s);
    EXPECT_TRUE(running[0].stuck && running[0].queue == "q");
    EXPECT_TRUE(running[1].id == Id("7") && running[1].queue == "other");
}

TEST(Heartbeat, bounds_the_progress_that_it_reads) {
    WorkerInfo read;
    decode_status(
        R"({"subscriptions":[{"running":[{"id":1,"progress":{"fraction":1e300,"message":")" +
            std::string(9'000, 'x') + R"("}}]}]})",
        read);
    const auto progress = read.subscriptions.at(0).running.at(0).progress.value();
    EXPECT_EQ(progress.fraction, 1);
    EXPECT_EQ(progress.message, std::string(200, 'x') + "...");
}

TEST(Heartbeat, ignores_what_it_cannot_read) {
    for (const char* status :
         {"", "null", "[1]", R"({"subscriptions":7})", R"({"subscriptions":[{"running":[{}]}]})",
          R"({"age_ms":9223372036854775807})"}) {
        WorkerInfo read;
        EXPECT_NO_THROW(decode_status(status, read)) << status;
        EXPECT_TRUE(read.subscriptions.empty()) << status;
    }
}

}} // namespace rowq::detail::control

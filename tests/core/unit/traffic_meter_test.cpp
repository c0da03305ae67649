// When a process pauses its notifications, using simulated time.
#include "core/engine/notify/traffic_meter.hpp"

#include <gtest/gtest.h>

namespace rowq::detail::notify { namespace {

using namespace std::chrono_literals;

class TrafficMeters : public testing::Test {
protected:
    // Sends a notification after each `gap`, and returns how many the process has heard.
    int send(std::chrono::milliseconds gap, std::chrono::milliseconds duration) {
        int heard = 0;
        for (auto elapsed = 1ms; elapsed <= duration; ++elapsed) {
            const bool hears = meter.listens() && elapsed % gap == 0ms;
            heard += hears ? 1 : 0;
            meter.update(hears ? 1 : 0, now += 1ms);
        }
        return heard;
    }

    TrafficMeter meter;
    TrafficMeter::Time now{1h};
};

TEST_F(TrafficMeters, keep_listening_to_a_trickle_and_to_a_burst) {
    EXPECT_EQ(send(25ms, 10s), 400);
    send(1h, 10s);
    EXPECT_EQ(send(1ms, 500ms), 500);
    EXPECT_EQ(send(30s, 30s), 1);
    EXPECT_FALSE(meter.is_paused());
}

TEST_F(TrafficMeters, hear_little_of_steady_traffic_and_resume_soon_after_it) {
    send(5ms, 3s);
    EXPECT_TRUE(meter.is_paused());
    EXPECT_LT(send(5ms, 30s), 150);
    EXPECT_TRUE(meter.is_paused());
    send(100ms, 3'600ms);
    EXPECT_FALSE(meter.is_paused());
}

}} // namespace rowq::detail::notify

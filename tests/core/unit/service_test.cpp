// Tests the timer logic without threads, and the life cycle of a service with them.
#include "core/foundation/runtime/service.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <latch>
#include <list>
#include <optional>
#include <semaphore>
#include <stdexcept>

namespace rowq::detail::runtime { namespace {

class TimerQueueTest : public testing::Test {
protected:
    static Time at(int second) { return Time(std::chrono::seconds(second)); }

    void start(TimerQueue::Timer& timer, int due) {
        queue.start(timer);
        queue.wake(timer, at(due));
    }

    TimerQueue::Timer first, second;
    TimerQueue queue;
};

TEST_F(TimerQueueTest, TakesTimersInTheOrderOfTheirDueTimes) {
    start(first, 5);
    start(second, 3);
    EXPECT_EQ(queue.next(), at(3));
    EXPECT_EQ(queue.take_due(at(2)), nullptr);
    EXPECT_EQ(queue.take_due(at(9)), &second);
    EXPECT_EQ(queue.take_due(at(9)), &first);
    EXPECT_EQ(queue.next(), never);
}

TEST_F(TimerQueueTest, AWakeUpOnlyMakesATimerDueEarlier) {
    start(first, 5);
    queue.wake(first, at(7));
    EXPECT_EQ(queue.next(), at(5));
    queue.wake(first, at(2));
    EXPECT_EQ(queue.take_due(at(2)), &first);
    queue.finish(first, never);
    EXPECT_EQ(queue.next(), never);
}

TEST_F(TimerQueueTest, KeepsAWakeUpUntilTheTimerCanRun) {
    queue.wake(first, at(1));
    EXPECT_EQ(queue.take_due(at(1)), nullptr);
    queue.start(first);
    EXPECT_EQ(queue.take_due(at(1)), &first);
    queue.wake(first, at(2));
    EXPECT_EQ(queue.take_due(at(3)), nullptr);
    queue.finish(first, at(9));
    EXPECT_EQ(queue.next(), at(2));
}

TEST_F(TimerQueueTest, NoWakeUpShortensABackOff) {
    start(first, 1);
    EXPECT_EQ(queue.take_due(at(1)), &first);
    queue.wake(first, at(2));
    queue.fail(first, at(5));
    queue.wake(first, at(3));
    EXPECT_EQ(queue.next(), at(5));
    EXPECT_EQ(first.failures(), 1);
    EXPECT_EQ(queue.take_due(at(5)), &first);
    queue.finish(first, never);
    EXPECT_EQ(first.failures(), 0);
}

TEST_F(TimerQueueTest, AStoppedTimerNeverRunsAgain) {
    start(first, 1);
    start(second, 2);
    EXPECT_EQ(queue.take_due(at(1)), &first);
    queue.stop(first);
    queue.stop(second);
    queue.finish(first, at(3));
    start(second, 4);
    EXPECT_EQ(queue.next(), never);
}

TEST(ServiceTest, RunsWhenItsStepAsksAndWhenItIsWoken) {
    std::counting_semaphore<> stepped(0);
    int steps = 0;
    Service service(Runtime(), [&](Time now) {
        stepped.release();
        return ++steps < 3 ? now + std::chrono::milliseconds(1) : never;
    });
    service.start();
    for (int i = 0; i < 3; ++i) stepped.acquire();
    service.wake();
    stepped.acquire();
    service.stop();
    EXPECT_EQ(steps, 4);
}

TEST(ServiceTest, FollowsTheTimeThatItsTimelineSkips) {
    const Runtime runtime(Timeline::simulate("service-test"));
    int steps = 0;
    Service daily(runtime, [&](Time now) {
        ++steps;
        return now + std::chrono::days(1);
    });
    daily.start();
    for (const int expected : {1, 1, 2, 2, 3}) {
        ASSERT_TRUE(runtime.wait_until_idle(Deadline::after(std::chrono::minutes(1))));
        EXPECT_EQ(steps, expected);
        runtime.timeline().skip(std::chrono::hours(12));
    }
}

TEST(ServiceTest, AStepMayWaitForAServiceThatItHasWoken) {
    const Runtime runtime;
    std::latch both(2);
    Service second(runtime, [&](Time) {
        both.count_down();
        return never;
    });
    Service first(runtime, [&](Time) {
        second.start();
        both.arrive_and_wait();
        return never;
    });
    first.start();
    both.wait();
}

TEST(ServiceTest, ABlockedServiceDelaysNoOther) {
    constexpr int count = 20;
    std::latch all(count);
    const Runtime runtime;
    std::list<Service> services;
    const auto step = [&](Time) {
        all.arrive_and_wait();
        return never;
    };
    for (int i = 0; i < count; ++i) services.emplace_back(runtime, step).start();
    all.wait();
}

TEST(ServiceTest, ReportsAFailureUntilAStepSucceeds) {
    std::promise<std::string> during_retry;
    std::optional<Service> service;
    bool failed = false;
    const auto step = [&](Time) {
        if (!std::exchange(failed, true)) throw std::runtime_error("no luck");
        during_retry.set_value(service->error());
        return never;
    };
    service.emplace(Runtime(), step, Backoff{}).start();
    EXPECT_EQ(during_retry.get_future().get(), "no luck");
    service->stop();
    EXPECT_EQ(service->error(), "");
}

TEST(ServiceTest, StopWaitsForTheRunningStep) {
    std::latch running(1), stopping(1);
    std::atomic<bool> ended = false;
    Service service(Runtime(), [&](Time now) {
        running.count_down();
        stopping.wait();
        ended = true;
        return now;
    });
    const std::stop_callback on_stop(service.stop_token(), [&] { stopping.count_down(); });
    service.start();
    running.wait();
    EXPECT_FALSE(service.wait(Deadline()));
    service.stop();
    EXPECT_TRUE(ended);
}

TEST(ServiceTest, AStepMayStopItsOwnService) {
    std::latch stopped(1);
    std::optional<Service> service;
    const auto step = [&](Time now) {
        service->stop();
        stopped.count_down();
        return now;
    };
    service.emplace(Runtime(), step).start();
    stopped.wait();
    service->stop();
}

}} // namespace rowq::detail::runtime

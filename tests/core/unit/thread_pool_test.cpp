// Tests the thread pool that the workers of all subscriptions share.
#include "core/foundation/runtime/thread_pool.hpp"

#include <gtest/gtest.h>

#include <atomic>
#include <cstddef>
#include <future>
#include <latch>
#include <set>
#include <thread>

namespace rowq::detail::consume { namespace {

// Reuse may take several tries: a task can arrive before the previous task's thread is free.
TEST(ThreadsTest, AreUsedAgain) {
    std::set<std::thread::id> used;
    std::size_t tasks = 0;
    ThreadPool threads("test");
    while (used.size() == tasks && tasks < 10'000) {
        std::promise<std::thread::id> thread_id;
        auto thread = thread_id.get_future();
        threads.run([&] { thread_id.set_value(std::this_thread::get_id()); });
        used.insert(thread.get());
        ++tasks;
    }
    EXPECT_LT(used.size(), tasks);
}

TEST(ThreadsTest, ConcurrentTasksGetSeparateThreads) {
    constexpr int tasks = 20;
    std::latch all(tasks);
    ThreadPool threads("test");
    for (int i = 0; i < tasks; ++i) threads.run([&] { all.arrive_and_wait(); });
    all.wait();
}

TEST(ThreadsTest, DestructorWaitsForAllTasks) {
    constexpr int tasks = 100;
    std::atomic<int> ended = 0;
    {
        ThreadPool threads("test");
        for (int i = 0; i < tasks; ++i) threads.run([&] { ++ended; });
    }
    EXPECT_EQ(ended, tasks);
}

}} // namespace rowq::detail::consume

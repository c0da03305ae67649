// ThreadPool that are used again.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <thread>

namespace rowq::detail::consume {

// A thread whose task has ended takes the next one, of whichever subscription; after a second without one it ends. Safe to use from any thread.
class ThreadPool {
public:
    ThreadPool() = default;
    ~ThreadPool(); // once the last task has ended
    ThreadPool(const ThreadPool&) = delete;
    ThreadPool& operator=(const ThreadPool&) = delete;

    // task: throws nothing. Throws std::system_error, and does not run it, where the system has no more threads.
    void run(std::function<void()> task);

private:
    using Place = std::list<std::thread>::iterator;

    void serve(Place self);

    std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<std::function<void()>> tasks_; // each has a thread that is free
    std::size_t free_ = 0; // threads without a task, those included that are to take one
    std::list<std::thread> threads_;
    std::thread ended_; // the last one to end, which the next one joins
    bool stopping_ = false;
};

} // namespace rowq::detail::consume

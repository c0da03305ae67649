// A pool of reusable threads, for the workers of all subscriptions or the steps of all services.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <mutex>
#include <thread>

namespace rowq::detail {

// The pool grows on demand. A thread exits after one second without a task. Thread safe.
class ThreadPool {
public:
    ThreadPool() = default;
    ~ThreadPool(); // waits for all tasks to finish
    ThreadPool(const ThreadPool&) = delete;
    ThreadPool& operator=(const ThreadPool&) = delete;

    // Runs `task`, which must not throw, on a pool thread. Throws std::system_error and discards
    // the task if no thread can be created.
    void run(std::function<void()> task);

private:
    using ThreadEntry = std::list<std::thread>::iterator;

    void serve(ThreadEntry self);

    std::mutex mutex_;
    std::condition_variable changed_;
    std::deque<std::function<void()>> tasks_; // never more than idle_
    std::size_t idle_ = 0;                    // idle threads, including those about to take a task
    std::list<std::thread> threads_;
    std::thread ended_; // the last thread that exited; the next one to exit joins it
    bool stopping_ = false;
};

} // namespace rowq::detail

// A pool of reusable threads, for the workers of all subscriptions or the steps of all services.
#pragma once

#include "core/foundation/runtime/deadline.hpp"

#include <condition_variable>
#include <functional>
#include <list>
#include <mutex>
#include <thread>

namespace rowq::detail {

// The pool grows on demand, so a task never waits for another. A task goes to the thread that became idle
// last. Light traffic therefore keeps using the same threads, and the others can exit. Thread safe.
class ThreadPool {
public:
    // `name` is for platform::start_thread(). A thread exits after `max_idle` without a task.
    explicit ThreadPool(const char* name, runtime::Duration max_idle = std::chrono::seconds(1))
        : name_(name), max_idle_(max_idle) {}
    ~ThreadPool(); // waits for all tasks to finish
    ThreadPool(const ThreadPool&) = delete;
    ThreadPool& operator=(const ThreadPool&) = delete;

    // Runs `task`, which must not throw, on a pool thread. Throws std::system_error and discards
    // the task if no thread can be created.
    void run(std::function<void()> task);

    // Call from a task that runs handlers, which may keep a connection in a `thread_local`. The thread then exits
    // only after `max_idle_if_kept`, and gets tasks before the threads that are not kept.
    static void keep_this_thread() noexcept;
    static constexpr std::chrono::minutes max_idle_if_kept{10};

private:
    struct Thread {
        bool is_kept = false;
        std::function<void()> task; // its next one
        std::condition_variable woken;
        std::jthread handle;
    };
    using Threads = std::list<Thread>;

    void serve(Threads::iterator self);

    const char* const name_;
    const runtime::Duration max_idle_;
    std::mutex mutex_;
    std::condition_variable exited_;
    Threads busy_, idle_; // the next task goes to the first idle one
    std::jthread ended_;  // the last thread that exited; the next one to exit joins it
    bool stopping_ = false;
};

} // namespace rowq::detail

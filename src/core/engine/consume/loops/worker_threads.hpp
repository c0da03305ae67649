// The worker threads of one subscription, or the threads of one RoundLoop.
#pragma once

#include "core/foundation/runtime/thread_pool.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <vector>

namespace rowq::detail::consume {

// Workers start when there is work, and return their threads to the pool after a second without. Work
// wakes a single idle worker, which wakes the next if more remains; waking all of them would make
// short jobs slower with every added worker. If work is due at a known time, one idle worker stays
// and waits for it. Polls need no worker, because the broker sends them.
//
// Not thread safe: all calls need the mutex that is passed to wait().
class WorkerThreads {
public:
    using Time = runtime::Time;

    struct Config {
        std::size_t max_workers;
        runtime::Timeline timeline;
    };

    // work: the body of a worker, which must call worker_exited() at its end.
    // broker_idle_workers: a counter shared by all subscriptions of the broker.
    WorkerThreads(
        Config config, ThreadPool& threads, std::atomic<std::size_t>& broker_idle_workers,
        std::function<void()> work);

    // Throws std::system_error if the system is out of threads.
    void start_worker();
    void worker_exited() noexcept { --size_; }

    // Wakes or starts a worker for time `due`, given that `busy` workers are occupied.
    void dispatch(Time due, Time now, std::size_t busy) noexcept;
    void wake_all() noexcept;

    // Blocks a free worker until `due`, a wake-up or a timeout. Returns false if it should exit.
    [[nodiscard]] bool wait(std::unique_lock<std::mutex>& lock, Time due, Time idle_since);

    [[nodiscard]] std::size_t size() const noexcept { return size_; }

private:
    // Each idle worker has its own condition variable: glibc before 2.41 may lose a signal if
    // several threads wait on one (bug 25847).
    struct IdleWorker {
        bool woken = false;
        std::condition_variable wake_up;
    };

    void wake_last() noexcept;

    Config config_;
    ThreadPool& threads_;
    std::atomic<std::size_t>& broker_idle_workers_;
    std::function<void()> work_;
    std::size_t size_ = 0;
    std::vector<IdleWorker*> idle_;
    bool waking_ = false;      // a woken worker has not taken the mutex yet
    Time timer_ = Time::max(); // an idle worker wakes by this time
};

} // namespace rowq::detail::consume

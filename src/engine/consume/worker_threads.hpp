// The worker threads of one subscription.
#pragma once

#include "foundation/runtime/thread_pool.hpp"
#include "foundation/runtime/timeline.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <mutex>
#include <vector>

namespace rowq::detail::consume {

// Workers start when there is work and return their threads to the pool after a second without, unless
// needed for polling. Work
// wakes a single idle worker, which wakes the next if more remains; waking all of them would make
// short jobs slower with every added worker. At most one idle worker waits on a timer for the next
// poll.
//
// Not thread safe: all calls need the mutex that is passed to wait().
class WorkerThreads {
public:
    using Time = runtime::Time;

    struct Config {
        std::size_t max_workers;
        // False: the last worker may exit, and the broker's shared poller takes over.
        bool polls_itself;
        runtime::Timeline timeline;
    };

    // work: the body of a worker, which must call worker_exited() at its end.
    // broker_idle_workers: a counter shared by all subscriptions of the broker.
    WorkerThreads(
        Config config, ThreadPool& threads, std::atomic<std::size_t>& broker_idle_workers,
        std::function<void()> work);

    // Throws std::system_error if the system is out of threads.
    void start_worker();
    void worker_exited() noexcept;

    // Wakes or starts a worker for time `due`, given that `busy` workers are occupied. Starts none
    // for a future time unless `polls_itself`: the broker's poller covers that case.
    void dispatch(Time due, Time now, std::size_t busy) noexcept;
    void wake_all() noexcept;
    // While on, acts as with `polls_itself`. The broker's poller is too imprecise to wait for a limit.
    void keep_timer(bool on) noexcept { keeps_timer_ = on; }

    // Blocks a free worker until `due`, a wake-up or a timeout. Returns false if it should exit.
    [[nodiscard]] bool wait(std::unique_lock<std::mutex>& lock, Time due, Time idle_since);

    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    // Whether every existing worker is busy although another could be started.
    [[nodiscard]] bool lacks_free_worker(std::size_t busy) const noexcept {
        return size_ <= busy && size_ < config_.max_workers;
    }

private:
    // Each idle worker has its own condition variable: glibc before 2.41 may lose a signal if
    // several threads wait on one (bug 25847).
    struct IdleWorker {
        bool woken = false;
        std::condition_variable wake_up;
    };

    void wake_last() noexcept;
    [[nodiscard]] bool polls_itself() const noexcept {
        return config_.polls_itself || keeps_timer_;
    }

    Config config_;
    ThreadPool& threads_;
    std::atomic<std::size_t>& broker_idle_workers_;
    std::function<void()> work_;
    std::size_t size_ = 0;
    std::vector<IdleWorker*> idle_;
    bool keeps_timer_ = false;
    bool waking_ = false;      // a woken worker has not taken the mutex yet
    Time timer_ = Time::max(); // an idle worker wakes by this time
};

} // namespace rowq::detail::consume

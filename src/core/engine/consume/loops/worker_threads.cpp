#include "core/engine/consume/loops/worker_threads.hpp"

#include <algorithm>
#include <exception>
#include <utility>

namespace rowq::detail::consume {

namespace {

constexpr std::chrono::seconds worker_idle_timeout{1};

// Beyond this many idle workers in one broker, further ones exit at once.
constexpr std::size_t max_idle_workers = 32;

} // namespace

WorkerThreads::WorkerThreads(
    Config config, ThreadPool& threads, std::atomic<std::size_t>& broker_idle_workers,
    std::function<void()> work)
    : config_(std::move(config)),
      threads_(threads),
      broker_idle_workers_(broker_idle_workers),
      work_(std::move(work)) {}

void WorkerThreads::start_worker() {
    threads_.run(work_);
    ++size_;
}

void WorkerThreads::dispatch(Time due, Time now, std::size_t busy) noexcept {
    if (due == Time::max()) return;
    if (!idle_.empty()) {
        if (!waking_ && (due <= now || due < timer_)) wake_last();
    } else if (size_ <= busy && size_ < config_.max_workers) {
        try {
            start_worker();
        } catch (const std::exception&) {
            return; // out of threads: the existing workers continue, and the poller tries again
        }
    }
}

// The worker that became idle last is the most likely to have a warm cache.
void WorkerThreads::wake_last() noexcept {
    IdleWorker& worker = *idle_.back();
    idle_.pop_back();
    waking_ = true;
    worker.woken = true;
    worker.wake_up.notify_one();
}

void WorkerThreads::wake_all() noexcept {
    while (!idle_.empty()) wake_last();
}

bool WorkerThreads::wait(std::unique_lock<std::mutex>& lock, Time due, Time idle_since) {
    const bool sets_timer = due < timer_;
    const Time until = sets_timer ? due : idle_since + worker_idle_timeout;
    if (!sets_timer &&
        (config_.timeline.now() >= until || broker_idle_workers_ >= max_idle_workers))
        return false;

    IdleWorker self;
    idle_.push_back(&self);
    if (sets_timer) timer_ = due;
    ++broker_idle_workers_;
    config_.timeline.deadline(until).wait(self.wake_up, lock, [&] { return self.woken; });
    --broker_idle_workers_;
    if (sets_timer && timer_ == due) timer_ = Time::max();
    if (self.woken)
        waking_ = false;
    else
        std::erase(idle_, &self);
    return true;
}

} // namespace rowq::detail::consume

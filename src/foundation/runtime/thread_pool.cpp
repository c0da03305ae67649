// Starts a thread whenever no idle one is available, so a task never waits for another task.
#include "foundation/runtime/thread_pool.hpp"

#include <chrono>
#include <utility>

namespace rowq::detail {

namespace {

constexpr std::chrono::seconds max_idle{1};

} // namespace

ThreadPool::~ThreadPool() {
    std::unique_lock lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
    changed_.wait(lock, [&] { return threads_.empty(); });
    lock.unlock();
    if (ended_.joinable()) ended_.join();
}

void ThreadPool::run(std::function<void()> task) {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
    // Not notify_one(): glibc before 2.41 can lose that wake-up.
    if (tasks_.size() <= idle_) return changed_.notify_all();
    const auto entry = threads_.emplace(threads_.end());
    try {
        *entry = std::thread([this, entry] { serve(entry); });
    } catch (...) {
        threads_.erase(entry);
        tasks_.pop_back();
        throw;
    }
    ++idle_;
}

void ThreadPool::serve(ThreadEntry self) {
    std::unique_lock lock(mutex_);
    while (changed_.wait_for(lock, max_idle, [&] { return !tasks_.empty() || stopping_; }) &&
           !tasks_.empty()) {
        auto task = std::move(tasks_.front());
        tasks_.pop_front();
        --idle_;
        lock.unlock();
        task();
        task = nullptr;
        lock.lock();
        ++idle_;
    }
    --idle_;
    auto before = std::exchange(ended_, std::move(*self));
    threads_.erase(self);
    if (threads_.empty()) changed_.notify_all();
    lock.unlock();
    if (before.joinable()) before.join();
}

} // namespace rowq::detail

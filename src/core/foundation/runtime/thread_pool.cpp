#include "core/foundation/runtime/thread_pool.hpp"

#include "core/foundation/platform/threads.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail {

namespace {
thread_local bool is_thread_kept = false;
}

void ThreadPool::keep_this_thread() noexcept { is_thread_kept = true; }

ThreadPool::~ThreadPool() {
    std::unique_lock lock(mutex_);
    stopping_ = true;
    for (auto& thread : idle_) thread.woken.notify_one();
    exited_.wait(lock, [&] { return busy_.empty() && idle_.empty(); });
}

void ThreadPool::run(std::function<void()> task) {
    const std::lock_guard lock(mutex_);
    if (idle_.empty()) {
        Threads added(1);
        added.front().handle =
            platform::start_thread(name_, [this, self = added.begin()] { serve(self); });
        idle_.splice(idle_.begin(), added);
    }
    idle_.front().task = std::move(task);
    idle_.front().woken.notify_one();
    busy_.splice(busy_.end(), idle_, idle_.begin());
}

void ThreadPool::serve(Threads::iterator self) {
    std::unique_lock lock(mutex_);
    while (auto task = std::exchange(self->task, nullptr)) {
        lock.unlock();
        task();
        task = nullptr;
        lock.lock();
        self->is_kept = is_thread_kept;
        const auto place =
            self->is_kept ? idle_.begin() : std::ranges::find(idle_, false, &Thread::is_kept);
        idle_.splice(place, busy_, self);
        self->woken.wait_for(lock, self->is_kept ? max_idle_if_kept : max_idle_, [&] {
            return self->task || stopping_;
        });
    }
    const auto before = std::exchange(ended_, std::move(self->handle));
    idle_.erase(self);
    exited_.notify_all();
    lock.unlock(); // before the destructor of `before` joins it
}

} // namespace rowq::detail

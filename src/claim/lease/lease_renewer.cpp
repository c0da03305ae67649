#include "claim/lease/lease_renewer.hpp"

#include <algorithm>
#include <chrono>
#include <system_error>

namespace rowq::detail::claim {

using namespace std::chrono_literals;

namespace {

// Maximum number of threads per Task. Further due work waits for one of them to become free.
constexpr std::size_t max_task_threads = 8;

} // namespace

LeaseRenewer::LeaseRenewer(const Clock& clock) : clock_(clock), thread_([this] { run(); }) {}

LeaseRenewer::~LeaseRenewer() {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    changed_.notify_all();
}

void LeaseRenewer::add_set(const LeaseSet& leases) {
    const std::lock_guard lock(mutex_);
    max_sleep_ = std::min<std::chrono::microseconds>(max_sleep_, leases.queue_.lease / 8);
}

void LeaseRenewer::schedule(LeaseSet& leases, Task task, Timestamp at) {
    const std::lock_guard lock(mutex_);
    auto& scheduled_at = leases.scheduled_at_[static_cast<std::size_t>(task)];
    auto& due_times = timers(task).due_times;
    due_times.erase({scheduled_at, &leases});
    scheduled_at = at;
    due_times.emplace(at, &leases);
    if (timers(task).next() == at) changed_.notify_all();
}

void LeaseRenewer::unschedule(LeaseSet& leases) noexcept {
    const std::lock_guard lock(mutex_);
    for (std::size_t i = 0; i < timers_.size(); ++i)
        timers_[i].due_times.erase({leases.scheduled_at_[i].exchange(Timestamp::max()), &leases});
}

void LeaseRenewer::wait_for_tasks(LeaseSet& leases) noexcept {
    Lock lock(mutex_);
    task_finished_.wait(lock, [&] { return leases.running_tasks_ == 0; });
}

void LeaseRenewer::run() {
    Lock lock(mutex_);
    while (!stopping_) {
        auto next = Timestamp::max();
        for (const auto task : {Task::renew, Task::report_expiries}) {
            if (timers(task).threads == max_task_threads)
                continue; // running threads pick up the work
            if (LeaseSet* leases = take_due(task)) {
                start_task_thread(task, leases, lock);
                next = Timestamp::min();
            }
            next = std::min(next, timers(task).next());
        }
        if (next != Timestamp::min()) sleep_until(lock, next);
    }
}

void LeaseRenewer::start_task_thread(Task task, LeaseSet* leases, Lock& lock) {
    std::erase_if(task_threads_, [](const auto& thread) {
        return thread.wait_for(0s) == std::future_status::ready;
    });
    ++timers(task).threads;
    try {
        task_threads_.push_back(
            std::async(std::launch::async, [this, task, leases] { run_tasks(task, leases); }));
    } catch (const std::system_error&) { // cannot start a thread: run the task on this one
        lock.unlock();
        run_tasks(task, leases);
        lock.lock();
    }
}

void LeaseRenewer::run_tasks(Task task, LeaseSet* leases) {
    while (leases != nullptr) {
        if (task == Task::renew) {
            leases->renew();
            leases->guard_blocked_leases();
        } else {
            leases->report_expiries();
        }
        const std::lock_guard lock(mutex_);
        if (--leases->running_tasks_ == 0) task_finished_.notify_all();
        leases = take_due(task);
        if (leases == nullptr && timers(task).threads-- == max_task_threads) changed_.notify_all();
    }
}

// Removes and returns the next due LeaseSet, or null if none is due. The set reschedules itself.
LeaseRenewer::LeaseSet* LeaseRenewer::take_due(Task task) {
    auto& due_times = timers(task).due_times;
    if (due_times.empty() || timers(task).next() > clock_.now()) return nullptr;
    LeaseSet* leases = due_times.begin()->second;
    due_times.erase(due_times.begin());
    leases->scheduled_at_[static_cast<std::size_t>(task)] = Timestamp::max();
    ++leases->running_tasks_;
    return leases;
}

// Waits for a wall-clock time using the steady clock. Returns after `max_sleep_` at the latest, so
// that a jump of the wall clock is noticed.
void LeaseRenewer::sleep_until(Lock& lock, Timestamp instant) {
    if (instant == Timestamp::max()) return changed_.wait(lock);
    const auto wait = std::min<std::chrono::microseconds>(instant - clock_.now(), max_sleep_);
    changed_.wait_for(lock, wait);
}

} // namespace rowq::detail::claim

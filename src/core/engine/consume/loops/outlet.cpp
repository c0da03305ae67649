#include "core/engine/consume/loops/outlet.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

void Outlet::receive(std::size_t max, runtime::Deadline deadline) {
    std::unique_lock lock(shared_.mutex);
    for (auto now = timeline_.now();; now = timeline_.now()) {
        if (const auto jobs = take(max, now); !jobs.empty()) {
            shared_.dispatch(now); // the next claim need not wait for the decoding
            lock.unlock();
            const std::size_t kept = runner_.hand_over(jobs);
            lock.lock();
            intake_.task_finished(jobs, std::nullopt);
            shared_.dispatch(timeline_.now());
            if (kept > 0) return;
        } else if (deadline.has_passed() || is_over()) {
            intake_.callers.standing = max;
            return shared_.dispatch(now);
        } else {
            intake_.callers.waiting += max;
            shared_.dispatch(now);
            std::min(deadline, timeline_.deadline(intake_.next_start())).wait(receivable_, lock);
            intake_.callers.waiting -= max;
        }
    }
}

// The time between two calls is what the jobs of the first have taken to run. In a pool, it says more about the
// other members, and a less urgent one would get the next free worker if the demand did not stand.
JobList Outlet::take(std::size_t max, runtime::Time now) {
    const bool is_alone = !intake_.budget.is_shared();
    if (const auto before = std::exchange(taken_at_, {}); before && is_alone)
        intake_.recent.calls.record(now - *before);
    JobList jobs;
    for (max = std::min(max, intake_.budget.free_workers()); jobs.size() < max;) {
        intake_.release_overdue(now);
        if (intake_.next_start() > now) break;
        jobs.push_back(std::move(intake_.start_task(now).front()));
    }
    if (jobs.empty()) return jobs;
    taken_at_ = now;
    intake_.callers.taken = jobs.size();
    if (is_alone) intake_.callers.standing = 0;
    return jobs;
}

// The descriptor is also readable while there is no demand, because only a call can create that.
void Outlet::signal(runtime::Time now) noexcept {
    const bool returns = intake_.next_start() <= now || is_over();
    if (returns) receivable_.notify_all();
    const bool readable = returns || intake_.callers.asked() == 0;
    if (readable == std::exchange(is_readable_, readable)) return;
    if (readable)
        inbox_.readable.set();
    else
        inbox_.readable.clear();
}

bool Outlet::has_ended() const {
    const std::lock_guard lock(shared_.mutex);
    return is_over();
}

} // namespace rowq::detail::consume

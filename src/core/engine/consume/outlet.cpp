#include "core/engine/consume/outlet.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::consume {

void Outlet::receive(std::size_t max, runtime::Deadline deadline) {
    std::unique_lock lock(shared_.mutex);
    for (auto now = timeline_.now();; now = timeline_.now()) {
        if (const auto jobs = scheduler_.pull(std::min(max, shared_.free_shared_workers()), now);
            !jobs.empty()) {
            shared_.dispatch(now); // the next claim need not wait for the decoding
            lock.unlock();
            const std::size_t kept = runner_.hand_over(jobs);
            lock.lock();
            scheduler_.handed_over(jobs);
            if (kept > 0) return;
        } else if (deadline.has_passed() || scheduler_.stopping() || scheduler_.drained()) {
            scheduler_.leave_demand(max);
            return shared_.dispatch(now);
        } else {
            scheduler_.add_demand(max);
            shared_.dispatch(now);
            std::min(deadline, timeline_.deadline(scheduler_.next_start_time()))
                .wait(receivable_, lock);
            scheduler_.remove_demand(max);
        }
    }
}

// The descriptor is also readable while there is no demand, because only a call can create that.
void Outlet::signal(Scheduler::Time now) noexcept {
    const bool returns =
        scheduler_.next_start_time() <= now || scheduler_.stopping() || scheduler_.drained();
    if (returns) receivable_.notify_all();
    const bool readable = returns || scheduler_.demand() == 0;
    if (readable == std::exchange(is_readable_, readable)) return;
    if (readable)
        inbox_.readable.set();
    else
        inbox_.readable.clear();
}

bool Outlet::has_ended() const {
    const std::lock_guard lock(shared_.mutex);
    return scheduler_.stopping() || scheduler_.drained();
}

} // namespace rowq::detail::consume

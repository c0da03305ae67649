// Postpones claims until a batch is full or a job has waited long enough.
#pragma once

#include "core/engine/admission/admission.hpp"
#include "core/foundation/runtime/timeline.hpp"

#include <chrono>
#include <map>
#include <set>
#include <utility>

namespace rowq::detail::admission {

// Waiting jobs stay unclaimed in the table. They hold no lease, lock or connection and lose no
// attempt in a crash, and several processes do not split them into partial batches.
//
// Not thread safe: the subscription must send one claim at a time.
class BatchWait {
public:
    BatchWait(const claim::Queue& queue, std::chrono::milliseconds max_wait) noexcept
        : queue_(queue), max_wait_(max_wait) {}

    [[nodiscard]] bool enabled() const noexcept { return queue_.plan.due_ids.has_value(); }

    // Call before each claim. Without a lease, a job in flight still looks due in the table.
    void set_in_flight(std::set<Id> ids) noexcept { in_flight_ = std::move(ids); }

    // Claims jobs, unless the batch should wait. The result then says when to claim again.
    [[nodiscard]] Admitted claim(Admission& admission, const Request& request);

private:
    using Time = runtime::Time;

    [[nodiscard]] Time poll_start_time(const claim::Filter& filter, std::size_t batch_size);

    const claim::Queue& queue_;
    std::chrono::milliseconds max_wait_;
    std::set<Id> in_flight_;
    std::map<Id, Time> deadlines_; // of the jobs that were due in the last poll
};

} // namespace rowq::detail::admission

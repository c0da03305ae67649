// Returns the jobs of crashed workers from the status `running` to `pending`.
#pragma once

#include "claim/queue.hpp"

#include <atomic>

namespace rowq::detail::claim {

// Claims read only pending jobs, which are one ordered range of a status index. A running job whose
// lease has expired must therefore be made pending before it can be claimed. Thread safe.
class ExpiredJobRecovery {
public:
    // `queue` and `plan` must outlive this object.
    ExpiredJobRecovery(
        const Queue& queue, const sql::LeasePlan& plan, const db::Limits& limits,
        ErrorCallback report)
        : queue_(queue),
          requeue_(plan.requeue_expired),
          limits_(limits),
          report_(std::move(report)) {}

    // Call before each claim. Does nothing if the table has no running status, or if it last ran
    // less than half a second ago. Returns true if it requeued a job. Throws Error.
    bool poll();

private:
    const Queue& queue_;
    const std::optional<sql::Statement>& requeue_;
    const db::Limits limits_;
    const ErrorCallback report_;
    std::atomic<Timestamp> last_run_{};
};

} // namespace rowq::detail::claim

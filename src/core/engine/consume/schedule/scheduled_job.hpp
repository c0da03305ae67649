// The part of a delivery that the consumer's bookkeeping sees.
#pragma once

#include "core/foundation/base/small_vector.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/model/table/attempt_limits.hpp"

#include <rowq/detail/delivery_state.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <memory>

namespace rowq::detail::consume {

// A delivery only moves down this list, and may skip states before `settling`.
enum class DeliveryPhase : std::uint8_t {
    blocked,  // waits for an earlier delivery of itself
    ready,    // waits for a worker
    running,  // a worker is executing its handler
    deferred, // the handler has returned, but kept the delivery to settle it later
    settling, // its outcome or release is on the way to the database
    done,
};

class ScheduledJob {
public:
    // `row` must outlive this object. `max_attempts` is the job's own limit, if a crash would use an attempt.
    explicit ScheduledJob(
        const Content& row, int max_attempts = AttemptLimits::unlimited,
        bool follows = false) noexcept
        : row_(row),
          spare_attempts_(
              max_attempts == AttemptLimits::unlimited ? max_attempts : max_attempts - row.attempt),
          crashes_(row.lease_expired ? std::max(row.attempt - 1, 1) : 0),
          follows_(follows) {}
    virtual ~ScheduledJob() = default;
    ScheduledJob(const ScheduledJob&) = delete;
    ScheduledJob& operator=(const ScheduledJob&) = delete;

    [[nodiscard]] const Id& id() const noexcept { return row_.id; }
    [[nodiscard]] int attempt() const noexcept { return row_.attempt; }
    // Whether the claim took over an expired lease, which is evidence of a crash.
    [[nodiscard]] bool lease_expired() const noexcept { return row_.lease_expired; }
    // Whether a crash would make the job dead.
    [[nodiscard]] bool is_last_attempt() const noexcept { return spare_attempts_ == 0; }
    [[nodiscard]] bool has_few_attempts() const noexcept {
        return spare_attempts_ < suspect_attempts;
    }
    // How many of its attempts may have ended in a crash. 0 unless the latest one may have.
    [[nodiscard]] int crashes() const noexcept { return crashes_; }
    [[nodiscard]] bool are_crashes_presumed() const noexcept { return are_crashes_presumed_; }
    // Call before the job is shared. `is_presumed`: nothing shows a crash, but nothing would.
    void set_crashes(int crashes, bool is_presumed = false) noexcept {
        crashes_ = crashes;
        are_crashes_presumed_ = is_presumed;
    }
    // See Suspects. A job beyond its limit is none: it dies without running, unless a step has renewed
    // its attempts.
    [[nodiscard]] bool is_suspect() const noexcept {
        return spare_attempts_ >= 0 && crashes_ >= (has_few_attempts() ? 1 : suspect_crashes);
    }
    // Whether it may run only after the previous job of its claim, in the same batch.
    [[nodiscard]] bool follows() const noexcept { return follows_; }
    // Whether the job's lease or lock is known to be gone.
    [[nodiscard]] virtual bool lost() const noexcept = 0;

    // Needs the consumer's lock.
    [[nodiscard]] DeliveryPhase state() const noexcept { return state_; }

private:
    friend class JobIndex;

    const Content& row_;
    int spare_attempts_; // after this one
    int crashes_;
    bool are_crashes_presumed_ = false;
    bool follows_;
    DeliveryPhase state_ = DeliveryPhase::blocked;
    std::uint64_t sequence_ = 0; // position in claim order
    runtime::Time start_by_ = runtime::Time::max();
};

using JobPtr = std::shared_ptr<ScheduledJob>;
using JobList = SmallVector<JobPtr, 1>;

} // namespace rowq::detail::consume

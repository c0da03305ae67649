// A job that crashes its process costs every job in that process an attempt. They all come back together,
// and could crash together until all are dead. One rule parts them, without asking which job is to blame: a
// process starts one *suspect* at a time; see ScheduledJob::is_suspect().
//
// The next suspect starts when the previous one has ended, or has had its *head start*. That grows with each crash,
// until it is the job's whole run. So long jobs that a deploy has killed twice are soon running side by side again.
//
// Ordinary jobs run beside the suspects. During a head start, claims leave the other suspects in the table, where
// other processes can take them.
#pragma once

#include "core/engine/consume/schedule/scheduled_job.hpp"

#include <atomic>

namespace rowq::detail::consume {

// All subscriptions of a process share one, because a crash ends the jobs of all its queues and brokers.
struct SuspectSlot {
    std::atomic<bool> is_taken = false;
    // The claims that may yet return a suspect, and the suspects that are on their way back to the table. If the
    // slot's holder crashed now, those would lose an attempt.
    std::atomic<int> exposed = 0;
};

// One subscription's use of the SuspectSlot. Does no I/O. Not thread safe.
class Suspects {
public:
    using Time = runtime::Time;

    // `slot` may be null if no job is a suspect. Suspects are expected from `first_attempt` on.
    Suspects(SuspectSlot* slot, int first_attempt) noexcept
        : slot_(slot), first_attempt_(first_attempt) {}

    [[nodiscard]] bool is_slot_taken() const noexcept {
        return slot_ != nullptr && slot_->is_taken;
    }

    // Returns the claim's claim::Filter::suspects_above. Pass that to end_claim(), after its jobs have been admitted.
    [[nodiscard]] int begin_claim() noexcept;
    void end_claim(int suspects_above) noexcept;

    // Returns false if the job is a suspect, and another one has the slot.
    [[nodiscard]] bool admit(const ScheduledJob& job, Time now) noexcept;
    // Call before the release of a job that was not admitted, and with `is_back` after it.
    void rejected(const ScheduledJob& job, bool is_back = false) noexcept;

    // The job must not start before this time, which is in the past unless other suspects are exposed.
    [[nodiscard]] Time earliest_start(const ScheduledJob& job) const noexcept;
    void job_started(const ScheduledJob& job, Time now) noexcept;
    void job_settling(const ScheduledJob& job, Time now) noexcept;
    void job_done(const ScheduledJob& job) noexcept;
    // Frees the slot if its holder's time is over, and returns whether it has done so.
    bool end_head_start(Time now) noexcept;

    // Whether it has released a suspect, and no claim has since shown that none is left.
    [[nodiscard]] bool are_left() const noexcept { return are_left_; }
    void set_left(bool are_left) noexcept { are_left_ = are_left; }

private:
    void leave_slot() noexcept;

    SuspectSlot* const slot_;
    const int first_attempt_;
    int lowest_seen_ = no_attempt;         // the attempt of a suspect, since none was left
    const ScheduledJob* holder_ = nullptr; // of the slot, if that is a job of this subscription
    Time admitted_at_{}, leaves_at_ = Time::max();
    bool are_left_ = false;
};

} // namespace rowq::detail::consume

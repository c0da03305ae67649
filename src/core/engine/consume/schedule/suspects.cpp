#include "core/engine/consume/schedule/suspects.hpp"

#include "core/engine/consume/schedule/tuning.hpp"

#include <algorithm>

namespace rowq::detail::consume {
namespace {

runtime::Time end_of_head_start(const ScheduledJob& suspect, runtime::Time start) noexcept {
    if (suspect.has_few_attempts() || suspect.crashes() >= crashes_to_run_alone)
        return runtime::never;
    auto time = tuning::first_head_start;
    for (int crash = suspect_crashes; crash < suspect.crashes(); ++crash)
        time *= tuning::head_start_growth;
    return start + time;
}

} // namespace

// It counts the claim before it looks at the slot, because another thread may be taking that.
int Suspects::begin_claim() noexcept {
    if (slot_ == nullptr) return no_attempt;
    ++slot_->exposed;
    if (slot_->is_taken) {
        --slot_->exposed;
        return std::min(first_attempt_, lowest_seen_) - 1;
    }
    if (!are_left_) lowest_seen_ = no_attempt;
    return no_attempt;
}

void Suspects::end_claim(int suspects_above) noexcept {
    if (slot_ != nullptr && suspects_above == no_attempt) --slot_->exposed;
}

bool Suspects::admit(const ScheduledJob& job, Time now) noexcept {
    if (!job.is_suspect()) return true;
    lowest_seen_ = std::min(lowest_seen_, job.attempt());
    if (slot_->is_taken.exchange(true)) return false;
    holder_ = &job;
    admitted_at_ = now;
    return true;
}

void Suspects::rejected(const ScheduledJob& job, bool is_back) noexcept {
    if (!job.is_suspect()) return;
    slot_->exposed += is_back ? -1 : 1;
    are_left_ |= !is_back;
}

Suspects::Time Suspects::earliest_start(const ScheduledJob& job) const noexcept {
    return &job == holder_ && slot_->exposed > 0 ? admitted_at_ + tuning::max_wait_for_suspect
                                                 : Time{};
}

void Suspects::job_started(const ScheduledJob& job, Time now) noexcept {
    if (&job == holder_) leaves_at_ = end_of_head_start(job, now);
}

// If the next suspect crashed before the commit, this one would run again.
void Suspects::job_settling(const ScheduledJob& job, Time now) noexcept {
    if (&job == holder_) leaves_at_ = now + tuning::max_wait_for_suspect;
}

void Suspects::job_done(const ScheduledJob& job) noexcept {
    if (&job == holder_) leave_slot();
}

bool Suspects::end_head_start(Time now) noexcept {
    if (now < leaves_at_) return false;
    leave_slot();
    return true;
}

void Suspects::leave_slot() noexcept {
    holder_ = nullptr;
    leaves_at_ = Time::max();
    slot_->is_taken = false;
}

} // namespace rowq::detail::consume

// Decides without I/O what a unique push does about the jobs that already have its key.
#pragma once

#include "core/model/lifecycle/encoding.hpp"

#include <rowq/push_options.hpp>

namespace rowq::detail::unique {

// A job with rank 0, 1 or 2 of a unique key; see unique_slots.hpp.
struct ExistingJob {
    Id id;
    std::string key = {};
    std::size_t rank = 0;
    bool running = false;
    bool ending = false; // it has ended, is being cancelled, or will expire instead of starting
    // It may never do its work from the beginning again: it has stored steps, may have crashed on
    // its last attempt, or may expire or die with a parent.
    bool may_skip_work = false;
    lifecycle::Marker marker = {};
    bool only_callers =
        false; // only the caller sees it: it is uncommitted, or left in an old snapshot
    bool gone = false;
    bool has_other_kind =
        false; // than the new job, for which it can thus neither stand in nor make way

    [[nodiscard]] bool deferred() const noexcept { return rank > 0; }
};

struct ConflictDecision {
    const ExistingJob* kept = nullptr; // stands in for the new job, which is then not inserted
    int rank = 0;                      // of the new job
    std::vector<const ExistingJob*> replaced = {};
    std::vector<const ExistingJob*> set_aside = {}; // deferred jobs that must give up their rank
    const ExistingJob* obstacle = nullptr; // a job of another kind that has the new job's rank
};

// `existing` has the jobs of one key, the deferred ones last. The result points into it.
[[nodiscard]] ConflictDecision decide_conflict(
    OnConflict policy, std::span<const ExistingJob> existing);

} // namespace rowq::detail::unique

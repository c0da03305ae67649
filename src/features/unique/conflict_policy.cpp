#include "features/unique/conflict_policy.hpp"

#include <utility>

namespace rowq::detail::unique {

ConflictDecision decide_conflict(OnConflict policy, std::span<const ExistingJob> existing) {
    ConflictDecision decision;
    for (const auto& job : existing) {
        if (job.gone) continue;
        // A deferred job that may still run keeps its rank. Set aside, it would run after newer ones.
        const bool misses_change =
            job.ending || (policy == OnConflict::follow && job.may_skip_work && !job.deferred());
        if (misses_change && job.deferred())
            decision.set_aside.push_back(&job);
        else if (misses_change)
            decision.rank = 1;
        else if (job.has_other_kind)
            decision.rank = job.deferred() ? decision.rank : 1;
        else if (job.running && policy != OnConflict::keep)
            decision.rank = policy == OnConflict::replace ? 2 : 1;
        else if (policy == OnConflict::replace)
            decision.replaced.push_back(&job);
        else
            decision.kept = &job;
    }
    for (const auto& job : existing) {
        if (!decision.kept && job.has_other_kind && !job.gone && !job.ending &&
            std::cmp_equal(job.rank, decision.rank))
            decision.obstacle = &job;
    }
    return decision;
}

} // namespace rowq::detail::unique

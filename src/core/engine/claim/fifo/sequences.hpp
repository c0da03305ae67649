// Claims ordered batches, and keeps their acks in order. See Sequence.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/engine/claim/fifo/round_robin_cursor.hpp"

#include <map>

namespace rowq::detail::claim {

struct OrderedBatch {
    std::vector<ClaimedRow> rows;     // one sequence after the other
    std::vector<std::size_t> lengths; // of the sequences
    bool full = false;                // see ClaimResult

    // Links the jobs that were made from `rows`.
    [[nodiscard]] ClaimResult linked(ClaimResult claimed) const;
};

// Decodes a result of SequencePlan::first_jobs, up to the first job that cannot join the sequence.
[[nodiscard]] std::vector<ClaimedRow> read_sequence(const Queue& queue, db::Result result);

// Locks up to `n` jobs and their groups in the transaction of `run`. The free groups get equal
// shares. `groups` is empty if the subscription reads one group.
[[nodiscard]] OrderedBatch lock_ordered_batch(
    const Queue& queue, std::optional<RoundRobinCursor>& groups, const Filter& filter,
    std::size_t n, const RunCalls& run);

// Whether the settlement needs the acks of the earlier jobs of its sequence. A batch with writes
// commits all its acks together, or none.
[[nodiscard]] bool acks_in_order(const FinishedJob& job);

// Whether the jobs may commit together, provided that each of their acks finds its row.
template <class Jobs>
[[nodiscard]] bool are_in_turn(const Jobs& jobs) {
    std::map<const Sequence*, std::size_t> next;
    for (const FinishedJob& job : jobs) {
        if (!acks_in_order(job)) continue;
        const Sequence* sequence = job.held->sequence.get();
        if (job.held->place != next.try_emplace(sequence, sequence->acked).first->second++)
            return false;
    }
    return true;
}

// The result for a job that was released because an earlier one was not acked.
[[nodiscard]] Error out_of_turn_error();

} // namespace rowq::detail::claim

// Pages through the due rows of a queue in claim order, without claiming them.
#pragma once

#include "core/engine/claim/queue.hpp"
#include "core/engine/claim/skipped_rows.hpp"

#include <cstdint>

namespace rowq::detail::claim {

// Uses keyset pagination: each page starts after the previous one, so rows that the caller skips
// are not read again.
class Candidates {
public:
    // If `filter` has a key, `scan` must come from the plan for that key.
    Candidates(
        const Queue& queue, const sql::CandidateScan& scan, RunCall run, Cursor cursor,
        const Filter& filter);

    void exclude(const SkippedRows& skipped) { skipped.exclude_from(inputs_); }

    // Returns up to `limit` rows with the columns of the scan, or no rows at the
    // end of the queue.
    [[nodiscard]] db::Result next(std::int64_t limit);
    // Decodes the next `n` rows, or as many as are left. All calls together keep to Filter::max_bytes.
    [[nodiscard]] std::vector<ClaimedRow> take(std::size_t n);

private:
    const sql::CandidateScan& scan_;
    RunCall run_;
    Inputs inputs_;
    Position position_;
    bool resumes_; // the next page continues the range of position_
    bool has_begun_ = resumes_;
};

} // namespace rowq::detail::claim

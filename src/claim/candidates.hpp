// Pages through the due rows of a queue in claim order, without claiming them.
#pragma once

#include "claim/queue.hpp"
#include "claim/skipped_rows.hpp"

#include <cstdint>
#include <functional>
#include <optional>

namespace rowq::detail::claim {

// Uses keyset pagination: each page starts after the previous one, so rows that the caller skips
// are not read again.
class Candidates {
public:
    using Ask = std::function<db::Result(const db::Call&)>;

    // Starts after the position `behind`, or at the head if that is empty.
    Candidates(const Queue& queue, Ask ask, std::optional<Position> behind);

    void exclude(const SkippedRows& skipped) { skipped.exclude_from(inputs_); }

    // Returns up to `limit` rows with the columns of queue.statements.candidates, or no rows at the
    // end of the queue.
    [[nodiscard]] db::Result next(std::int64_t limit);

private:
    [[nodiscard]] db::Result read(std::int64_t limit);
    [[nodiscard]] bool find_range();

    const Queue& queue_;
    Ask ask_;
    Inputs inputs_;
    Position place_;
    enum class Next { first_range, next_range, first, behind, end } next_; // what to read next
};

} // namespace rowq::detail::claim

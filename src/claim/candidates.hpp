// Due rows of a queue in claim order, read page by page by whoever takes them one by one.
#pragma once

#include "claim/queue.hpp"
#include "claim/skipped_rows.hpp"

#include <cstdint>
#include <functional>
#include <optional>

namespace rowq::detail::claim {

// Rows that the reader left where they were are not read again: each page starts behind the last row of the one before.
class Candidates {
public:
    using Ask = std::function<db::Result(const db::Call&)>;

    // behind: a row's place in the claim order; empty: from the head.
    Candidates(const Queue& queue, Ask ask, std::optional<Position> behind);

    void exclude(const SkippedRows& skipped) { skipped.exclude_from(inputs_); }

    // Up to `limit` rows, to be read as those of queue.statements.candidates. None: the queue has no more that are due.
    [[nodiscard]] db::Result next(std::int64_t limit);

private:
    [[nodiscard]] db::Result read(std::int64_t limit);
    [[nodiscard]] bool find_range();

    const Queue& queue_;
    Ask ask_;
    Inputs inputs_;
    Position place_;
    enum class Next { first_range, next_range, first, behind, end } next_; // to be read
};

} // namespace rowq::detail::claim

// Pages through due rows, one priority at a time if the dialect's statements require that.
#include "core/engine/claim/candidates.hpp"

#include <utility>

namespace rowq::detail::claim {

Candidates::Candidates(
    const Queue& queue, const sql::CandidateScan& scan, RunCall run, Cursor cursor,
    const Filter& filter)
    : scan_(scan),
      run_(std::move(run)),
      inputs_(queue.inputs(filter)),
      position_(cursor ? std::move(*cursor) : Position{}),
      resumes_(cursor.has_value()) {
    inputs_.cursor = &position_;
}

db::Result Candidates::next(std::int64_t limit) {
    inputs_.limit = limit;
    for (;;) {
        if (!resumes_ && scan_.next_priority) {
            auto found = run_(query::bind(*scan_.next_priority, inputs_));
            if (found.rows() == 0) return {};
            position_.priority = std::move(found.at(0, 0));
        } else if (!resumes_ && std::exchange(has_begun_, true)) {
            return {};
        }
        const auto& statement = resumes_ ? scan_.after_cursor.value() : scan_.from_head;
        auto call = query::bind(statement, inputs_);
        call.max_bytes = inputs_.max_bytes;
        auto rows = run_(call);
        resumes_ = std::cmp_equal(rows.rows(), limit) && scan_.after_cursor;
        if (rows.rows() == 0) continue;
        position_ = query::position_of(statement, rows, rows.rows() - 1);
        return rows;
    }
}

std::vector<ClaimedRow> Candidates::take(std::size_t n) {
    std::vector<ClaimedRow> rows;
    while (rows.size() < n && inputs_.max_bytes > 0) {
        const std::size_t known = rows.size();
        auto page = next(static_cast<std::int64_t>(n - rows.size()));
        if (page.rows() == 0) break;
        query::append_claimed(rows, scan_.from_head, std::move(page));
        inputs_.max_bytes -=
            std::min(query::bytes_of(std::span(rows).subspan(known)), inputs_.max_bytes);
    }
    return rows;
}

} // namespace rowq::detail::claim

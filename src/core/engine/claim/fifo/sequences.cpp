#include "core/engine/claim/fifo/sequences.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rowq::detail::claim {

ClaimResult OrderedBatch::linked(ClaimResult claimed) const {
    claimed.full = full;
    auto* job = claimed.rows.begin();
    for (const std::size_t length : lengths) {
        const auto sequence = std::make_shared<Sequence>(length);
        for (std::size_t place = 0; place < length; ++place, ++job) {
            (*job)->sequence = sequence;
            (*job)->place = place;
        }
    }
    return claimed;
}

// A job that has used an attempt forms a sequence of its own. An exception or a crash does not show
// which job caused it, so that job could otherwise use up the attempts of the others.
std::vector<ClaimedRow> read_sequence(const Queue& queue, db::Result result) {
    std::vector<ClaimedRow> rows;
    query::append_claimed(rows, queue.plan.sequences.value().first_jobs, std::move(result));
    auto end = std::ranges::find_if(
        rows, [](const ClaimedRow& row) { return !row.has_id || row.content.attempt > 1; });
    if (end == rows.begin() && end != rows.end() && end->has_id) ++end;
    rows.erase(end, rows.end());
    for (auto& row : rows) {
        if (!queue.name.empty()) row.content.queue = queue.name;
    }
    return rows;
}

OrderedBatch lock_ordered_batch(
    const Queue& queue, std::optional<RoundRobinCursor>& groups, const Filter& filter,
    std::size_t n, const RunCalls& run) {
    // Each group takes an entry in the server's lock table, with row locks until the batch ends.
    constexpr std::size_t max_groups = 100;
    const auto& plan = queue.plan.sequences.value();
    OrderedBatch batch;
    const auto take_from = [&](const std::vector<std::string>& names) {
        auto inputs = queue.inputs(filter);
        std::vector<db::Call> calls;
        for (std::size_t i = 0; i < names.size(); ++i) {
            inputs.queue = names[i];
            inputs.limit = static_cast<std::int64_t>((n - batch.rows.size() + i) / names.size());
            for (const auto& step : plan.setup) calls.push_back(query::bind(step, inputs));
            calls.push_back(query::bind(plan.first_jobs, inputs));
        }
        auto results = run(calls);
        for (auto i = plan.setup.size(); i < results.size(); i += plan.setup.size() + 1) {
            auto rows = read_sequence(queue, std::move(results[i]));
            if (!rows.empty()) batch.lengths.push_back(rows.size());
            std::ranges::move(rows, std::back_inserter(batch.rows));
        }
    };
    if (!groups) {
        take_from({queue.name});
        batch.full = !batch.rows.empty();
        return batch;
    }
    RoundRobinCursor::Pass pass(*groups, filter, run);
    while (batch.rows.size() < n && batch.lengths.size() < max_groups) {
        const auto names =
            pass.next(std::min(n - batch.rows.size(), max_groups - batch.lengths.size()));
        if (names.empty()) break;
        pass.save_position();
        take_from(names);
    }
    batch.full = !pass.complete();
    return batch;
}

bool acks_in_order(const FinishedJob& job) {
    const auto& how = job.settlement;
    return job.held->sequence && !how.unstarted && !how.change && !job.held->wrote() &&
           (how.kind == Outcome::Type::ack || how.kind == Outcome::Type::drop);
}

Error out_of_turn_error() {
    return {
        ErrorCode::batch_rolled_back,
        "an earlier job of its FIFO group was not acked, so the job will run again, without using an attempt; see the error of that job"};
}

} // namespace rowq::detail::claim

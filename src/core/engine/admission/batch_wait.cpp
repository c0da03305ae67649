#include "core/engine/admission/batch_wait.hpp"

#include <algorithm>
#include <array>

namespace rowq::detail::admission {

Admitted BatchWait::claim(Admission& admission, const Request& request) {
    if (!enabled()) return admission.claim(request);
    if (const Time start = poll_start_time(request.filter, request.limit);
        start > queue_.timeline.now()) {
        Admitted postponed;
        if (start != Time::max()) postponed.rescan_at = start;
        postponed.blocked = !in_flight_.empty(); // a new job may reuse the id of a settled one
        return postponed;
    }
    auto claimed = admission.claim(request);
    for (const auto& job : claimed.rows) deadlines_.erase(job->content.id);
    // The remaining jobs are unavailable. If they stayed overdue, no later batch would wait.
    const bool jobs_follow = queue_.table.fifo() && !claimed.rows.empty();
    if (!claimed.full && !claimed.rescan_at && !jobs_follow) deadlines_.clear();
    return claimed;
}

// Returns when the next batch should start, or Time::max() if no job is due.
BatchWait::Time BatchWait::poll_start_time(const claim::Filter& filter, std::size_t batch_size) {
    const auto& statement = queue_.plan.due_ids.value();
    const std::size_t limit = batch_size + in_flight_.size();
    auto inputs = queue_.inputs(filter);
    inputs.limit = static_cast<std::int64_t>(limit);
    auto due = queue_.gate->run([&] {
        const std::array calls{query::bind(statement, inputs)};
        return std::move(
            queue_.database.read(calls, {.lock = std::chrono::milliseconds(250)}).front());
    });
    const Time now = queue_.timeline.now();
    const auto known = std::exchange(deadlines_, {});
    Time start = Time::max();
    for (std::size_t i = 0; i < due.rows(); ++i) {
        const auto row = query::read_claimed(statement, due, i);
        if (!row.has_id || in_flight_.contains(row.content.id)) continue;
        const auto seen = known.find(row.content.id);
        const Time deadline = seen != known.end() ? seen->second : now + max_wait_;
        deadlines_.emplace(row.content.id, deadline);
        start = std::min(start, deadline);
    }
    return deadlines_.size() >= batch_size || due.rows() >= limit ? now : start;
}

} // namespace rowq::detail::admission

#include "operations/admin/explain/reasons.hpp"

#include "operations/admin/explain/situation.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

Reasons present_reasons(Situation at) {
    const JobFacts& facts = at.facts;
    Reasons reasons;
    if (add_absent(at, reasons) || add_finished(at, reasons)) return reasons;
    add_cancel_request(at, reasons);
    add_rejections(at, reasons);
    add_self_deadlock(at, reasons);
    add_waiting_holder(at, reasons);
    if (add_in_flight(at, reasons) || add_excluded(at, reasons)) {
        add_table_locks(at, reasons);
        add_read_only(at, reasons);
        add_waiting_worker(at, reasons);
        return reasons;
    }
    add_missed_deadline(at, reasons);
    add_unavailable_destination(at, reasons);
    // A head that is merely due waits for the same things as this job, so those come first.
    const bool head_is_due = facts.fifo_head && facts.fifo_head->job.state == JobState::due;
    add_waits(at, reasons);
    add_delay(at, reasons);
    add_pause(at, reasons);
    add_key_pause(at, reasons);
    add_table_locks(at, reasons);
    add_read_only(at, reasons);
    add_unenforceable_limit(at, reasons);
    add_skipped(at, reasons);
    add_row_lock(at, reasons);
    add_key_lock(at, reasons);
    if (!head_is_due) add_fifo_head(at, reasons);
    for (const auto& reached : facts.limits) add_limit(at, reasons, reached);
    if (at.job().state == JobState::due) add_waiting_worker(at, reasons);
    add_no_worker(at, reasons);
    add_unresponsive_workers(at, reasons);
    // What unresponsive workers last reported may be out of date, so no later reason relies on it.
    std::erase_if(at.subscribers, [](const Subscriber& one) { return one.process->unresponsive; });
    add_starvation(at, reasons);
    if (at.job().state == JobState::due) add_no_free_worker(at, reasons);
    add_worker_filter(at, reasons);
    add_row_security(at, reasons);
    if (reasons.empty()) add_batch_wait(at, reasons);
    if (reasons.empty()) add_running_suspects(at, reasons);
    if (reasons.empty() && !facts.fifo_head) add_crash_backoff(at, reasons);
    if (reasons.empty() && !facts.fifo_head) add_unknown_cause(at, reasons);
    if (head_is_due) add_fifo_head(at, reasons);
    add_jobs_ahead(at, reasons);
    if (reasons.empty()) add_ready(at, reasons);
    return reasons;
}

} // namespace

std::vector<Reason> decide_reasons(const JobFacts& facts) {
    const Situation at(facts);
    auto reasons = present_reasons(at);
    add_past_runs(at, reasons);
    return reasons;
}

std::string rounded_duration(std::chrono::microseconds duration) {
    const auto seconds =
        std::max<std::int64_t>(0, std::chrono::round<std::chrono::seconds>(duration).count());
    if (seconds < 120) return fmt::format("{} s", seconds);
    if (seconds < 7'200) return fmt::format("{} min", seconds / 60);
    if (seconds < 172'800) return fmt::format("{} h", seconds / 3'600);
    return fmt::format("{} days", seconds / 86'400);
}

} // namespace rowq::detail::admin

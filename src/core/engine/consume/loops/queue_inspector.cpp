#include "core/engine/consume/loops/queue_inspector.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <new>
#include <utility>
#include <vector>

namespace rowq::detail::consume {

void QueueInspector::inspect(const claim::Filter& filter) {
    if (invalid_ids_reported_ == 0) report_invalid_ids(queue_.inputs(filter));
    if (!is_due(false)) return;
    checked_at_ = queue_.timeline.now();
    if (watch_.is_on()) return; // both would read all the keys that wait
    report_unknown_kinds(queue_.inputs(filter));
    report_dead_heads(queue_.inputs(filter));
}

bool QueueInspector::is_due(bool is_paced) const noexcept {
    return queue_.timeline.now() - std::chrono::seconds(is_paced ? 60 : 10) >= checked_at_.load();
}

const sql::Statement& QueueInspector::poll_question(bool is_paced) const noexcept {
    const auto& plan = queue_.plan.inspection;
    return plan.due_queues_of_any_kind && is_due(is_paced) ? *plan.due_queues_of_any_kind
                                                           : plan.due_queues;
}

bool QueueInspector::is_drained(const claim::Filter& filter) {
    auto inputs = queue_.inputs(filter);
    const auto unfinished = claim::retry_on_schema_change(queue_, [&] {
        return query::fetch(queue_.database, queue_.plan.inspection.unfinished, inputs);
    });
    if (unfinished.rows() > 0) return false;
    report_dead_heads(inputs);
    inputs.now = std::chrono::sys_days{std::chrono::year{9999} / 12 / 31};
    report_unknown_kinds(inputs);
    report_invalid_ids(inputs);
    return true;
}

// Each result row holds the total count and one rowid, which is NULL in a table without rowids.
void QueueInspector::report_invalid_ids(const query::Inputs& inputs) {
    if (!queue_.plan.inspection.invalid_ids) return;
    const auto found = query::fetch(queue_.database, *queue_.plan.inspection.invalid_ids, inputs);
    if (found.rows() == 0) return;
    const auto count = as_integer(found.at(0, 0)).value_or(0);
    if (invalid_ids_reported_.exchange(count) >= count) return;

    std::vector<std::string> rowids;
    for (std::size_t i = 0; i < found.rows(); ++i) {
        if (auto rowid = as_text(found.at(i, 1))) rowids.push_back(std::move(*rowid));
    }
    auto text = fmt::format(
        "rows skipped because their id is NULL or {}: {}",
        queue_.table.has_binary_ids() ? "not a binary UUID" : "neither an integer nor text", count);
    if (!rowids.empty()) text += fmt::format("; such as rowid {}", fmt::join(rowids, ", "));
    reporter_.report(
        {.type = BrokerEvent::Type::undecodable,
         .count = static_cast<std::size_t>(count),
         .text = text});
}

void QueueInspector::report_unknown_kinds(const query::Inputs& inputs) {
    constexpr std::size_t max_reported = 100, max_length = 200;
    const auto& statement = queue_.plan.inspection.unknown_kinds;
    if (!statement || queue_.table.only_job()) return;
    const auto found = claim::retry_on_schema_change(
        queue_, [&] { return query::fetch(queue_.database, *statement, inputs); });
    for (const auto& value : found.values) {
        const auto kind = on_one_line(shortened(as_text(value).value_or(""), max_length));
        std::unique_lock lock(mutex_);
        if (reported_kinds_.size() == max_reported || !reported_kinds_.insert(kind).second)
            continue;
        lock.unlock();
        reporter_.warn(fmt::format(
            "this worker has no handler for jobs {}, so they wait for one that has; if the kind "
            "was renamed, add an alias",
            kind.empty() ? "without a kind" : "of the kind \"" + kind + "\""));
    }
}

void QueueInspector::job_died(const Content& job) noexcept try {
    if (!queue_.table.dead_head_blocks() || !queue_.dead_letter.empty()) return;
    std::unique_lock lock(mutex_);
    reported_heads_.insert(job.id);
    lock.unlock();
    warn_blocked(job.id, queue_.group_of(job));
} catch (const std::bad_alloc&) {
    return;
}

void QueueInspector::report_dead_heads(const query::Inputs& inputs) {
    const auto& statement = queue_.plan.inspection.dead_heads;
    if (!statement) return;
    auto found = claim::retry_on_schema_change(
        queue_, [&] { return query::fetch(queue_.database, *statement, inputs); });
    std::vector<query::ClaimedRow> heads;
    query::append_claimed(heads, *statement, std::move(found));
    std::unique_lock lock(mutex_);
    const auto known = std::exchange(reported_heads_, {});
    for (const auto& head : heads) reported_heads_.insert(head.content.id);
    lock.unlock();
    for (const auto& head : heads) {
        if (!known.contains(head.content.id)) warn_blocked(head.content.id, head.content.queue);
    }
}

void QueueInspector::warn_blocked(const Id& head, const std::string& group) const {
    const auto text = on_one_line(fmt::format(
        "FIFO group \"{}\" is blocked by dead job {}, so its later jobs do not run: redrive or "
        "delete that job, or use the order key-skip-dead or queue-skip-dead",
        queue_.table.all_fifo_groups() ? group : queue_.name, rowq::to_string(head)));
    reporter_.report({.type = BrokerEvent::Type::warning, .job_id = &head, .text = text});
}

} // namespace rowq::detail::consume

#include "consume/queue_inspector.hpp"

#include "base/value_conversions.hpp"
#include "claim/schema_tracker.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

namespace rowq::detail::consume {

bool QueueInspector::is_empty() const {
    return claim::retry_on_schema_change(queue_, [&] {
        return query::fetch(queue_.database, queue_.plan.inspection.unfinished, queue_.inputs())
                   .rows() == 0;
    });
}

void QueueInspector::report_invalid_ids_once() {
    if (invalid_ids_reported_ == 0) report_invalid_ids(queue_.inputs());
}

void QueueInspector::report_all_invalid_ids() {
    auto inputs = queue_.inputs();
    inputs.now = std::chrono::sys_days{std::chrono::year{9999} / 12 / 31};
    report_invalid_ids(inputs);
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
        {.kind = Event::Kind::undecodable, .count = static_cast<std::size_t>(count), .text = text});
}

} // namespace rowq::detail::consume

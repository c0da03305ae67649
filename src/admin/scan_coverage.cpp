#include "admin/scan_coverage.hpp"

#include "base/value_conversions.hpp"
#include "sql/job_queries.hpp"

#include <algorithm>

namespace rowq::detail::admin {

namespace {

constexpr std::size_t max_counted_queues = 25; // each costs several queries
// From 1,000 elements on, MariaDB would turn an IN list into a join and sort all its rows.
constexpr std::int64_t max_named_queues = 300;

bool are_small_ranges(
    const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan,
    const std::vector<sql::KeyRange>& ranges) {
    return std::ranges::all_of(ranges, [&](const auto& range) {
        const auto rows = sql::from_key_range(view.t, scan, range);
        // Testing each row against a long list of queues is several times slower.
        const auto limit = small_scan_rows / (range.operands.size() > max_counted_queues ? 4 : 1);
        return tables.read(sql::select_excess_row(view.t, rows, limit)).rows() == 0;
    });
}

} // namespace

std::vector<Value> read_scan_queues(
    const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan, const Value& after,
    std::int64_t limit) {
    auto queues = tables.read(sql::select_scan_queues(view.t, scan, after, limit)).values;
    while (view.t.table.bucketed() && !queues.empty() && std::ssize(queues) < limit) {
        auto next = tables.read(sql::select_scan_queues(view.t, scan, queues.back(), 1));
        if (next.rows() == 0) break;
        queues.push_back(std::move(next.at(0, 0)));
    }
    return queues;
}

ScanCoverage cover_scan(
    const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan,
    const std::vector<std::string>& preferred) {
    using Test = sql::KeyRange::Test;
    const auto first_queues = [&](std::int64_t count) {
        return read_scan_queues(tables, view, scan, {}, count);
    };
    ScanCoverage coverage;
    std::vector<Value> queues;
    const bool needs_names = !scan.queue && !scan.condition_in_queue.empty();
    const bool has_null = scan.by_queue && scan.key.front().nullable;
    if (needs_names) {
        queues = first_queues(max_named_queues + 1);
        if (std::ssize(queues) > max_named_queues) {
            queues.pop_back();
            coverage.only_queues = queues;
        }
        if (!queues.empty()) coverage.ranges.push_back({{}, Test::among, queues});
        if (has_null) coverage.ranges.push_back({{}, Test::null});
    } else {
        coverage.ranges.emplace_back();
        if (scan.queue) coverage.ranges.back().prefix = {*scan.queue};
    }
    coverage.small = scan.index != nullptr && are_small_ranges(tables, view, scan, coverage.ranges);
    if (coverage.small || scan.queue || !scan.by_queue) return coverage;

    if (!needs_names) queues = first_queues(max_counted_queues + 1);
    if (queues.size() > max_counted_queues) {
        queues.resize(max_counted_queues);
        for (const auto& name : preferred) {
            const auto same = [&](const Value& queue) { return as_text(queue) == name; };
            if (queues.size() < 2 * max_counted_queues && std::ranges::none_of(queues, same))
                queues.emplace_back(name);
        }
        coverage.only_queues = queues;
    }
    if (has_null) queues.emplace_back();
    coverage.ranges.clear();
    for (auto& queue : queues) coverage.ranges.push_back({{std::move(queue)}});
    return coverage;
}

} // namespace rowq::detail::admin

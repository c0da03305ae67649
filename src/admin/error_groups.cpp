#include "admin/error_groups.hpp"

#include "admin/scan_coverage.hpp"
#include "base/value_conversions.hpp"
#include "sql/job_queries.hpp"

#include <algorithm>
#include <map>

namespace rowq::detail::admin {

namespace {

class ErrorGrouping {
public:
    ErrorGrouping(const JobTables& tables, JobFilter filter)
        : tables_(tables), filter_(std::move(filter)) {
        for (const auto& view : tables.views()) {
            for (const auto& scan : sql::choose_scans(view, JobState::dead, filter_.queue))
                add_scan(view, scan);
        }
    }

    std::vector<ErrorGroup> largest_first() && {
        std::vector<ErrorGroup> groups;
        for (auto& [error, group] : groups_) {
            group.error = error;
            if (!complete_) group.count.accuracy = Count::Accuracy::at_least;
            std::ranges::sort(group.queues);
            groups.push_back(std::move(group));
        }
        std::ranges::stable_sort(
            groups, std::greater(), [](const ErrorGroup& group) { return group.count.value; });
        return groups;
    }

private:
    static constexpr std::size_t max_group_queues = 10;
    static constexpr std::int64_t sampled_rows = 5'000; // of a scan that is too large to read

    void add_scan(const sql::JobView& view, const sql::JobScan& scan) {
        const auto coverage = cover_scan(tables_, view, scan);
        if (coverage.only_queues) complete_ = false;
        if (coverage.ranges.empty()) return;
        const std::int64_t limit = scan.index == nullptr ? small_table_rows + 1
                                   : coverage.small      ? small_scan_rows + 1
                                                    : sampled_rows / std::ssize(coverage.ranges);
        const auto condition = sql::conjunction({scan.member, sql::matches_filter(view, filter_)});
        std::vector<sql::Statement> statements;
        for (const auto& range : coverage.ranges) {
            statements.push_back(sql::select_error_counts(
                view.t, sql::from_key_range(view.t, scan, range), condition, limit));
        }
        for (const auto& result : tables_.read_all(statements)) {
            std::int64_t rows = 0;
            for (std::size_t i = 0; i < result.rows(); ++i) rows += add_row(result.row(i));
            if (rows >= limit) complete_ = false;
        }
    }

    // Returns the number of table rows that the result row stands for.
    std::int64_t add_row(std::span<const Value> row) {
        const auto count = as_integer(row[2]).value_or(0);
        const auto error = as_text(row[1]);
        if (!error) return count;
        ErrorGroup& group = groups_[*error];
        group.count.value += count;
        const auto queue = as_text(row[0]).value_or("");
        if (!queue.empty() && group.queues.size() < max_group_queues &&
            std::ranges::count(group.queues, queue) == 0)
            group.queues.push_back(queue);
        if (const auto id = as_text(row[3]); id && !group.example)
            group.example = canonical_id(tables_.target(), *id);
        return count;
    }

    const JobTables& tables_;
    const JobFilter filter_;
    std::map<std::string, ErrorGroup> groups_;
    bool complete_ = true;
};

} // namespace

std::vector<ErrorGroup> error_groups(
    const JobTables& tables, const std::optional<std::string>& queue) {
    const auto filter = tables.checked({.state = JobState::dead, .queue = queue});
    return filter ? ErrorGrouping(tables, *filter).largest_first() : std::vector<ErrorGroup>();
}

} // namespace rowq::detail::admin

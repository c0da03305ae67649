#include "operations/admin/error_groups.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "operations/admin/scan_walker.hpp"
#include "operations/sql/job_queries.hpp"

#include <algorithm>
#include <array>
#include <tuple>

namespace rowq::detail::admin {

namespace {

// The columns of sql::select_failures().
enum FailureColumn : std::uint8_t {
    failure_id,
    failure_error,
    failure_kind,
    failure_queue,
    failure_time,
    failure_failed_at
};

std::string fingerprint_of_row(std::span<const Value> row) {
    return error_fingerprint(
        as_text(row[failure_kind]).value_or(""), as_text(row[failure_error]).value_or(""));
}

class ErrorGrouping {
public:
    // With `since`, leaves out the jobs that are not known to have failed from then on.
    explicit ErrorGrouping(const JobTables& tables, std::optional<Timestamp> since = {})
        : tables_(tables), since_(since) {}

    // The filter's state is retrying, dead or expired. Expired jobs count as dead.
    void add(const sql::JobView& view, const JobFilter& filter) {
        for (const auto& scan : sql::choose_scans(view, filter.state, filter.queue)) {
            const auto coverage = cover_scan(tables_, view, scan);
            bool complete = !coverage.only_queues;
            for (const auto& range : coverage.ranges) {
                const std::int64_t limit = scan.index == nullptr ? small_table_rows + 1
                                           : coverage.small
                                               ? small_scan_rows + 1
                                               : small_scan_rows / std::ssize(coverage.ranges);
                const bool has_backlog =
                    filter.state == JobState::retrying && !coverage.small && scan.due_column;
                complete &= has_backlog ? walk(view, filter, scan, range, limit)
                                        : read_newest(view, filter, scan, range, limit);
            }
            if (!complete) sampled_.insert(filter.state);
        }
    }

    std::vector<ErrorGroup> newest_first() && {
        std::vector<ErrorGroup> groups;
        for (auto& [fingerprint, group] : groups_) {
            group.fingerprint = fingerprint;
            group.summary = error_summary(group.summary);
            if (sampled_.contains(JobState::dead)) group.dead.accuracy = Count::Accuracy::at_least;
            if (sampled_.contains(JobState::retrying))
                group.retrying.accuracy = Count::Accuracy::at_least;
            std::ranges::sort(group.queues);
            groups.push_back(std::move(group));
        }
        std::ranges::stable_sort(groups, std::greater(), [](const ErrorGroup& group) {
            return std::tuple(group.last_seen, group.dead.value + group.retrying.value);
        });
        return groups;
    }

private:
    static constexpr std::size_t max_group_queues = 10;

    // These read about `limit` rows of the range, and return whether that was all.
    bool read_newest(
        const sql::JobView& view, const JobFilter& filter, const sql::JobScan& scan,
        const sql::KeyRange& range, std::int64_t limit) {
        const auto condition = sql::conjunction({scan.member, sql::matches_filter(view, filter)});
        return add_rows(view, filter, sql::select_failures(view.t, scan, range, condition, limit)) <
               limit;
    }

    // Skips the due jobs. Of the others, it reads those that are due soonest, as retries tend to be.
    bool walk(
        const sql::JobView& view, const JobFilter& filter, sql::JobScan scan,
        const sql::KeyRange& range, std::int64_t limit) {
        if (!range.prefix.empty()) {
            scan.queue = as_text(range.prefix.front());
            if (!scan.queue) return read_newest(view, filter, scan, range, limit);
        }
        const auto condition = sql::matches_filter(view, filter);
        ScanWalker walker(tables_, view, scan, condition, filter.state, {});
        // A queue may have any number of priorities, each of which costs queries.
        for (auto queries = limit / 100 + 8; !walker.finished(); --queries) {
            if (queries == 0 || walker.rows_read() >= limit) return false;
            std::vector<Id> ids;
            for (auto& match : walker.next(100)) {
                if (match.id) ids.push_back(std::move(*match.id));
            }
            if (!ids.empty()) add_rows(view, filter, sql::select_failures(view.t, ids, condition));
        }
        return true;
    }

    // Returns the number of rows that were read.
    std::int64_t add_rows(
        const sql::JobView& view, const JobFilter& filter, const sql::Statement& statement) {
        const auto rows = tables_.read(statement);
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const auto row = rows.row(i);
            if (std::holds_alternative<Null>(row[failure_error])) continue;
            const auto fingerprint = fingerprint_of_row(row);
            if (filter.fingerprint && filter.fingerprint != fingerprint) continue;
            auto time = parse_timestamp(as_text(row[failure_time]).value_or(""));
            const Role ended = view.t.has(Role::failed_at) ? Role::failed_at : Role::processed_at;
            if (!time) time = view.t.table.time(ended).decode(row[failure_failed_at]);
            if (time < since_) continue;

            ErrorGroup& group = groups_[fingerprint];
            ++(filter.state == JobState::retrying ? group.retrying : group.dead).value;
            const auto queue = as_text(row[failure_queue]).value_or("");
            if (!queue.empty() && group.queues.size() < max_group_queues &&
                std::ranges::count(group.queues, queue) == 0)
                group.queues.push_back(queue);

            if (time && (!group.first_seen || time < group.first_seen)) group.first_seen = time;
            if (group.example && time <= group.last_seen) continue;
            group.last_seen = std::max(group.last_seen, time);
            group.example = query::decode_id(statement, row[failure_id]);
            group.kind = as_text(row[failure_kind]).value_or("");
            group.summary = as_text(row[failure_error]).value_or("");
        }
        return static_cast<std::int64_t>(rows.rows());
    }

    const JobTables& tables_;
    const std::optional<Timestamp> since_;
    std::map<std::string, ErrorGroup> groups_; // each `summary` is still the whole error
    std::set<std::optional<JobState>> sampled_;
};

} // namespace

std::vector<ErrorGroup> error_groups(const JobTables& tables, const JobFilter& filter) {
    if (filter.state && filter.state != JobState::dead && filter.state != JobState::retrying)
        throw tables.invalid(
            "only dead and retrying jobs have error groups: name one of these states, or none");
    auto checked = tables.checked(filter);
    if (!checked) return {};
    ErrorGrouping grouping(tables);
    for (const JobState state : {JobState::dead, JobState::retrying}) {
        if (filter.state.value_or(state) != state) continue;
        checked->state = state;
        grouping.add(tables.view(), *checked);
    }
    return std::move(grouping).newest_first();
}

std::int64_t count_expired_jobs(
    const JobTables& tables, const std::string& queue, Timestamp since) {
    JobFilter filter{.state = JobState::expired};
    if (tables.target().table.has(Role::queue)) filter.queue = queue;
    ErrorGrouping grouping(tables, since);
    grouping.add(tables.view(), filter);
    std::int64_t count = 0;
    for (const auto& group : std::move(grouping).newest_first()) count += group.dead.value;
    return count;
}

std::set<Id> ids_with_fingerprint(
    const JobTables& tables, const sql::JobView& view, std::span<const Id> ids,
    std::string_view fingerprint, db::Transaction* transaction) {
    constexpr std::size_t ids_per_query = 500;
    std::set<Id> found, others;
    for (std::size_t at = 0; at < ids.size(); at += ids_per_query) {
        const auto statement = sql::select_failures(
            view.t, ids.subspan(at, std::min(ids_per_query, ids.size() - at)), {});
        const auto rows = transaction == nullptr
                              ? tables.read(statement)
                              : transaction->run(std::array{query::bind(statement, {})}).front();
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            if (auto id = query::decode_id(statement, rows.at(i, failure_id)))
                (fingerprint_of_row(rows.row(i)) == fingerprint ? found : others)
                    .insert(std::move(*id));
        }
    }
    // Without a unique constraint, an action on an id could also change a job of another group.
    for (const auto& id : others) found.erase(id);
    return found;
}

} // namespace rowq::detail::admin

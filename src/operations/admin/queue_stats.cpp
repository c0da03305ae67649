#include "operations/admin/queue_stats.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "core/storage/sql/states/job_view.hpp"
#include "features/workflow/sql/wakeups.hpp"
#include "features/workflow/sql/workflow_queries.hpp"
#include "operations/admin/held_keys.hpp"
#include "operations/admin/job_list.hpp"
#include "operations/admin/scan_walker.hpp"
#include "operations/admin/workflows.hpp"
#include "operations/sql/job_queries.hpp"

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <set>
#include <tuple>

namespace rowq::detail::admin {

namespace {

struct StateCounts {
    std::array<Count, counted_states.size() + 1> counts = {};
    std::optional<Timestamp> oldest_due = {};

    [[nodiscard]] Count& operator[](JobState state) {
        return counts.at(static_cast<std::size_t>(state));
    }
};

struct QueueCounts : StateCounts {
    std::map<std::string, StateCounts> kinds;
    DueJobs held;
};

struct JobCounts {
    std::map<std::string, QueueCounts> queues = {};
    bool more_queues = false; // other queues may have unfinished or dead jobs
    bool has_pending_wakeups = false;
};

// A small table is counted in one query. In a large one, each queue's due, delayed, dead and done
// jobs are counted up to a limit in their index ranges. A sample of the ids then turns the counts
// that reached their limit into estimates.

// Rounds to two significant digits.
std::int64_t rounded_estimate(std::int64_t count) {
    std::int64_t unit = 1;
    while (count / unit >= 100) unit *= 10;
    return count / unit * unit + (count % unit >= (unit + 1) / 2 ? unit : 0);
}

// The rows that a result of sql::select_job_counts() stands for.
std::int64_t counted_rows(const db::Result& result) {
    std::int64_t rows = 0;
    for (std::size_t i = 0; i < result.rows(); ++i) rows += as_integer(result.at(i, 2)).value_or(0);
    return rows;
}

std::string kind_at(const db::Result& result, std::size_t row) {
    return as_text(result.at(row, 5)).value_or("");
}

class JobCounter {
public:
    JobCounter(const JobTables& tables, const sql::JobView& view, std::vector<std::string> known)
        : tables_(tables), view_(view), known_(std::move(known)) {
        for (const auto& queue : known_) counts_.queues.try_emplace(queue);
    }

    JobCounts count(bool exact) && {
        const auto all = sql::from_id_range(view_.t, {}, {});
        if (tables_.read(sql::select_excess_row(view_.t, all, small_table_rows)).rows() == 0)
            add(tables_.read(sql::select_job_counts(view_, all, {}, {})));
        else if (exact)
            count_in_chunks();
        else
            count_bounded();
        return std::move(counts_);
    }

private:
    using Test = sql::KeyRange::Test;
    static constexpr std::int64_t chunk_rows = 200'000;
    static constexpr std::int64_t first_limit = 100;    // per range
    static constexpr std::int64_t second_rows = 20'000; // shared by the ranges that have more
    static constexpr std::int64_t samples = 40;
    static constexpr std::int64_t ids_per_sample = 100;
    static constexpr int min_sample_hits = 4; // fewer could be one cluster of jobs

    struct Part {
        const sql::JobScan* scan;
        sql::KeyRange range;
        std::vector<JobState> states; // those that its jobs may have
        std::int64_t limit = first_limit;
        db::Result result = {};

        [[nodiscard]] bool may_hold(JobState state) const {
            return std::ranges::count(states, state) > 0;
        }
        [[nodiscard]] bool has_one_queue() const { return scan->by_queue && !range.prefix.empty(); }
    };

    // Uses many statements, so that none exceeds the statement timeout.
    void count_in_chunks() {
        for (Value after;;) {
            const auto end = tables_.read(sql::select_nth_id(view_.t, after, chunk_rows));
            const Value last = end.rows() == 0 ? Value() : end.at(0, 0);
            const auto rows = sql::from_id_range(view_.t, after, last);
            add(tables_.read(sql::select_job_counts(view_, rows, {}, {})));
            if (std::holds_alternative<Null>(last)) return;
            after = last;
        }
    }

    void count_bounded() {
        auto scans = sql::choose_scans(view_);
        std::erase_if(
            scans, [](const auto& scan) { return scan.states == std::vector{JobState::other}; });
        std::vector<std::pair<const sql::JobScan*, std::set<std::string>>> partial;
        for (const auto& scan : scans) {
            const auto coverage = cover_scan(tables_, view_, scan, known_);
            add_parts(scan, coverage);
            if (!coverage.only_queues) continue;
            partial.push_back({&scan, {}});
            for (const auto& queue : *coverage.only_queues)
                partial.back().second.insert(queue_name(queue));
        }
        count_parts();
        for (const auto& part : parts_) {
            add(part.result);
            if (is_capped(part) && part.has_one_queue())
                counts_.queues.try_emplace(queue_name(part.range.prefix.front()));
        }
        const auto estimates =
            partial.empty() && std::ranges::none_of(parts_, is_capped) ? Estimates() : sample();
        for (const auto& [scan, counted] : partial) mark_all_inexact(scan->states, counted);
        for (const auto& part : parts_) {
            if (!is_capped(part)) continue;
            if (part.has_one_queue())
                mark_inexact(queue_name(part.range.prefix.front()), part.states);
            else
                mark_all_inexact(part.states, {});
        }
        for (const auto& [key, estimate] : estimates) {
            const auto& [name, kind, state] = key;
            QueueCounts& queue = counts_.queues[name];
            if (queue[state].accuracy == Count::Accuracy::exact) continue;
            Count& count = kind.empty() ? queue[state] : queue.kinds[kind][state];
            if (estimate > count.value) count = {estimate, Count::Accuracy::estimate};
        }
    }

    void add_parts(const sql::JobScan& scan, const ScanCoverage& coverage) {
        if (!coverage.small && scan.due_column) return add_parts_by_due_time(scan, coverage.ranges);
        for (const auto& range : coverage.ranges) {
            parts_.push_back({&scan, range, scan.states});
            if (coverage.small) parts_.back().limit = small_scan_rows + 1;
            if (scan.index == nullptr) parts_.back().limit = small_scan_rows / 2;
        }
    }

    // Within one queue and priority, the due jobs precede the delayed ones.
    void add_parts_by_due_time(const sql::JobScan& scan, std::vector<sql::KeyRange> groups) {
        if (scan.sorts_by_priority()) groups = split_by_priority(scan, std::move(groups));
        const Value now = view_.t.table.time(Role::due_at).encode(tables_.target().now);
        auto past = scan.states, future = scan.states;
        std::erase(past, JobState::scheduled);
        std::erase(past, JobState::waiting);
        std::erase(future, JobState::due);
        std::erase(future, JobState::running);
        for (const auto& group : groups) {
            parts_.push_back({&scan, {group.prefix, Test::at_most, {now}}, past});
            parts_.push_back({&scan, {group.prefix, Test::above, {now}}, future});
            if (scan.key.at(group.prefix.size()).nullable)
                parts_.push_back({&scan, {group.prefix, Test::null}, past});
        }
    }

    // Returns a range for each of the first priorities of each queue. Adds the rest as parts.
    std::vector<sql::KeyRange> split_by_priority(
        const sql::JobScan& scan, std::vector<sql::KeyRange> rest) {
        std::vector<sql::KeyRange> groups;
        const auto add_group = [&](const sql::KeyRange& queue, const Value& priority) {
            groups.push_back({queue.prefix});
            groups.back().prefix.push_back(priority);
        };
        for (auto& queue : rest) {
            if (!scan.key.at(queue.prefix.size()).nullable) continue;
            add_group(queue, {});
            queue.test = Test::not_null;
        }
        constexpr int max_rounds = 12;
        constexpr std::size_t max_groups = 100;
        for (int round = 0; round < max_rounds && !rest.empty(); ++round) {
            std::vector<sql::Statement> probes;
            for (const auto& range : rest)
                probes.push_back(sql::select_next_key(view_.t, scan, range));
            const auto results = tables_.read_all(probes);
            std::vector<sql::KeyRange> remaining;
            for (std::size_t i = 0; i < rest.size(); ++i) {
                if (results[i].rows() == 0) continue;
                if (groups.size() >= max_groups) {
                    parts_.push_back({&scan, rest[i], scan.states});
                    continue;
                }
                add_group(rest[i], results[i].at(0, 0));
                remaining.push_back({rest[i].prefix, Test::above, {results[i].at(0, 0)}});
            }
            rest = std::move(remaining);
        }
        for (auto& range : rest) parts_.push_back({&scan, std::move(range), scan.states});
        return groups;
    }

    // Divides each large part of delayed jobs into the waiting ones and those before and after them,
    // so that neither state hides the other. Returns the parts that have to be read.
    std::vector<Part*> split_off_waiting(const std::vector<Part*>& parts) {
        std::vector<Part*> unread;
        for (Part* part : parts) {
            if (!is_capped(*part) || !part->may_hold(JobState::waiting) ||
                part->may_hold(JobState::due))
                continue;
            const auto encoding = view_.t.table.time(Role::due_at);
            const Value from = encoding.encode(lifecycle::before_wait_marks),
                        to = encoding.encode(lifecycle::last_wait_mark);
            const auto& prefix = part->range.prefix;
            Part waiting{part->scan, {prefix, Test::within, {from, to}}, part->states};
            std::erase(waiting.states, JobState::scheduled);
            std::erase(part->states, JobState::waiting);
            Part later{part->scan, {prefix, Test::above, {to}}, part->states};
            part->range.test = Test::within;
            part->range.operands.push_back(from);
            unread.insert(
                unread.end(), {part, &parts_.emplace_back(std::move(waiting)),
                               &parts_.emplace_back(std::move(later))});
        }
        return unread;
    }

    // Counts a little of every part first, so that the large ones can share the remaining work.
    void count_parts() {
        std::vector<Part*> parts;
        for (auto& part : parts_) parts.push_back(&part);
        read_parts(parts);
        read_parts(split_off_waiting(parts));
        parts.clear();
        for (auto& part : parts_) {
            if (part.limit == first_limit && is_capped(part)) parts.push_back(&part);
        }
        if (parts.empty()) return;
        const auto limit = std::min(small_scan_rows, second_rows / std::ssize(parts));
        if (limit < 20 * first_limit) return; // too many parts to gain much
        std::vector<sql::Statement> probes;
        for (const auto* part : parts) {
            const auto rows = sql::from_key_range(view_.t, *part->scan, part->range);
            probes.push_back(sql::select_excess_row(view_.t, rows, limit));
        }
        const auto excess = tables_.read_all(probes);
        std::vector<Part*> unread;
        for (std::size_t i = 0; i < parts.size(); ++i) {
            if (excess[i].rows() == 0 || !extend_count(*parts[i], limit))
                unread.push_back(parts[i]);
            parts[i]->limit = excess[i].rows() == 0 ? limit + 1 : limit;
        }
        read_parts(unread);
    }

    // Raises the count of a part that has more than `rows` rows, if the index alone tells their
    // state. That is several times cheaper than reading them. Running jobs come first in claim
    // order, so the rows after a run of queued jobs are queued too.
    bool extend_count(Part& part, std::int64_t rows) const {
        const bool mixed = part.may_hold(JobState::due) && part.may_hold(JobState::scheduled);
        const bool one_queue = part.has_one_queue() || !view_.t.has(Role::queue);
        if (mixed || !one_queue || !part.scan->member.empty() || !view_.t.table.condition().empty())
            return false;
        for (std::size_t i = 0; i < part.result.rows(); ++i) {
            const auto count = as_integer(part.result.at(i, 2)).value_or(0);
            const auto state = read_job_state(part.result.at(i, 1)).value_or(JobState::other);
            if (state == JobState::running || 2 * count < part.limit) continue;
            if (!sql::substates_of(view_, sql::base_state(state)).empty() ||
                !kind_at(part.result, i).empty())
                return false;
            part.result.at(i, 2) = count + rows - part.limit;
            return true;
        }
        return false;
    }

    void read_parts(const std::vector<Part*>& parts) {
        std::vector<sql::Statement> statements;
        for (const auto* part : parts) {
            sql::JobView view{view_.t};
            const bool one_queue = part->has_one_queue();
            const auto queue = one_queue ? queue_name(part->range.prefix.front()) : "";
            for (const auto& job : view_.running) {
                if (!one_queue || job.queue == queue) view.running.push_back(job);
            }
            statements.push_back(sql::select_job_counts(
                view, sql::from_key_range(view.t, *part->scan, part->range), part->scan->member,
                part->limit));
        }
        auto results = tables_.read_all(statements);
        for (std::size_t i = 0; i < parts.size(); ++i) parts[i]->result = std::move(results[i]);
    }

    static bool is_capped(const Part& part) { return counted_rows(part.result) >= part.limit; }

    // Counts the jobs in evenly spaced ranges of integer ids, and extrapolates.
    // The key is a queue, a kind or "" for the whole queue, and a state.
    using Estimates = std::map<std::tuple<std::string, std::string, JobState>, std::int64_t>;
    Estimates sample() {
        const auto* id = view_.t.find(Role::id);
        if (id == nullptr || !sql::is_integer(*id)) return {};
        const auto bounds = tables_.read(sql::select_id_bounds(view_.t));
        const auto low = as_integer(bounds.at(0, 0)), high = as_integer(bounds.at(0, 1));
        if (!low || !high || *low < 0) return {};
        const std::int64_t stride = (*high - *low) / samples;
        if (stride < ids_per_sample) return {};
        std::vector<sql::Statement> statements;
        for (std::int64_t i = 0; i < samples; ++i) {
            // Varies the offset, so that a regular pattern in the ids cannot skew the result.
            const std::int64_t start =
                *low + i * stride + (stride - ids_per_sample) / samples * (i * 17 % samples);
            const auto rows = sql::from_id_range(view_.t, start, start + ids_per_sample);
            statements.push_back(sql::select_job_counts(view_, rows, {}, {}));
        }
        Estimates estimates;
        std::map<Estimates::key_type, std::set<const db::Result*>> hits;
        const auto results = tables_.read_all(statements);
        for (const auto& result : results) {
            for (std::size_t i = 0; i < result.rows(); ++i) {
                const auto state = read_job_state(result.at(i, 1));
                if (!state || state == JobState::running) continue;
                for (const auto& kind : std::set{std::string(), kind_at(result, i)}) {
                    const std::tuple key(queue_name(result.at(i, 0)), kind, *state);
                    estimates[key] += as_integer(result.at(i, 2)).value_or(0);
                    hits[key].insert(&result);
                }
            }
        }
        std::erase_if(estimates, [&](const auto& each) {
            return std::ssize(hits[each.first]) < min_sample_hits;
        });
        for (auto& [key, rows] : estimates) {
            counts_.queues.try_emplace(std::get<0>(key));
            rows = rounded_estimate(
                rows * (stride / ids_per_sample) +
                rows * (stride % ids_per_sample) / ids_per_sample);
        }
        return estimates;
    }

    void add(const db::Result& result) {
        for (std::size_t i = 0; i < result.rows(); ++i) {
            const auto state = read_job_state(result.at(i, 1));
            if (!state) continue;
            QueueCounts& queue = counts_.queues[queue_name(result.at(i, 0))];
            add_row(queue, *state, result.row(i));
            if (const auto kind = kind_at(result, i); !kind.empty())
                add_row(queue.kinds[kind], *state, result.row(i));
        }
    }

    void add_row(StateCounts& sum, JobState state, std::span<const Value> row) const {
        sum[state].value += as_integer(row[2]).value_or(0);
        if (state != JobState::due) return;
        const TableSpec& table = view_.t.table;
        for (const auto& time :
             {table.time(Role::due_at).decode(row[3]),
              table.time(Role::created_at).decode(row[4])}) {
            if (time && (!sum.oldest_due || time < sum.oldest_due)) sum.oldest_due = time;
        }
    }

    void mark_inexact(const std::string& queue, const std::vector<JobState>& states) {
        for (const JobState base : states) {
            counts_.queues[queue][base].accuracy = Count::Accuracy::at_least;
            for (const JobState state : sql::substates_of(view_, base))
                counts_.queues[queue][state].accuracy = Count::Accuracy::at_least;
        }
    }

    void mark_all_inexact(
        const std::vector<JobState>& states, const std::set<std::string>& except) {
        for (const auto& [queue, counts] : counts_.queues) {
            if (!except.contains(queue)) mark_inexact(queue, states);
        }
        const auto matters = [](JobState state) {
            return state != JobState::done && state != JobState::other;
        };
        if (view_.t.has(Role::queue) && std::ranges::any_of(states, matters))
            counts_.more_queues = true;
    }

    [[nodiscard]] std::string queue_name(const Value& queue) const {
        return as_text(queue).value_or(view_.t.table.null_queue());
    }

    const JobTables& tables_;
    const sql::JobView& view_;
    const std::vector<std::string> known_;
    std::deque<Part> parts_;
    JobCounts counts_;
};

// Counts the jobs of one table by queue and state, with a bounded amount of work.
// The result has the `known` queues even if they are empty. With `exact`, reads the whole table.
JobCounts count_jobs(
    const JobTables& tables, const sql::JobView& view, const std::vector<std::string>& known,
    bool exact) {
    return JobCounter(tables, view, known).count(exact);
}

void count_held_jobs_apart(const JobTables& tables, JobCounts& counts, bool exact) {
    HeldJobCounter counter(tables, exact);
    for (auto& [name, queue] : counts.queues) {
        auto jobs = queue[JobState::due].value > 0 ? counter.split(name) : std::nullopt;
        if (!jobs) continue;
        queue.held = jobs->held;
        const auto replace = [&](StateCounts& sum, const DueJobs& due) {
            sum[JobState::due] = {due.count.value, jobs->due.count.accuracy};
            sum.oldest_due = due.oldest;
        };
        replace(queue, jobs->due);
        for (auto& [kind, of_kind] : queue.kinds) replace(of_kind, jobs->due_by_kind[kind]);
    }
}

void count_as_due(StateCounts& counts, Timestamp since, Count::Accuracy accuracy) {
    Count &due = counts[JobState::due], &waiting = counts[JobState::waiting];
    due = {due.value + 1, std::max(due.accuracy, accuracy)};
    if (waiting.value > 0) --waiting.value;
    counts.oldest_due = std::min(counts.oldest_due.value_or(since), since);
}

// Only a worker wakes a job. If there is none, the rows alone would never show that one is needed.
void add_ended_waits(const JobTables& tables, JobCounts& counts, bool exact) try {
    const auto has_waiting_jobs = [](auto& queue) {
        return queue.second[JobState::waiting].value > 0;
    };
    if (std::ranges::none_of(counts.queues, has_waiting_jobs)) return;
    WorkflowReader workflows(tables);
    if (!workflows.is_available()) return;
    const auto& w = workflows.store().statements();
    const auto now = tables.target().now;
    const auto next_wakeup = as_integer(tables.read(sql::select_agenda(w)).at(0, 0));
    counts.has_pending_wakeups = next_wakeup && *next_wakeup <= now.time_since_epoch().count();

    const std::size_t limit = exact ? INT32_MAX : 2'000;
    const auto waits =
        sql::WorkflowSql::read_waits(tables.read(sql::select_timed_out_waits(w, now, limit)));
    const auto accuracy = waits.size() < limit ? Count::Accuracy::exact : Count::Accuracy::at_least;
    std::map<Id, Timestamp> ended_at;
    std::vector<Id> ids;
    for (const auto& wait : waits) {
        const auto id = canonical_id(tables.target(), wait.job);
        if (id && ended_at.emplace(*id, wait.until.value_or(now)).second) ids.push_back(*id);
    }
    workflow::for_each_page(ids, [&](std::span<const Id> page) {
        for (const auto& [id, job] : read_job_infos(
                 tables, tables.view(), {.ids = std::vector<Id>(page.begin(), page.end())}, 0)) {
            if (job.state != JobState::waiting) continue;
            auto& queue = counts.queues[job.queue];
            count_as_due(queue, ended_at[id], accuracy);
            if (!job.kind.empty()) count_as_due(queue.kinds[job.kind], ended_at[id], accuracy);
        }
    });
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
}

constexpr std::int64_t max_listed_queues = 1'000;
constexpr std::size_t max_listed_kinds = 100; // per queue

// The queues that are listed even if they have no jobs.
std::vector<std::string> queues_in_use(const JobTables& tables) {
    if (!tables.target().table.has(Role::queue)) return {""};
    std::set<std::string> queues;
    for (const auto& pause : tables.live().pauses) {
        if (pause.queue) queues.insert(*pause.queue);
    }
    for (const auto& worker : tables.live().workers) {
        for (const auto& subscription : worker.subscriptions) {
            if (!subscription.all_queues) queues.insert(subscription.queue);
        }
    }
    queues.erase("");
    return {queues.begin(), queues.end()};
}

std::size_t handlers_of_queue(const LiveState& live, const std::string& queue) {
    std::size_t handlers = 0;
    for (const auto& worker : live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            if (!worker.stopping && subscription.serves(queue)) handlers += subscription.workers;
        }
    }
    return handlers;
}

QueueStats stats_of_queue(
    const JobTables& tables, const std::string& name, QueueCounts& counts, bool all_kinds) {
    const LiveState& live = tables.live();
    QueueStats queue{
        .queue = name,
        .due = counts[JobState::due],
        .deferred = counts[JobState::deferred],
        .scheduled = counts[JobState::scheduled],
        .retrying = counts[JobState::retrying],
        .waiting = counts[JobState::waiting],
        .done = counts[JobState::done],
        .dead = counts[JobState::dead],
        .cancelled = counts[JobState::cancelled],
        .expired = counts[JobState::expired],
        .oldest_due = counts.oldest_due,
        .paused = live.pause_of(name) != nullptr,
        .held = counts.held.count,
        .oldest_held = counts.held.oldest};
    Count running = counts[JobState::running];
    if (live.available) {
        queue.workers = handlers_of_queue(live, name);
        // The heartbeats cover the running jobs in the rows that were not read.
        const auto reported = std::ranges::count(tables.view().running, name, &RunningJob::queue);
        if (running.accuracy != Count::Accuracy::exact)
            running = {std::max<std::int64_t>(running.value, reported)};
    }
    if (live.available || sql::records_state(tables.target().table, sql::RowState::running))
        queue.running = running;
    for (auto& [kind, of_kind] : counts.kinds) {
        if (!all_kinds && queue.kinds.size() == max_listed_kinds) break;
        queue.kinds.push_back({.kind = kind, .oldest_due = of_kind.oldest_due});
        for (const JobState state : counted_states) {
            const auto total = queue.count(state);
            if (!total) continue;
            Count& count = queue.kinds.back().jobs[state] = of_kind[state];
            if (*total != Count{counts[state].value})
                count.accuracy = std::max(count.accuracy, Count::Accuracy::at_least);
        }
    }
    return queue;
}

} // namespace

TableStats table_stats(const JobTables& tables, const StatsOptions& options) {
    const auto in_use = queues_in_use(tables);
    auto counts = count_jobs(tables, tables.view(), in_use, options.exact);
    count_held_jobs_apart(tables, counts, options.exact);
    add_ended_waits(tables, counts, options.exact);
    TableStats stats{
        .now = tables.target().now,
        .more_queues = counts.more_queues,
        .paused = std::ranges::any_of(
            tables.live().pauses, [](const Pause& pause) { return !pause.queue; }),
        .has_pending_wakeups = counts.has_pending_wakeups};
    for (auto& [name, queue] : counts.queues) {
        if (options.exact || std::ssize(stats.queues) < max_listed_queues ||
            std::ranges::binary_search(in_use, name))
            stats.queues.push_back(stats_of_queue(tables, name, queue, options.exact));
        else
            stats.more_queues = true;
    }
    return stats;
}

} // namespace rowq::detail::admin

namespace rowq {

std::optional<Count> QueueStats::count(JobState state) const noexcept {
    switch (state) {
    case JobState::due: return due;
    case JobState::deferred: return deferred;
    case JobState::scheduled: return scheduled;
    case JobState::retrying: return retrying;
    case JobState::waiting: return waiting;
    case JobState::running: return running;
    case JobState::done: return done;
    case JobState::dead: return dead;
    case JobState::cancelled: return cancelled;
    case JobState::expired: return expired;
    case JobState::other: break;
    }
    return std::nullopt;
}

} // namespace rowq

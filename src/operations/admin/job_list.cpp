// A listing is a sequence of steps, each of which walks an index or a list of ids. A page first
// collects the keys of its jobs, and then reads the jobs by id.
#include "operations/admin/job_list.hpp"

#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "core/storage/query/bind.hpp"
#include "operations/admin/error_groups.hpp"
#include "operations/admin/scan_walker.hpp"
#include "operations/sql/job_queries.hpp"
#include "operations/sql/key_queries.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

// Other programs may have written anything to the column, so this skips what it cannot read.
std::vector<RecordedFailure> read_failure_history(const Value& column) {
    std::vector<RecordedFailure> failures;
    const auto history = parse_json(as_text(column).value_or("[]"));
    if (!history || !history->is_array()) return failures;
    for (const auto& entry : *history) {
        if (!entry.contains("message")) continue;
        const auto text = [&](const char* key) {
            return entry.contains(key) && entry[key].is_string() ? entry[key].get<std::string>()
                                                                 : "";
        };
        failures.push_back(
            {std::nullopt, text("time"), text("worker"), text("message"), text("queue"),
             text("code") == "undecodable"});
        if (entry.contains("attempt")) failures.back().attempt = json_integer(entry["attempt"]);
    }
    return failures;
}

// The attempt column points to the next run once a claim or settlement has counted this one.
std::optional<std::int64_t> shown_attempt(
    const sql::JobView& view, const JobInfo& job, const Value& column) {
    const TableSpec& table = view.t.table;
    const bool dead = sql::base_state(job.state) == JobState::dead;
    const auto stored = as_integer(column);
    if (dead && !stored && !job.errors.empty()) return job.errors.back().attempt;
    if (!stored || dead) return stored;
    const bool started = job.state == JobState::running || job.state == JobState::done;
    const bool counted = started && table.strategy() != ClaimStrategy::row_lock;
    const auto used = std::clamp<std::int64_t>(*stored, 0, INT32_MAX) - table.first_attempt();
    return std::max<std::int64_t>(1, counted ? used : used + 1);
}

JobInfo read_job_info(
    const JobTables& tables, const sql::JobView& view, const sql::Statement& statement,
    std::span<const Value> row) {
    JobInfo job;
    job.id = query::decode_id(statement, row[0]);
    job.queue = as_text(row[1]).value_or("");
    job.state = read_job_state(row[2]).value_or(JobState::other);
    if (!is_finished(job.state) && !is_wait_mark_value(view.t.table, row[4]))
        job.due_at = view.t.table.time(Role::due_at).decode(row[4]);
    job.payload = as_text(row[5]);
    job.errors = read_failure_history(row[7]);
    if (auto error = as_text(row[6]); error && !error->empty())
        job.last_error = std::move(error);
    else if (!job.errors.empty())
        job.last_error = job.errors.back().message;
    job.attempt = shown_attempt(view, job, row[3]);
    job.worker = as_text(row[8]);
    job.kind = as_text(row[9]).value_or("");
    job.partition_key = as_text(row[11]);
    if (sql::base_state(job.state) == JobState::dead) {
        const Role ended = view.t.has(Role::failed_at) ? Role::failed_at : Role::processed_at;
        job.failed_at = view.t.table.time(ended).decode(row[10]);
        if (!job.failed_at && !job.errors.empty())
            job.failed_at = parse_timestamp(job.errors.back().time);
    }
    if (job.id && job.state == JobState::running) {
        const auto& running = tables.live().running;
        if (const auto found = running.find(*job.id); found != running.end())
            job.worker = found->second.worker;
    }
    return job;
}

struct ListStep {
    std::optional<sql::JobScan> scan = {};
    std::vector<Id> ids = {};           // sorted; those to list or, with a scan, to leave out
    std::optional<JobState> state = {}; // of the jobs that the scan lists
    bool descends = false;              // merges all scans of the filter, from the highest id down
};

// An index orders ids only within a queue, so each queue gets its own range, unless there are many.
std::vector<std::pair<sql::JobScan, sql::KeyRange>> ranges_to_merge(
    const JobTables& tables, const JobFilter& filter) {
    constexpr std::int64_t max_queues = 100;
    std::vector<std::pair<sql::JobScan, sql::KeyRange>> ranges;
    for (const auto& scan : sql::choose_scans(tables.view(), filter.state, filter.queue)) {
        std::vector<Value> queues;
        if (scan.queue) {
            queues.emplace_back(*scan.queue);
        } else if (scan.by_queue) {
            queues = read_scan_queues(tables, tables.view(), scan, {}, max_queues + 1);
            if (scan.key.front().nullable) queues.emplace_back();
        }
        if (!scan.by_queue || std::ssize(queues) > max_queues)
            ranges.emplace_back(scan, sql::KeyRange());
        else
            for (const auto& queue : queues) ranges.emplace_back(scan, sql::KeyRange{{queue}});
    }
    return ranges;
}

// In a large table, one pass of the database finds the few jobs of a key much sooner than a walk would.
std::optional<std::vector<Id>> few_jobs_of_key(const JobTables& tables, const JobFilter& filter) {
    constexpr std::int64_t few = 1'000;
    const auto& t = tables.view().t;
    if (!filter.partition_key ||
        tables.read(sql::select_excess_row(t, sql::from_id_range(t, {}, {}), small_table_rows))
                .rows() == 0)
        return std::nullopt;
    const auto select = sql::select_jobs_of_key(tables.view(), filter, few + 1);
    std::vector<Id> ids;
    for (const auto& value : tables.read(select).values) {
        if (auto id = query::decode_id(select, value)) ids.push_back(std::move(*id));
    }
    std::ranges::sort(ids);
    return std::ssize(ids) <= few ? std::optional(std::move(ids)) : std::nullopt;
}

std::vector<ListStep> list_steps(
    const JobTables& tables, const JobFilter& filter, bool highest_ids_first) {
    const auto& view = tables.view();
    if (!filter.ids.is_any()) return {ListStep{.ids = filter.ids.list()}};
    if (highest_ids_first && filter.state && sql::base_state(*filter.state) == JobState::dead)
        return {ListStep{.descends = true}};
    if (auto ids = few_jobs_of_key(tables, filter)) return {ListStep{.ids = std::move(*ids)}};
    std::vector<ListStep> steps;
    std::vector<Id> reported;
    if (filter.state == JobState::running) {
        for (const auto& job : view.running) reported.push_back(job.id);
        std::ranges::sort(reported);
        steps.push_back({.ids = reported});
        if (!view.t.has(Role::locked_until) && !view.t.table.has(Status::running)) return steps;
    }
    // Taking an error group's states one by one avoids reading the backlog.
    std::vector states{filter.state};
    if (filter.fingerprint && !filter.state) states = {JobState::dead, JobState::retrying};
    for (const auto state : states) {
        for (auto& scan : sql::choose_scans(view, state, filter.queue))
            steps.push_back({std::move(scan), reported, state});
    }
    return steps;
}

class PageReader {
public:
    PageReader(const JobTables& tables, const JobQuery& query, JobFilter filter)
        : tables_(tables),
          query_(query),
          filter_(std::move(filter)),
          steps_(list_steps(tables, filter_, query.highest_ids_first)) {}

    JobPage read() {
        PageCursor position = start();
        while (position.step < steps_.size() && wanted() > 0 && goes_on()) {
            const ListStep& step = steps_[position.step];
            const bool finished = step.descends ? descend(position)
                                  : step.scan   ? walk(position)
                                                : look_up(position);
            if (finished) position = {position.step + 1};
        }
        if (wanted() <= 0) {
            found_.resize(query_.limit);
            position = found_.back().position;
        }
        JobPage page{.now = tables_.target().now};
        for (std::size_t step = 0; step < steps_.size(); ++step) add_jobs(step, page.jobs);
        if (position.step < steps_.size()) page.next_cursor = encode_cursor(position, listing());
        return page;
    }

private:
    // A search reports its progress after each stretch of this size or duration.
    static constexpr std::int64_t max_rows = 20'000;
    static constexpr std::chrono::milliseconds max_time{100};
    // A small table is listed completely even if the database is slow.
    static constexpr std::int64_t min_rows = 1'000;
    static constexpr int min_queries = 30;

    struct Stretch {
        runtime::Stopwatch time = {};
        std::int64_t passed_rows = 0; // read, but not a match
        int queries = 0;
    };

    struct Found {
        PageCursor position; // its key ends with the id
        std::optional<Id> id;
        JobState state = JobState::other;
    };

    // One more than fit the page, to tell whether there is a next page.
    [[nodiscard]] std::int64_t wanted() const {
        return static_cast<std::int64_t>(query_.limit) + 1 - std::ssize(found_);
    }

    // Rows that match are not counted, so that a large page can be filled.
    [[nodiscard]] bool stretch_has_ended() const {
        const bool slow = stretch_.time.elapsed() > max_time;
        return stretch_.passed_rows >= max_rows ||
               (slow && (stretch_.passed_rows >= min_rows || stretch_.queries >= min_queries));
    }

    bool goes_on() {
        if (!stopped_ && stretch_has_ended()) {
            searched_rows_ += stretch_.passed_rows;
            stopped_ = !query_.progress || !query_.progress(searched_rows_);
            stretch_ = {};
        }
        return !stopped_;
    }

    [[nodiscard]] std::string listing() const {
        std::string text = filter_.state ? std::string(rowq::to_string(*filter_.state)) : "";
        for (const auto& step : steps_) {
            text += step.scan ? fmt::format(
                                    "/{}:{}", sql::joined(step.scan->order, ","),
                                    step.scan->queue.value_or(""))
                              : "/ids";
        }
        return text;
    }

    [[nodiscard]] PageCursor start() const {
        if (query_.cursor.empty()) return {};
        if (auto cursor = decode_cursor(query_.cursor, listing());
            cursor && cursor->step < steps_.size()) {
            const auto& scan = steps_[cursor->step].scan;
            if (cursor->key.size() <= (scan ? scan->key.size() : 1)) return std::move(*cursor);
        }
        throw tables_.invalid(
            "the cursor is malformed, or was made for another filter or before the indexes changed: "
            "start again without it");
    }

    void keep_error_group(const sql::JobView& view, auto& jobs, const auto& id_of) const {
        if (!filter_.fingerprint) return;
        std::vector<Id> ids;
        for (const auto& job : jobs) {
            if (auto id = id_of(job)) ids.push_back(std::move(*id));
        }
        const auto members = ids_with_fingerprint(tables_, view, ids, *filter_.fingerprint);
        std::erase_if(jobs, [&](const auto& job) {
            const auto id = id_of(job);
            return !id || !members.contains(*id);
        });
    }

    // These advance `position` and return whether its step is finished.
    bool walk(PageCursor& position) {
        const ListStep& step = steps_[position.step];
        JobFilter filter = filter_;
        filter.state = step.state;
        ScanWalker walker(
            tables_, tables_.view(), step.scan.value(), sql::matches_filter(tables_.view(), filter),
            step.state, position);
        while (!walker.finished() && wanted() > 0 && goes_on()) {
            const auto before = walker.rows_read();
            auto matches = walker.next(wanted());
            keep_error_group(tables_.view(), matches, [](const auto& match) { return match.id; });
            stretch_.passed_rows += walker.rows_read() - before - std::ssize(matches);
            ++stretch_.queries;
            for (auto& [key, id, state] : matches) {
                if (id && std::ranges::binary_search(step.ids, *id)) continue;
                found_.push_back({{position.step, std::move(key)}, std::move(id), state});
            }
        }
        position = walker.position();
        return walker.finished();
    }

    bool descend(PageCursor& position) {
        const auto& view = tables_.view();
        const auto ranges = ranges_to_merge(tables_, filter_);
        if (ranges.empty()) return true;
        // Each window may need a sort of all dead jobs, so the windows of a long search grow.
        const auto passed = stretch_.passed_rows + searched_rows_;
        const auto window = passed == 0 ? wanted() : std::clamp(passed, min_rows, max_rows);
        const auto statement = sql::select_highest_ids(
            view, ranges, position.key.empty() ? Value() : position.key.front(),
            sql::matches_filter(view, filter_), window);
        const auto rows = tables_.read(statement);
        std::vector<Found> matches;
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            position.key = {rows.at(i, 0)};
            if (std::holds_alternative<Null>(rows.at(i, 2))) continue;
            matches.push_back(
                {position, query::decode_id(statement, rows.at(i, 0)),
                 read_job_state(rows.at(i, 1)).value_or(JobState::other)});
        }
        keep_error_group(view, matches, [](const auto& match) { return match.id; });
        found_.insert(found_.end(), matches.begin(), matches.end());
        const auto count = static_cast<std::int64_t>(rows.rows());
        stretch_.passed_rows += count - std::ssize(matches);
        ++stretch_.queries;
        return count < window;
    }

    bool look_up(PageCursor& position) {
        const ListStep& step = steps_[position.step];
        auto first = step.ids.begin();
        if (const auto after = position.key.empty() ? std::nullopt : as_id(position.key.front()))
            first = std::ranges::upper_bound(step.ids, *after);
        if (first == step.ids.end()) return true;
        const auto last = first + std::min<std::ptrdiff_t>(step.ids.end() - first, min_rows);
        JobFilter some = filter_;
        some.ids = std::vector(first, last);
        const auto after = [&](const Id& id) { return PageCursor{position.step, {id.to_value()}}; };
        auto jobs = read_job_infos(tables_, tables_.view(), some, 0);
        keep_error_group(tables_.view(), jobs, [](const auto& job) { return job.second.id; });
        for (const auto& [id, job] : jobs) found_.push_back({after(id), id, job.state});
        stretch_.passed_rows += std::ssize(some.ids.list()) - std::ssize(jobs);
        position = after(some.ids.list().back());
        return last == step.ids.end();
    }

    // Leaves out the jobs that no longer match.
    void add_jobs(std::size_t step, std::vector<JobInfo>& jobs) const {
        std::vector<Id> ids;
        for (const auto& each : found_) {
            if (each.position.step == step && each.id) ids.push_back(*each.id);
        }
        JobFilter filter = filter_;
        filter.ids = ids;
        std::multimap<Id, JobInfo> infos;
        if (!ids.empty())
            infos = read_job_infos(tables_, tables_.view(), filter, query_.payload_bytes);
        for (const auto& each : found_) {
            if (each.position.step != step) continue;
            if (!each.id)
                jobs.push_back({.state = each.state});
            else if (auto info = infos.extract(*each.id))
                jobs.push_back(std::move(info.mapped()));
        }
    }

    const JobTables& tables_;
    const JobQuery& query_;
    const JobFilter filter_;
    const std::vector<ListStep> steps_;
    std::vector<Found> found_;
    Stretch stretch_;
    std::int64_t searched_rows_ = 0; // in earlier stretches
    bool stopped_ = false;
};

} // namespace

bool truncate_value(std::optional<std::string>& value, std::size_t bytes) {
    if (!value || value->size() <= bytes) return false;
    std::string& text = *value;
    const auto continues = [&](std::size_t at) {
        return (static_cast<unsigned char>(text[at]) & 0xC0U) == 0x80U;
    };
    std::size_t size = bytes;
    while (size > 0 && bytes - size < 3 && continues(size)) --size;
    text.resize(is_utf8(std::string_view(text).substr(0, size)) ? size : bytes);
    return true;
}

std::multimap<Id, JobInfo> read_job_infos(
    const JobTables& tables, const sql::JobView& view, const JobFilter& filter,
    std::size_t payload_bytes) {
    constexpr std::size_t max_bytes = INT32_MAX - 1; // what SUBSTR() accepts
    const std::size_t bytes = std::min(payload_bytes, max_bytes);
    const auto statement = sql::select_jobs(view, filter, bytes == 0 ? 0 : bytes + 1, false);
    const auto result = tables.read(statement);
    std::multimap<Id, JobInfo> jobs;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        auto job = read_job_info(tables, view, statement, result.row(i));
        job.payload_truncated = truncate_value(job.payload, bytes);
        if (auto id = job.id) jobs.emplace(std::move(*id), std::move(job));
    }
    return jobs;
}

std::optional<JobDetails> find_job(const JobTables& tables, const Id& id) {
    const auto filter = tables.checked({.ids = {id}});
    if (!filter) return std::nullopt;
    const auto& view = tables.view();
    const auto statement = sql::select_jobs(view, *filter, 0, true);
    auto result = tables.read(statement);
    if (result.rows() == 0) return std::nullopt;
    JobDetails details{read_job_info(tables, view, statement, result.row(0)), {}};
    std::size_t position = result.columns - view.t.catalog.columns.size();
    for (const auto& column : view.t.catalog.columns) {
        Value value = std::move(result.at(0, position++));
        if (&column == view.t.find(Role::payload)) details.job.payload = as_text(value);
        if (&column == view.t.find(Role::due_at) && is_wait_mark_value(view.t.table, value))
            details.wait_mark_column = column.name;
        if (&column == view.t.find(Role::unique_key)) details.unique_key = as_text(value);
        if (&column == view.t.find(Role::id) && view.t.table.has_binary_ids() && details.job.id)
            value = rowq::to_string(*details.job.id);
        details.columns.emplace_back(column.name, std::move(value));
    }
    details.problems = tables.live().problems_of(details.job);
    if (is_finished(details.job.state)) return details;
    const auto running = tables.live().running.find(details.job.id.value_or(id));
    if (details.job.state == JobState::running && running != tables.live().running.end())
        details.progress = running->second.job.progress;
    if (auto reason = read_only_reason(tables); !reason.empty())
        details.problems.push_back({"read_only", std::move(reason)});
    return details;
}

JobPage list_jobs(const JobTables& tables, const JobQuery& query) {
    if (query.limit < 1 || query.limit > 10'000)
        throw tables.invalid("the limit of a page must be from 1 to 10000");
    auto filter = tables.checked(query.filter);
    if (!filter) return {.now = tables.target().now};
    return PageReader(tables, query, std::move(*filter)).read();
}

} // namespace rowq::detail::admin

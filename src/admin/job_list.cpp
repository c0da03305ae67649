// A listing is a sequence of steps, each of which walks an index or a list of ids. A page first
// collects the keys of its jobs, and then reads the jobs by id.
#include "admin/job_list.hpp"

#include "admin/job_lookup.hpp"
#include "admin/scan_walker.hpp"
#include "base/value_conversions.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

struct ListStep {
    const sql::JobView* view = nullptr;
    std::optional<sql::JobScan> scan = {};
    std::vector<Id> ids = {}; // sorted; those to list or, with a scan, to leave out
};

std::vector<ListStep> list_steps(const JobTables& tables, const JobFilter& filter) {
    std::vector<ListStep> steps;
    for (const auto& view : tables.views()) {
        if (!filter.ids.empty()) {
            steps.push_back({&view, {}, filter.ids});
            continue;
        }
        std::vector<Id> reported;
        if (filter.state == JobState::running) {
            for (const auto& job : view.running) reported.push_back(job.id);
            std::ranges::sort(reported);
            steps.push_back({&view, {}, reported});
            if (!view.t.has(Role::locked_until) && !view.t.table.has(Status::running)) continue;
        }
        for (auto& scan : sql::choose_scans(view, filter.state, filter.queue))
            steps.push_back({&view, std::move(scan), reported});
    }
    return steps;
}

class PageReader {
public:
    PageReader(const JobTables& tables, const JobQuery& query, JobFilter filter)
        : tables_(tables),
          query_(query),
          filter_(std::move(filter)),
          steps_(list_steps(tables, filter_)) {}

    JobPage read() {
        PageCursor position = start();
        while (position.step < steps_.size() && wanted() > 0 && !exhausted()) {
            const bool finished = steps_[position.step].scan ? walk(position) : look_up(position);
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
    using SteadyClock = std::chrono::steady_clock;
    static constexpr std::int64_t max_rows = 20'000;
    static constexpr std::chrono::milliseconds max_time{100};
    // A small table is listed completely even if the database is slow.
    static constexpr std::int64_t min_rows = 1'000;
    static constexpr int min_queries = 30;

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
    [[nodiscard]] bool exhausted() const {
        const bool slow = SteadyClock::now() - started_ > max_time;
        return passed_rows_ >= max_rows ||
               (slow && (passed_rows_ >= min_rows || queries_ >= min_queries));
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

    // These advance `position` and return whether its step is finished.
    bool walk(PageCursor& position) {
        const ListStep& step = steps_[position.step];
        ScanWalker walker(
            tables_, *step.view, step.scan.value(), sql::matches_filter(*step.view, filter_),
            filter_.state, position);
        while (!walker.finished() && wanted() > 0 && !exhausted()) {
            const auto before = walker.rows_read();
            auto matches = walker.next(wanted());
            passed_rows_ += walker.rows_read() - before - std::ssize(matches);
            ++queries_;
            for (auto& [key, id, state] : matches) {
                if (id && std::ranges::binary_search(step.ids, *id)) continue;
                found_.push_back({{position.step, std::move(key)}, std::move(id), state});
            }
        }
        position = walker.position();
        return walker.finished();
    }

    bool look_up(PageCursor& position) {
        const ListStep& step = steps_[position.step];
        auto first = step.ids.begin();
        if (const auto after = position.key.empty() ? std::nullopt : as_id(position.key.front()))
            first = std::ranges::upper_bound(step.ids, *after);
        if (first == step.ids.end()) return true;
        const auto last = first + std::min<std::ptrdiff_t>(step.ids.end() - first, min_rows);
        JobFilter some = filter_;
        some.ids.assign(first, last);
        const auto after = [&](const Id& id) {
            return PageCursor{
                position.step, {std::visit([](const auto& key) { return Value(key); }, id)}};
        };
        const auto jobs = read_job_infos(tables_, *step.view, some, 0);
        for (const auto& [id, job] : jobs) found_.push_back({after(id), id, job.state});
        passed_rows_ += std::ssize(some.ids) - std::ssize(jobs);
        position = after(some.ids.back());
        return last == step.ids.end();
    }

    // Leaves out the jobs that no longer match.
    void add_jobs(std::size_t step, std::vector<JobInfo>& jobs) const {
        JobFilter filter = filter_;
        filter.ids.clear();
        for (const auto& each : found_) {
            if (each.position.step == step && each.id) filter.ids.push_back(*each.id);
        }
        std::multimap<Id, JobInfo> infos;
        if (!filter.ids.empty())
            infos = read_job_infos(tables_, *steps_[step].view, filter, query_.payload_bytes);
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
    const SteadyClock::time_point started_ = SteadyClock::now();
    std::vector<Found> found_;
    std::int64_t passed_rows_ = 0; // read, but not a match
    int queries_ = 0;
};

} // namespace

JobPage list_jobs(const JobTables& tables, const JobQuery& query) {
    if (query.limit < 1 || query.limit > 10'000)
        throw tables.invalid("the limit of a page must be from 1 to 10000");
    auto filter = tables.checked(query.filter);
    if (!filter) return {.now = tables.target().now};
    return PageReader(tables, query, std::move(*filter)).read();
}

} // namespace rowq::detail::admin

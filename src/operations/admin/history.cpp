#include "operations/admin/history.hpp"

#include "core/engine/transition/transitions.hpp"
#include "core/foundation/base/json_object.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "operations/admin/job_tables.hpp"
#include "operations/admin/workflows.hpp"

#include <rowq/internal/text.hpp>
#include <rowq/internal/text_publisher.hpp>

#include <fmt/format.h>

namespace rowq::detail::admin {

namespace {

[[noreturn]] void reject_history_call(const TableSpec& table, std::string_view text) {
    throw Error(ErrorCode::invalid_config, text).at(table.name(), "");
}

control::SharedState history_tables(const Target& target) {
    return require_shared_state(target.database, target.table, "the history");
}

std::shared_ptr<history::Recorder> configured_recorder(const Target& target) {
    auto shared = history_tables(target);
    auto recorder = std::make_shared<history::Recorder>(
        target.database, clock_at(target), target.table, target.catalog);
    recorder->configure(shared.schema().statements(), shared.directives().history);
    return recorder;
}

// A page starts with the newest record before this one.
struct RunCursor {
    Timestamp time = Timestamp::max();
    std::int64_t writer = INT32_MAX;

    [[nodiscard]] std::string text() const {
        return fmt::format("{}-{}", time.time_since_epoch().count(), writer);
    }
};

class HistoryReader {
public:
    HistoryReader(const Target& target, RunFilter filter)
        : target_(target), sql_(located(target)), filter_(std::move(filter)) {
        for (const auto* text :
             {&filter_.queue, &filter_.kind, &filter_.key, &filter_.host, &filter_.search}) {
            if (*text && !is_text_id(**text))
                reject_history_call(target.table, "a filter must be UTF-8 text without zero bytes");
        }
        if (filter_.job) filter_.job = canonical_id(target, *filter_.job).value_or(*filter_.job);
        ranges_ = sql::ranges_for(filter_);
        if (filter_.job) ranges_.front().incarnation = newest_incarnation(*filter_.job);
    }

    // Takes several statements, so that a search reports progress and none runs into its timeout.
    RunPage page(const RunQuery& query) {
        constexpr std::size_t spare_rows = 8,
                              max_rows = 256; // each checkpoint takes about 1 ms to reach
        RunPage page{.now = target_.now, .oldest = time_of({}, From::oldest, 0)};
        RunCursor cursor = parsed(query.cursor);
        if (cursor.time > ranges_.front().last) cursor = {ranges_.front().last};
        for (auto rows = std::min(query.limit + spare_rows, max_rows);;
             rows = std::min(2 * rows, max_rows)) {
            auto records = newest(rows, query.with_contents, cursor);
            if (filter_.search && !page.searched_cut_payloads)
                page.searched_cut_payloads = has_cut_payloads(
                    records.size() < rows ? ranges_.front().first : records.back().run.ended_at,
                    cursor.time);
            for (auto& [run, writer, is_checkpoint] : records) {
                if (!is_checkpoint && page.runs.size() == query.limit)
                    return continued_at(std::move(page), cursor);
                cursor = {run.ended_at, writer};
                if (is_checkpoint) continue;
                run.job = canonical_id(target_, run.job).value_or(run.job);
                page.runs.push_back(std::move(run));
            }
            if (records.size() < rows) return page;
            const bool is_searching = std::ranges::any_of(records, &sql::StoredRun::is_checkpoint);
            if (is_searching && (page.runs.size() == query.limit ||
                                 (query.progress && !query.progress(cursor.time))))
                return continued_at(std::move(page), cursor);
        }
    }

    RunStatsReport stats(const RunStatsQuery& query) {
        constexpr std::int64_t max_records = 200'000;
        auto& range = ranges_.front();
        if (ranges_.size() > 1) range.column = {}; // one statement must see all outcomes
        range.first = filter_.since.value_or(target_.now - std::chrono::hours(1));
        range.first = time_of(range, From::newest, max_records).value_or(range.first);
        return {
            target_.now, range.first,
            sql::HistorySql::read_stats(read(sql_.select_stats(range, query)))};
    }

private:
    using From = sql::HistorySql::From;

    static sql::ControlSql located(const Target& target) {
        control::Schema schema(target.database, target.table.name());
        const auto access = schema.locate(sql::history_table);
        schema.require(access, "the history", schema.statements().grant_shared_state());
        return schema.statements();
    }

    static RunPage continued_at(RunPage page, const RunCursor& cursor) {
        page.next_cursor = cursor.text();
        return page;
    }

    [[nodiscard]] RunCursor parsed(std::string_view text) const {
        if (text.empty()) return {};
        const auto dash = text.find('-');
        const auto time = parse_number<std::int64_t>(text.substr(0, dash));
        const auto writer = parse_number<std::int32_t>(text.substr(dash + 1));
        if (dash == std::string_view::npos || !time || !writer)
            reject_history_call(target_.table, "the cursor is not from a page of the history");
        return {Timestamp(Timestamp::duration(*time)), *writer};
    }

    [[nodiscard]] db::Result read(const sql::Statement& statement) const {
        return std::move(
            read_unless_locked(
                target_.database, std::array{query::bind(statement, {.now = target_.now})})
                .front());
    }

    // The newest job with an id is the one in the table, or else that of the newest record.
    [[nodiscard]] std::string newest_incarnation(const Id& job) const {
        const auto last =
            sql::HistorySql::read(read(sql_.select(sql::records_of_job(job), {}, 1, false)));
        if (last.empty() || last.front().run.incarnation.empty() || !canonical_id(target_, job))
            return {};
        const auto t = target_.table_sql();
        const auto rows =
            transition::read_stored_jobs(t, read(sql::select_listed_jobs({t}, {&job, 1})));
        return rows.empty() ? last.front().run.incarnation : rows.front().incarnation;
    }

    [[nodiscard]] std::optional<Timestamp> time_of(
        const sql::HistoryRange& range, From end, std::int64_t skipped) const {
        return sql::HistorySql::read_time(read(sql_.select_time(range, end, skipped)));
    }

    [[nodiscard]] bool has_cut_payloads(Timestamp first, Timestamp last) const {
        return std::ranges::any_of(ranges_, [&](sql::HistoryRange range) {
            range.first = first;
            range.last = last;
            return read(sql_.select_if_any_is_cut(range, filter_)).rows() > 0;
        });
    }

    [[nodiscard]] std::vector<sql::StoredRun> newest(
        std::size_t limit, bool with_contents, const RunCursor& before) const {
        std::vector<sql::StoredRun> all;
        for (auto range : ranges_) {
            range.last = before.time;
            std::ranges::move(
                sql::HistorySql::read(
                    read(sql_.select(range, filter_, limit, with_contents, before.writer))),
                std::back_inserter(all));
        }
        std::ranges::sort(all, std::greater(), [](const auto& one) {
            return std::pair(one.run.ended_at, one.writer);
        });
        all.resize(std::min(all.size(), limit)); // beyond this, a range may have unread records
        return all;
    }

    const Target& target_;
    const sql::HistorySql sql_;
    RunFilter filter_;
    std::vector<sql::HistoryRange> ranges_;
};

// Whether a copy of the job gets the right value in this column. A default is no substitute for the old value:
// that of a tenant's column, for example, may depend on who inserts the row.
bool is_reproduced(const sql::CatalogColumn& column, const TableSpec& table, const RunRecord& run) {
    if (column.computed) return true;
    const auto* described = table.find_named(column.name);
    if (described == nullptr) return false;
    switch (described->role) {
    case Role::data: return false;
    case Role::header_column:
        return std::ranges::any_of(
            split_json_object(run.headers).value_or(JsonMembers()),
            [&](const auto& header) { return header.name == column.name; });
    case Role::partition_key:
        return run.partition_key || column.default_value.value_or("NULL") == "NULL";
    default: return true;
    }
}

} // namespace

RunPage read_history(const Target& target, const RunQuery& query) {
    if (query.limit < 1 || query.limit > 10'000)
        reject_history_call(target.table, "a page must have between 1 and 10,000 records");
    return HistoryReader(target, query.filter).page(query);
}

RunStatsReport run_stats(const Target& target, const RunStatsQuery& query) {
    if (query.interval &&
        (*query.interval < std::chrono::seconds(1) || *query.interval > std::chrono::days(366)))
        reject_history_call(target.table, "the interval must be between 1 s and a year");
    return HistoryReader(target, query.filter).stats(query);
}

std::vector<HistorySettings> history_settings(const Target& target) {
    const auto settings = configured_recorder(target)->settings();
    std::vector all{settings.of("")};
    for (const auto& [queue, own] : settings.stored) {
        if (!queue.empty() && own != HistorySettings{queue}) all.push_back(settings.of(queue));
    }
    return all;
}

void set_history(const Target& target, const HistorySettings& changes) {
    if (const auto problem = history::problem_with(changes); !problem.empty())
        reject_history_call(target.table, problem);
    if (changes.enabled == true)
        static_cast<void>(HistoryReader(target, {})); // asks for a missing migration
    auto stored = configured_recorder(target)->settings().stored[changes.queue];
    stored.queue = changes.queue;
    history_tables(target).set_history(
        changes.queue, history::encode_settings(history::overlaid(stored, changes)));
}

void reset_history(const Target& target, const std::string& queue) {
    history_tables(target).set_history(queue, history::encode_settings({queue}));
}

std::shared_ptr<history::Recorder> recorder_for(const Target& target) try {
    return configured_recorder(target);
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return std::make_shared<history::Recorder>(
        target.database, clock_at(target), target.table, target.catalog);
}

} // namespace rowq::detail::admin

namespace rowq {

PushResult push_again(Broker& broker, const AnyTable& table, const RunRecord& run) {
    const detail::TableSpec described(detail::Access::description(table));
    if (!described.has(Role::payload))
        detail::admin::reject_history_call(
            described, "the table has no payload column: insert the job again with SQL");
    if (run.outcome == RunOutcome::deleted)
        detail::admin::reject_history_call(
            described,
            "the job was deleted, and a deletion keeps no payload: push a new job instead");
    if (run.payload_truncated)
        detail::admin::reject_history_call(
            described,
            fmt::format(
                "the history does not have the whole payload of job {}: push the job yourself, and raise "
                "the history's payload limit for later jobs",
                printable(to_string(run.job))));
    const auto target = detail::admin::Source(broker, described).open();
    for (const auto& column : target.catalog.columns) {
        if (detail::admin::is_reproduced(column, target.table, run)) continue;
        detail::admin::reject_history_call(
            described,
            fmt::format(
                "the history does not keep the column {}, so the new job might get another value: push the job yourself",
                column.name));
    }
    PushOptions options{.priority = run.priority, .partition_key = run.partition_key};
    if (!run.kind.empty()) options.kind = run.kind;
    if (run.headers != "{}") options.headers = run.headers;
    const TextPublisher publisher(broker, table, run.queue);
    const auto payload = [&](std::size_t) { return run.payload; };
    if (run.unique_key) return publisher.push_unique({&*run.unique_key, 1}, payload, options).at(0);
    PushResult result;
    publisher.push(1, payload, options, [&](std::size_t, const Id& id) { result.id = id; });
    return result;
}

} // namespace rowq

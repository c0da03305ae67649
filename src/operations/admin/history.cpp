#include "operations/admin/history.hpp"

#include "foundation/base/value_conversions.hpp"
#include "operations/admin/job_tables.hpp"

#include <rowq/text_publisher.hpp>

#include <fmt/format.h>

namespace rowq::detail::admin {

namespace {

constexpr Timestamp::duration one_tick{1};

[[noreturn]] void reject_history_call(const TableSpec& table, std::string_view text) {
    throw Error(ErrorCode::invalid_config, text).at(table.name(), "");
}

control::SharedState history_tables(const Target& target) {
    return require_shared_state(target.database, target.table, "the history");
}

std::shared_ptr<history::Recorder> configured_recorder(const Target& target) {
    auto shared = history_tables(target);
    auto recorder =
        std::make_shared<history::Recorder>(target.database, target.table, target.catalog);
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
    }

    // Reads ever longer stretches, so that the first page is quick and no statement runs into its timeout.
    RunPage page(const RunQuery& query) {
        constexpr std::int64_t first_stretch = 1'000, longest_stretch = 250'000;
        RunPage page{.now = target_.now, .oldest = time_of({}, From::oldest, 0)};
        const Timestamp first = ranges_.front().first;
        RunCursor cursor = parsed(query.cursor);
        if (cursor.time > ranges_.front().last) cursor = {ranges_.front().last};
        for (auto records = first_stretch;; records = std::min(4 * records, longest_stretch)) {
            const Timestamp reached = limit_ranges(first, cursor.time, records);
            for (auto& [run, writer] :
                 newest(query.limit + 1 - page.runs.size(), query.with_contents, cursor.writer)) {
                if (page.runs.size() == query.limit) return continued_at(std::move(page), cursor);
                cursor = {run.ended_at, writer};
                run.job = canonical_id(target_, run.job).value_or(run.job);
                page.runs.push_back(std::move(run));
            }
            if (reached == first) return page;
            cursor = {reached - one_tick};
            if (page.runs.size() == query.limit || (query.progress && !query.progress(reached)))
                return continued_at(std::move(page), cursor);
        }
    }

    RunStatsReport stats(const RunStatsQuery& query) {
        constexpr std::int64_t max_records = 200'000;
        auto& range = ranges_.front();
        if (ranges_.size() > 1) range.column = {}; // one statement must see all outcomes
        ranges_.resize(1);
        const Timestamp since = limit_ranges(
            filter_.since.value_or(target_.now - std::chrono::hours(1)), range.last, max_records);
        return {
            target_.now, since, sql::HistorySql::read_stats(read(sql_.select_stats(range, query)))};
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
            read_unless_locked(target_.database, std::array{query::bind(statement, {})}).front());
    }

    [[nodiscard]] std::optional<Timestamp> time_of(
        const sql::HistoryRange& range, From end, std::int64_t skipped) const {
        return sql::HistorySql::read_time(read(sql_.select_time(range, end, skipped)));
    }

    // Sets the ranges to the latest part of the period in which none has more than about `records`. Returns its start.
    Timestamp limit_ranges(Timestamp first, Timestamp last, std::int64_t records) {
        for (auto& range : ranges_) {
            range.first = first;
            range.last = last;
            first = time_of(range, From::newest, records).value_or(first);
        }
        for (auto& range : ranges_) range.first = first;
        return first;
    }

    [[nodiscard]] std::vector<sql::StoredRun> newest(
        std::size_t limit, bool with_contents, std::int64_t before_writer) const {
        std::vector<sql::StoredRun> all;
        for (const auto& range : ranges_)
            std::ranges::move(
                sql::HistorySql::read(
                    read(sql_.select(range, filter_, limit, with_contents, before_writer))),
                std::back_inserter(all));
        std::ranges::sort(all, std::greater(), [](const auto& one) {
            return std::pair(one.run.ended_at, one.writer);
        });
        return all;
    }

    const Target& target_;
    const sql::HistorySql sql_;
    RunFilter filter_;
    std::vector<sql::HistoryRange> ranges_;
};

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
    history_tables(target).set_history(history::overlaid(stored, changes));
}

void reset_history(const Target& target, const std::string& queue) {
    history_tables(target).set_history({queue});
}

std::shared_ptr<history::Recorder> recorder_for(const Target& target) try {
    return configured_recorder(target);
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return std::make_shared<history::Recorder>(target.database, target.table, target.catalog);
}

} // namespace rowq::detail::admin

namespace rowq {

PushResult push_again(Broker& broker, const AnyTable& table, const RunRecord& run) {
    const detail::TableSpec described(detail::Access::description(table));
    if (!described.has(Role::payload))
        detail::admin::reject_history_call(
            described, "the table has no payload column: insert the job again with SQL");
    if (run.payload_truncated)
        detail::admin::reject_history_call(
            described,
            "the history does not have the job's whole payload: push the job yourself, and raise the "
            "history's payload limit for later jobs");
    const auto target = detail::admin::Source(broker, described, {}).open();
    for (const auto& column : target.catalog.columns) {
        if (column.computed || column.default_value.value_or("NULL") != "NULL" ||
            target.table.find_named(column.name) != nullptr)
            continue;
        detail::admin::reject_history_call(
            described,
            fmt::format(
                "the history does not keep the column {}, so the new job would lack its value: push the job yourself",
                column.name));
    }
    PushOptions options{.priority = run.priority, .partition_key = run.partition_key};
    if (!run.kind.empty()) options.kind = run.kind;
    if (run.headers != "{}") options.headers = run.headers;
    const TextPublisher publisher(broker, table, run.queue);
    const auto payload = [&](std::size_t) { return run.payload; };
    if (run.unique_key)
        return publisher.push_unique({&*run.unique_key, 1}, payload, {.push = options}).front();
    PushResult result;
    publisher.push(1, payload, options, [&](std::size_t, const Id& id) { result.id = id; });
    return result;
}

} // namespace rowq

#include "features/history/sql/history.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/postgres/arrays.hpp"
#include "core/storage/sql/states/job_view.hpp"

#include <fmt/format.h>

#include <array>
#include <set>

namespace rowq::detail::sql {

namespace {

// In the order of append_run() and HistorySql::read().
constexpr const char* summary_columns =
    "ended_us, writer, job_id, attempt, outcome, queue, kind, partition_key, unique_key, worker, priority,"
    " run_us, wait_us, truncated, error, incarnation";
constexpr const char* content_columns = ", log, headers, payload";
constexpr auto run_types = [] {
    using enum ArrayType;
    return std::array{bigint, bigint, text,   bigint, text, text, text, text, text, text,
                      bigint, bigint, bigint, bigint, text, text, text, text, bytea};
}();
constexpr std::size_t values_per_run = run_types.size();
// From about this many rows on, PostgreSQL takes less time for arrays than for a list of VALUES.
constexpr std::size_t min_rows_in_arrays = 48;
// About what a record's short columns and its index entries take.
constexpr int fixed_record_bytes = 400;

Value microseconds_of(Timestamp time) { return std::int64_t{time.time_since_epoch().count()}; }

// MySQL's indexed columns hold 255 characters.
std::string indexed_name(std::string_view name) {
    constexpr std::size_t max_bytes = 255;
    if (name.size() <= max_bytes && is_text_id(name)) return std::string(name);
    return printable(name.substr(0, max_bytes));
}

void append_run(const RunRecord& run, std::int64_t writer, std::vector<Value>& values) {
    const auto add = [&](auto&& value) {
        values.emplace_back(std::forward<decltype(value)>(value));
    };
    const auto add_text = [&](const std::string& text) { text.empty() ? add(Null()) : add(text); };
    const auto add_optional = [&](const auto& value) { value ? add(*value) : add(Null()); };
    add(microseconds_of(run.ended_at));
    add(writer);
    add(indexed_name(rowq::to_string(run.job)));
    add(std::int64_t{run.attempt});
    add(std::string(rowq::to_string(run.outcome)));
    add(indexed_name(run.queue));
    add_text(indexed_name(run.kind));
    add_optional(run.partition_key);
    add_optional(run.unique_key);
    add_text(run.worker);
    add_optional(run.priority);
    for (const auto& time : {run.run_time, run.wait_time})
        time ? add(std::int64_t{time->count()}) : add(Null());
    run.payload_truncated ? add(std::int64_t{1}) : add(Null());
    add_text(run.error);
    add_text(run.incarnation);
    add_text(run.log);
    run.headers == "{}" ? add(Null()) : add(run.headers);
    run.payload ? add(copy_bytes(*run.payload)) : add(Null());
}

std::optional<std::chrono::microseconds> stored_duration(const Value& value) {
    if (std::holds_alternative<Null>(value)) return std::nullopt;
    return clamped_time<std::chrono::microseconds>(value).time_since_epoch();
}

// Keeps the planner from choosing an index by these conditions.
Sql and_unindexed(const std::vector<Sql>& conditions) {
    const Sql all = conjunction(conditions);
    return all.empty() ? all : " AND CASE WHEN " + all + " THEN true ELSE false END";
}

Sql and_in_portion(const HistoryPortion& portion) {
    return and_unindexed(
        {"queue = " + Sql::value(portion.queue),
         portion.succeeded ? "outcome = 'succeeded'" : "outcome <> 'succeeded'"});
}

// Each size is prepared on each connection, so only the small ones all exist. Those are the rounds of a fleet.
std::size_t rows_in_list(std::size_t most) {
    constexpr std::size_t small = 16, large = 64;
    return most >= large ? large : std::min(most, small);
}

} // namespace

HistoryRange records_of_job(const Id& job, std::string incarnation) {
    return {
        .column = "job_id",
        .value = indexed_name(rowq::to_string(job)),
        .incarnation = std::move(incarnation)};
}

std::vector<HistoryRange> ranges_for(const RunFilter& filter) {
    const auto range = [&](std::string_view column, std::string_view value) {
        return HistoryRange{
            column, indexed_name(value), filter.since.value_or(Timestamp()),
            std::max(filter.until.value_or(Timestamp::max()), Timestamp()) -
                Timestamp::duration(1)};
    };
    if (filter.job) return {range("job_id", rowq::to_string(*filter.job))};
    const std::set outcomes(filter.outcomes.begin(), filter.outcomes.end());
    if (outcomes.empty() || outcomes.contains(RunOutcome::succeeded))
        return {filter.kind.value_or("").empty() ? range("", "") : range("kind", *filter.kind)};
    std::vector<HistoryRange> ranges;
    for (const auto outcome : outcomes)
        ranges.push_back(range("outcome", rowq::to_string(outcome)));
    return ranges;
}

HistorySql::HistorySql(ControlSql control) : control_(std::move(control)) {
    if (control_.kind() == db::Kind::postgres) insert_arrays_ = db::Query(insert_arrays_text());
    const auto parameter = [&](std::size_t number) {
        return control_.dialect().placeholder(number);
    };
    upsert_ = db::Query(
        insert_text(1) + control_.on_duplicate(
                             "table_name, ended_us, writer",
                             fmt::format("outcome = {}, error = {}", parameter(5), parameter(15))));
    delete_crash_ = db::Query(fmt::format(
        "DELETE FROM {} WHERE job_id = {} AND ended_us >= {}"
        " AND (attempt = {} AND outcome = 'crashed' AND table_name = {}) IS TRUE",
        table_, parameter(1), parameter(2), parameter(3), control_.job_table_key()));
}

const db::Query& HistorySql::insert_of(std::size_t rows) const {
    const std::lock_guard lock(mutex_);
    auto& query = inserts_[rows];
    if (query.empty()) query = db::Query(insert_text(rows));
    return query;
}

// On MySQL, an optional write limits its own lock wait. MariaDB obeys the first comment, and MySQL the second.
std::string HistorySql::insert_text(std::size_t rows) const {
    const auto verb = control_.pick(
        "INSERT",
        "/*M! SET STATEMENT lock_wait_timeout = 1, innodb_lock_wait_timeout = 1 FOR */"
        " INSERT /*+ SET_VAR(lock_wait_timeout = 1) */",
        "INSERT");
    std::vector<std::string> tuples;
    for (std::size_t number = 1; tuples.size() < rows;) {
        auto& tuple = tuples.emplace_back(control_.job_table_key());
        for (std::size_t i = 0; i < values_per_run; ++i)
            tuple += ", " + control_.dialect().placeholder(number++);
    }
    return fmt::format(
        "{} INTO {} (table_name, {}{}) VALUES ({})", verb, table_, summary_columns, content_columns,
        joined(tuples, "), ("));
}

// Citus sends the statement to the schema's node as a whole only inside WITH.
std::string HistorySql::insert_arrays_text() const {
    std::vector<std::string> arrays;
    for (const auto type : run_types)
        arrays.push_back(
            fmt::format("unnest(CAST(${} AS {}))", arrays.size() + 1, type_name(type)));
    return fmt::format(
        "WITH rowq_added AS (INSERT INTO {} (table_name, {}{}) SELECT {}, {}) SELECT 1", table_,
        summary_columns, content_columns, control_.job_table_key(), joined(arrays, ", "));
}

std::vector<db::Call> HistorySql::insert(
    std::span<const RunRecord* const> runs, std::int64_t writer) const {
    constexpr std::size_t max_statement_bytes = 1'000'000; // well below MySQL's max_allowed_packet
    std::size_t largest = 1;
    for (const auto* run : runs)
        largest = std::max(
            largest,
            run->log.size() + run->headers.size() + (run->payload ? run->payload->size() : 0));
    const std::size_t max_rows = std::max<std::size_t>(max_statement_bytes / largest, 1);
    std::vector<db::Call> calls;
    while (!runs.empty()) {
        const std::size_t most = std::min(runs.size(), max_rows);
        const bool takes_arrays = !insert_arrays_.empty() && most >= min_rows_in_arrays;
        const std::size_t rows = takes_arrays ? most : rows_in_list(most);
        std::vector<Value> values;
        values.reserve(rows * values_per_run);
        for (const auto* run : runs.first(rows)) append_run(*run, writer, values);
        if (takes_arrays)
            calls.push_back({&insert_arrays_, postgres_arrays(values, run_types)});
        else
            calls.push_back({&insert_of(rows), std::move(values)});
        runs = runs.subspan(rows);
    }
    return calls;
}

void HistorySql::add_replacement(
    const RunRecord& run, std::int64_t writer, std::vector<db::Call>& calls) const {
    if (const auto start = run.started_at(); start && run.outcome != RunOutcome::succeeded)
        calls.push_back(db::make_call(
            delete_crash_, {indexed_name(rowq::to_string(run.job)), microseconds_of(*start),
                            std::int64_t{run.attempt}}));
    std::vector<Value> values;
    append_run(run, writer, values);
    calls.push_back({&upsert_, std::move(values)});
}

Sql HistorySql::in_range(const HistoryRange& range) const {
    const Sql own = "table_name = " + control_.job_table_key();
    const Sql in_period = " WHERE ended_us BETWEEN " + Sql::value(microseconds_of(range.first)) +
                          " AND " + Sql::value(microseconds_of(range.last)) + " AND ";
    if (range.column.empty()) return in_period + own;
    const Sql in_partial_index = range.column == "outcome" ? " AND outcome <> 'succeeded'" : "";
    const Sql same_job =
        range.incarnation.empty()
            ? Sql()
            : "(incarnation IS NULL OR incarnation = " + Sql::value(range.incarnation) + ")";
    return in_period + range.column + " = " + Sql::value(range.value) + in_partial_index +
           and_unindexed({own, same_job});
}

std::string HistorySql::index_hint(std::string_view column) const {
    const auto index = column.empty() ? "PRIMARY" : fmt::format("{}_{}", history_table, column);
    return control_.dialect().index_features().hints ? " FORCE INDEX (" + index + ")" : "";
}

Sql HistorySql::from(const HistoryRange& range) const {
    return " FROM " + table_ + index_hint(range.column) + in_range(range);
}

// The job and the times are left to the range.
Sql HistorySql::matches(const RunFilter& filter) const {
    const auto& dialect = control_.dialect();
    const auto text = [&](const std::string& value) {
        return dialect.exact_text(Sql::value(value));
    };
    const auto equals = [&](const Sql& column, const std::string& value) {
        return dialect.exact_text(column) + " = " + text(value);
    };
    const auto has_search = [&](const Sql& column, bool is_binary) {
        return dialect.mentions(column, is_binary, *filter.search);
    };
    std::vector<Sql> conditions;
    if (filter.queue) conditions.push_back(equals("queue", indexed_name(*filter.queue)));
    if (filter.kind) conditions.push_back(equals("COALESCE(kind, '')", indexed_name(*filter.kind)));
    std::vector<Value> outcomes;
    for (const auto outcome : filter.outcomes)
        outcomes.emplace_back(std::string(rowq::to_string(outcome)));
    if (!outcomes.empty()) conditions.emplace_back("outcome" + is_one_of(outcomes));
    if (filter.key)
        conditions.push_back(
            "(" + equals("partition_key", *filter.key) + " OR " +
            equals("unique_key", *filter.key) + ")");
    if (filter.host)
        conditions.push_back(equals(
            fmt::format("SUBSTR(worker, 1, {})", filter.host->size() + 1), *filter.host + ":"));
    if (filter.search)
        conditions.push_back(
            "(" + has_search("payload", true) + " OR " + has_search("error", false) + " OR " +
            has_search("log", false) + ")");
    return conjunction(conditions);
}

Statement HistorySql::select(
    const HistoryRange& range, const RunFilter& filter, std::size_t limit, bool with_contents,
    std::int64_t before_writer) const {
    const Sql follows_cursor = "(ended_us < " + Sql::value(microseconds_of(range.last)) +
                               " OR writer < " + Sql::value(before_writer) + ")";
    const Sql wanted = conjunction({"true", matches(filter)});
    // The modulus is prime, so that regular times are sampled evenly.
    const Sql is_selected = "(" + wanted + " OR (ended_us % 997 + writer) % 997 = 0)";
    const Sql text = "SELECT CASE WHEN " + wanted + " THEN 0 ELSE 1 END, " + summary_columns +
                     (with_contents ? content_columns : "") + from(range) +
                     and_unindexed({is_selected, follows_cursor}) +
                     " ORDER BY ended_us DESC, writer DESC LIMIT " +
                     Sql::value(static_cast<std::int64_t>(limit));
    return text.build(control_.dialect());
}

Statement HistorySql::select_recorded_ids(std::span<const HistoryRange> of_jobs) const {
    const auto& dialect = control_.dialect();
    std::vector<Id> ids;
    for (const auto& range : of_jobs) ids.emplace_back(range.value);
    const auto [before, after] = dialect.list_elements("text");
    const Sql list = before + Sql::value(dialect.list_of(ids)) + after;
    const Sql text = "SELECT DISTINCT job_id FROM " + table_ + index_hint("job_id") +
                     " WHERE job_id" +
                     (dialect.index_features().may_filter_keys ? " = ANY(ARRAY(" + list + "))"
                                                               : " IN (" + list + ")");
    return text.build(dialect);
}

std::vector<StoredRun> HistorySql::read(const db::Result& rows) {
    std::vector<StoredRun> runs(rows.rows());
    for (std::size_t i = 0; i < runs.size(); ++i) {
        auto& run = runs[i].run;
        auto next = rows.row(i).begin();
        const auto text = [&] { return as_text(*next++).value_or(""); };
        const auto number = [&] {
            return std::clamp<std::int64_t>(as_integer(*next++).value_or(0), 0, INT32_MAX);
        };
        runs[i].is_checkpoint = number() != 0;
        run.ended_at = clamped_time<std::chrono::microseconds>(*next++);
        runs[i].writer = number();
        run.job = text();
        run.attempt = static_cast<int>(number());
        run.outcome = parse_run_outcome(text()).value_or(RunOutcome::lost);
        run.queue = text();
        run.kind = text();
        run.partition_key = as_text(*next++);
        run.unique_key = as_text(*next++);
        run.worker = text();
        run.priority = as_integer(*next++);
        run.run_time = stored_duration(*next++);
        run.wait_time = stored_duration(*next++);
        run.payload_truncated = number() != 0 || rows.columns < values_per_run;
        run.error = text();
        run.incarnation = text();
        if (rows.columns < values_per_run) continue;
        run.log = text();
        run.headers = as_text(*next++).value_or("{}");
        run.payload = as_text(*next);
    }
    return runs;
}

Statement HistorySql::select_time(const HistoryRange& range, From end, std::int64_t skipped) const {
    const Sql text = "SELECT ended_us" + from(range) + " ORDER BY ended_us" +
                     (end == From::newest ? " DESC" : "") + " LIMIT 1 OFFSET " +
                     Sql::value(skipped);
    return text.build(control_.dialect());
}

std::optional<Timestamp> HistorySql::read_time(const db::Result& rows) {
    if (rows.rows() == 0) return std::nullopt;
    return clamped_time<std::chrono::microseconds>(rows.at(0, 0));
}

Statement HistorySql::select_now_and_oldest() const {
    const Sql text = "SELECT " + control_.epoch_milliseconds() + ", (SELECT ended_us" + from({}) +
                     " ORDER BY ended_us LIMIT 1)";
    return text.build(control_.dialect());
}

// The record of a deletion never has a payload, so it hides nothing.
Statement HistorySql::select_if_any_is_cut(const HistoryRange& range, RunFilter filter) const {
    filter.search.reset();
    const Sql text = "SELECT 1" + from(range) +
                     and_unindexed({"truncated = 1", "outcome <> 'deleted'", matches(filter)}) +
                     " LIMIT 1";
    return text.build(control_.dialect());
}

std::string HistorySql::size_of_record() const {
    const auto length = control_.pick("octet_length({})", "LENGTH({})", "length(CAST({} AS blob))");
    auto sum = std::to_string(fixed_record_bytes) + " + COALESCE(length(payload), 0)";
    for (const char* text : {"partition_key", "unique_key", "error", "log", "headers"})
        sum += " + COALESCE(" + fmt::format(fmt::runtime(length), text) + ", 0)";
    return sum;
}

Statement HistorySql::select_portions(const HistoryRange& range, std::int64_t records) const {
    const Sql text =
        "SELECT queue, succeeded, count(*), sum(bytes), min(ended_us), max(ended_us) FROM (SELECT queue, ended_us,"
        " CASE outcome WHEN 'succeeded' THEN 1 ELSE 0 END AS succeeded, " +
        size_of_record() + " AS bytes" + from(range) + " ORDER BY ended_us DESC LIMIT " +
        std::to_string(records) + ") AS rowq_slice GROUP BY queue, succeeded ORDER BY 4 DESC";
    return text.build(control_.dialect());
}

std::vector<HistoryPortion> HistorySql::read_portions(const db::Result& rows) {
    std::vector<HistoryPortion> all;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto row = rows.row(i);
        all.push_back(
            {.queue = as_text(row[0]).value_or(""),
             .succeeded = as_integer(row[1]) == 1,
             .records = as_integer(row[2]).value_or(0),
             .bytes = as_integer(row[3]).value_or(0),
             .first = clamped_time<std::chrono::microseconds>(row[4]),
             .last = clamped_time<std::chrono::microseconds>(row[5])});
    }
    return all;
}

Statement HistorySql::select_sizes(const HistoryPortion& portion) const {
    const Sql text = "SELECT ended_us, " + size_of_record() + from(portion.period()) +
                     and_in_portion(portion) + " ORDER BY ended_us DESC";
    return text.build(control_.dialect());
}

Statement HistorySql::remove(const HistoryPortion& portion) const {
    return ("DELETE FROM " + table_ + in_range(portion.period()) + and_in_portion(portion))
        .build(control_.dialect());
}

Statement HistorySql::remove(const HistoryRange& range) const {
    return ("DELETE FROM " + table_ + in_range(range)).build(control_.dialect());
}

Statement HistorySql::select_stats(const HistoryRange& range, const RunStatsQuery& query) const {
    const auto period = query.interval ? fmt::format(
                                             "ended_us - ended_us % {}",
                                             std::chrono::microseconds(*query.interval).count())
                                       : "-1";
    const auto runs = fmt::format(
        "SELECT {} AS queue, {} AS kind, {} AS period_us, outcome, wait_us,"
        " CASE WHEN outcome <> 'crashed' THEN run_us END AS run_us",
        query.by_queue ? "queue" : "''", query.by_kind ? "COALESCE(kind, '')" : "''", period);
    const Sql text =
        "SELECT queue, kind, period_us, count(*),"
        " count(CASE WHEN outcome IN ('failed', 'dead', 'crashed', 'lost') THEN 1 END),"
        " round(avg(run_us)), max(run_us), round(avg(wait_us)), max(wait_us) FROM (" +
        runs + from(range) +
        and_unindexed({matches(query.filter), "(run_us IS NOT NULL OR outcome = 'crashed')"}) +
        ") AS rowq_runs GROUP BY queue, kind, period_us ORDER BY queue, kind, period_us LIMIT 5000";
    return text.build(control_.dialect());
}

std::vector<RunStats> HistorySql::read_stats(const db::Result& rows) {
    std::vector<RunStats> all;
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto row = rows.row(i);
        const auto time = [&](std::size_t column) {
            return clamped_time<std::chrono::microseconds>(row[column]);
        };
        all.push_back(
            {as_text(row[0]).value_or(""), as_text(row[1]).value_or(""),
             as_integer(row[2]) >= 0 ? std::optional(time(2)) : std::nullopt,
             as_integer(row[3]).value_or(1), as_integer(row[4]).value_or(0),
             time(5).time_since_epoch(), time(6).time_since_epoch(), time(7).time_since_epoch(),
             time(8).time_since_epoch()});
    }
    return all;
}

Statement HistorySql::select_heartbeats() const {
    return fmt::format(
        "SELECT name, status, heartbeat_ms FROM {} WHERE table_name = {}",
        control_.qualified(workers_table), control_.job_table_key());
}

Statement select_recorded_jobs(
    const TableSql& t, std::span<const Id> ids, std::int64_t payload_bytes) {
    auto columns = t.job_columns();
    std::erase_if(
        columns, [](const ResultColumn& column) { return column.output == Output::payload; });
    columns.push_back({queue_of_job(t), Output::queue});
    Sql text = "SELECT " + expressions(columns);
    auto returned = outputs(columns);
    if (t.has(Role::payload)) {
        text << ", SUBSTR(" << payload_as_string(t) << ", 1, " << Sql::value(payload_bytes) << ")";
        returned.push_back(Output::payload);
    }
    return t.statement(text + " FROM " + t.name + where({id_among(t, ids)}), std::move(returned));
}

Statement select_if_never_failed(const TableSql& t, const Id& job) {
    return t.statement(
        "SELECT 1 FROM " + t.name + where({id_among(t, {&job, 1}), has_last_error(t, "")}));
}

} // namespace rowq::detail::sql

#include "admin/stats_and_list.hpp"

#include "base/value_conversions.hpp"
#include "sql/column_types.hpp"
#include "sql/stats_and_list.hpp"

#include <rowq/error.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>

namespace rowq::detail::admin {

namespace {

db::Result query_table(
    db::Database& database, const Table& table, const sql::Statement& statement, Timestamp now,
    const Selection& selection = {}, const Id& id = {}) try {
    const query::Inputs inputs{
        .queue = selection.queue, .now = now, .limit = selection.limit, .id = id};
    return query::fetch(database, statement, inputs);
} catch (const Error& error) {
    throw error.at(table.name(), "");
}

std::int64_t number(const Value& value) { return as_integer(value).value_or(0); }

// Other programs may have written anything to the column, so this skips what it cannot read.
std::vector<RecordedFailure> read_failures(const Value& column) {
    std::vector<RecordedFailure> failures;
    const auto history = nlohmann::json::parse(as_text(column).value_or("[]"), nullptr, false);
    if (!history.is_array()) return failures;
    for (const auto& entry : history) {
        if (!entry.contains("message")) continue;
        const auto text = [&](const char* key) {
            return entry.contains(key) && entry[key].is_string() ? entry[key].get<std::string>()
                                                                 : "";
        };
        failures.push_back(
            {std::nullopt, text("time"), text("worker"), text("message"), text("queue")});
        if (entry.contains("attempt") && entry["attempt"].is_number_integer())
            failures.back().attempt = entry["attempt"].get<std::int64_t>();
    }
    return failures;
}

// The attempt column points to the next run once a claim or settlement has counted this one.
std::optional<std::int64_t> shown_attempt(
    const Table& table, const ListedRow& row, const Value& column, sql::JobScope scope) {
    const bool dead = row.state == "dead", moved = scope == sql::JobScope::dead_letter;
    const auto stored = as_integer(column);
    if (dead && (moved || !stored) && !row.errors.empty()) return row.errors.back().attempt;
    if (!stored || (dead && !moved)) return stored;
    const bool counted = moved || ((row.state == "running" || row.state == "done") &&
                                   table.strategy() != ClaimStrategy::row_lock);
    const auto used = std::clamp<std::int64_t>(*stored, 0, INT32_MAX) - table.first_attempt();
    return std::max<std::int64_t>(1, counted ? used : used + 1);
}

ListedRow read_listed_row(
    const Table& table, const sql::Statement& statement, const db::Result& result, std::size_t i,
    sql::JobScope scope) {
    ListedRow row;
    row.id = query::decode_id(statement, result.at(i, 0));
    row.queue = as_text(result.at(i, 1)).value_or("");
    row.state = as_text(result.at(i, 2)).value_or("");
    if (row.state != "done" && row.state != "dead")
        row.due = table.time(Role::retry_after).decode(result.at(i, 4));
    row.payload = as_text(result.at(i, 5));
    row.last_error = as_text(result.at(i, 6));
    row.errors = read_failures(result.at(i, 7));
    row.worker = as_text(result.at(i, 8));
    if (!row.last_error && !row.errors.empty()) row.last_error = row.errors.back().message;
    row.attempt = shown_attempt(table, row, result.at(i, 3), scope);
    return row;
}

} // namespace

StatsReader::StatsReader(db::Database& database, const Table& table)
    : database_(database),
      table_(table),
      statement_(sql::select_stats(sql::dialect_for(database.kind()), table)) {}

std::vector<QueueStats> StatsReader::read(Timestamp now) {
    const auto result = query_table(database_, table_, statement_, now);
    std::vector<QueueStats> queues;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        auto oldest = table_.time(Role::retry_after).decode(result.at(i, 6));
        const auto created = table_.time(Role::created_at).decode(result.at(i, 7));
        if (created && (!oldest || *created < *oldest)) oldest = created;
        queues.push_back(
            {as_text(result.at(i, 0)).value_or(""), number(result.at(i, 1)),
             number(result.at(i, 2)), as_integer(result.at(i, 3)), number(result.at(i, 4)),
             number(result.at(i, 5)), oldest});
    }
    return queues;
}

std::vector<ListedRow> list(
    db::Database& database, const Table& table, const Selection& selection, Timestamp now) {
    const sql::Statement statement(sql::select_jobs(
        sql::dialect_for(database.kind()), table, selection.state, selection.scope));
    const auto result = query_table(database, table, statement, now, selection);
    std::vector<ListedRow> rows;
    for (std::size_t i = 0; i < result.rows(); ++i)
        rows.push_back(read_listed_row(table, statement, result, i, selection.scope));
    return rows;
}

std::optional<JobDetails> find_job(
    db::Database& database, const Table& table, const Selection& selection, const std::string& id,
    Timestamp now) {
    const auto catalog = read_columns(database, table);
    const auto* id_column = catalog.find(table.column(Role::id));
    // MySQL would read '7b' as the integer 7.
    if (id_column != nullptr && sql::is_integer(*id_column) && !parse_number<std::int64_t>(id) &&
        !parse_number<std::uint64_t>(id))
        return std::nullopt;
    const auto statement =
        sql::select_job(sql::dialect_for(database.kind()), table, catalog, selection.scope);
    auto result = query_table(database, table, statement, now, selection, id);
    if (result.rows() == 0) return std::nullopt;
    JobDetails job{read_listed_row(table, statement, result, 0, selection.scope), {}};
    std::size_t position = result.columns - catalog.columns.size();
    for (const auto& column : catalog.columns) {
        job.columns.emplace_back(column.name, std::move(result.at(0, position++)));
        if (&column == id_column && table.has_binary_ids() && job.summary.id)
            job.columns.back().second = rowq::to_string(*job.summary.id);
    }
    return job;
}

sql::Catalog read_columns(db::Database& database, const Table& table) {
    const sql::Statement statement(sql::dialect_for(database.kind()).catalog_columns(table));
    const auto result = query_table(database, table, statement, Timestamp{});
    return sql::read_catalog(result.values, result.columns, {}, 0);
}

} // namespace rowq::detail::admin

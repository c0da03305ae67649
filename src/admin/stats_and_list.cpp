#include "admin/stats_and_list.hpp"

#include "base/value_conversions.hpp"
#include "sql/stats_and_list.hpp"

#include <rowq/error.hpp>

namespace rowq::detail::admin {

namespace {

db::Result query_table(
    db::Database& database, const Table& table, const sql::Statement& statement, Timestamp now,
    const Selection& selection = {}) try {
    const query::Inputs inputs{.queue = selection.queue, .now = now, .limit = selection.limit};
    return query::fetch(database, statement, inputs);
} catch (const Error& error) {
    throw error.at(table.name(), "");
}

std::int64_t number(const Value& value) { return as_integer(value).value_or(0); }

} // namespace

StatsReader::StatsReader(db::Database& database, const Table& table)
    : database_(database),
      table_(table),
      statement_(sql::select_stats(sql::dialect_for(database.kind()), table)) {}

std::vector<QueueStats> StatsReader::read(Timestamp now) {
    const auto result = query_table(database_, table_, statement_, now);
    std::vector<QueueStats> queues;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        queues.push_back(
            {as_text(result.at(i, 0)).value_or(""), number(result.at(i, 1)),
             number(result.at(i, 2)), as_integer(result.at(i, 3)), number(result.at(i, 4)),
             as_timestamp(result.at(i, 5))});
    }
    return queues;
}

std::vector<ListedRow> list(
    db::Database& database, const Table& table, const Selection& selection, Timestamp now) {
    const sql::Statement statement(
        sql::select_jobs(sql::dialect_for(database.kind()), table, selection.state));
    const auto result = query_table(database, table, statement, now, selection);
    std::vector<ListedRow> rows;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        rows.push_back(
            {as_id(result.at(i, 0)), as_text(result.at(i, 1)).value_or(""),
             as_text(result.at(i, 2)).value_or(""), as_integer(result.at(i, 3)),
             as_timestamp(result.at(i, 4)), as_text(result.at(i, 5))});
    }
    return rows;
}

sql::Catalog read_columns(db::Database& database, const Table& table) {
    const sql::Statement statement(sql::dialect_for(database.kind()).catalog_columns(table));
    const auto result = query_table(database, table, statement, Timestamp{});
    return sql::read_catalog(result.values, result.columns, {}, 0);
}

} // namespace rowq::detail::admin

// Queue statistics, job listings and creation of the recommended table.
#include "admin/inspect.hpp"

#include "base/value_conversions.hpp"

#include <rowq/error.hpp>

#include <array>
#include <chrono>
#include <thread>

namespace rowq::detail::admin {

namespace {

db::Result ask(
    db::Database& database, const Table& table, const query::Prepared& statement, Timestamp now,
    const Selection& selection = {}) {
    query::Inputs inputs;
    inputs.now = now;
    inputs.group = selection.queue;
    inputs.limit = selection.limit;
    try {
        return query::ask(database, statement, inputs);
    } catch (const Error& error) {
        throw error.at(table.name(), "");
    }
}

std::int64_t number(const Value& value) { return as_integer(value).value_or(0); }

const sql::Dialect& dialect_for(db::Database& database) {
    return sql::dialect_for(database.kind());
}

} // namespace

StatsReader::StatsReader(db::Database& database, const Table& table)
    : database_(database), table_(table), statement_(dialect_for(database).stats(table)) {}

std::vector<QueueStats> StatsReader::read(Timestamp now) {
    const auto result = ask(database_, table_, statement_, now);
    std::vector<QueueStats> groups;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        groups.push_back(
            {as_text(result.at(i, 0)).value_or(""), number(result.at(i, 1)),
             number(result.at(i, 2)), as_integer(result.at(i, 3)), number(result.at(i, 4)),
             as_timestamp(result.at(i, 5))});
    }
    return groups;
}

std::vector<ListedRow> list(
    db::Database& database, const Table& table, const Selection& selection, Timestamp now) {
    const query::Prepared statement(dialect_for(database).list(table, selection.state));
    const auto result = ask(database, table, statement, now, selection);
    std::vector<ListedRow> rows;
    for (std::size_t i = 0; i < result.rows(); ++i) {
        rows.push_back(
            {as_id(result.at(i, 0)), as_text(result.at(i, 1)).value_or(""),
             as_text(result.at(i, 2)).value_or(""), as_integer(result.at(i, 3)),
             as_timestamp(result.at(i, 4)), as_text(result.at(i, 5))});
    }
    return rows;
}

std::vector<std::string> columns(db::Database& database, const Table& table) {
    const query::Prepared statement(dialect_for(database).catalog_columns(table));
    const auto result = ask(database, table, statement, Timestamp{});
    std::vector<std::string> names;
    for (std::size_t i = 0; i < result.rows(); ++i)
        names.push_back(as_text(result.at(i, 0)).value_or(""));
    return names;
}

// Concurrent attempts to create a table can collide in the server's catalog. The loser retries and
// finds that the table exists.
void init(db::Database& database, const sql::InitOptions& options) {
    using namespace std::chrono_literals;
    const auto statements = dialect_for(database).init_ddl(options);
    for (int attempt = 1;; ++attempt) {
        try {
            for (const auto& statement : statements) {
                const db::Query query(statement);
                static_cast<void>(database.write(std::array{db::Call{&query, {}}}));
            }
            return;
        } catch (const Error& error) {
            const bool collided = error.cause() == ErrorCause::duplicate || error.retryable();
            if (!collided || attempt == 20) throw error.at(options.table, "");
        }
        std::this_thread::sleep_for(20ms);
    }
}

} // namespace rowq::detail::admin

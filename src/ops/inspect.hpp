// What people want to know of a queue, read in one statement each.
#pragma once

#include "db/database.hpp"
#include "query/prepared.hpp"
#include "sql/dialect.hpp"
#include "table/description.hpp"

#include <rowq/value.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::ops {

struct QueueStats {
    std::string queue; // empty: the table is one queue
    std::int64_t due = 0;
    std::int64_t delayed = 0;
    std::optional<std::int64_t> running; // empty: the form leaves no trace in the rows
    std::int64_t done = 0;
    std::optional<Timestamp> oldest_due;
};

struct ListedRow {
    std::optional<Id> id; // empty: not one that can be read
    std::string queue;
    std::string state; // due, delayed, running, done, dead
    std::optional<std::int64_t> attempt;
    std::optional<Timestamp> due;
    std::optional<std::string> payload;
};

// Counts a table's rows, as often as wanted; database and table outlive it.
class StatsReader {
public:
    StatsReader(db::Database& database, const Table& table);
    [[nodiscard]] std::vector<QueueStats> read(Timestamp now);

private:
    db::Database& database_;
    const Table& table_;
    query::Prepared statement_;
};

struct Selection {
    std::string state;      // one of ListedRow's, or empty for all
    std::string queue;      // with "dead": the one they are in, where the table has groups
    std::int64_t limit = 0; // rows at most
};

// In claim order.
[[nodiscard]] std::vector<ListedRow> list(
    db::Database& database, const Table& table, const Selection& selection, Timestamp now);

// Names of the table's columns; empty: there is no such table.
[[nodiscard]] std::vector<std::string> columns(db::Database& database, const Table& table);

// Creates the recommended table; safe to repeat, and to run twice at once.
void init(db::Database& database, const sql::InitOptions& options);

} // namespace rowq::detail::ops

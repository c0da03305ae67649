// Queue statistics and job listings.
#pragma once

#include "db/database.hpp"
#include "query/bind.hpp"
#include "sql/dialect.hpp"
#include "table/description.hpp"

#include <rowq/value.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::admin {

struct QueueStats {
    std::string queue; // empty: the table is one queue
    std::int64_t due = 0;
    std::int64_t delayed = 0;
    std::optional<std::int64_t> running; // empty unless the table uses leases
    std::int64_t done = 0;
    std::optional<Timestamp> oldest_due;
};

struct ListedRow {
    std::optional<Id> id; // empty if the id is undecodable
    std::string queue;
    std::string state; // due, delayed, running, done, dead
    std::optional<std::int64_t> attempt;
    std::optional<Timestamp> due;
    std::optional<std::string> payload;
};

// Counts a table's jobs by queue and state. The database and the table must outlive the reader.
class StatsReader {
public:
    StatsReader(db::Database& database, const Table& table);
    [[nodiscard]] std::vector<QueueStats> read(Timestamp now);

private:
    db::Database& database_;
    const Table& table_;
    sql::Statement statement_;
};

struct Selection {
    std::string state;      // a ListedRow::state value, or empty for all states
    std::string queue;      // for "dead": the dead-letter queue, if there is a queue column
    std::int64_t limit = 0; // maximum number of rows
};

// Returns the selected jobs in claim order.
[[nodiscard]] std::vector<ListedRow> list(
    db::Database& database, const Table& table, const Selection& selection, Timestamp now);

// Returns the table's columns, or an empty catalog if the table does not exist.
[[nodiscard]] sql::Catalog read_columns(db::Database& database, const Table& table);

} // namespace rowq::detail::admin

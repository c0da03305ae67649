// Queue statistics and job listings.
#pragma once

#include "db/database.hpp"
#include "query/bind.hpp"
#include "sql/stats_and_list.hpp"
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
    std::optional<std::int64_t> running; // empty without leases or a running status
    std::int64_t done = 0;
    std::int64_t dead = 0;
    std::optional<Timestamp> oldest_due;
};

// An entry of the errors column. Fields that the entry lacks are empty.
struct RecordedFailure {
    std::optional<std::int64_t> attempt;
    std::string time;
    std::string worker;
    std::string message;
    std::string queue; // the queue that the job left for a dead-letter queue
};

struct ListedRow {
    std::optional<Id> id; // empty if the id is undecodable
    std::string queue;
    std::string state;                   // due, delayed, running, done, dead or other
    std::optional<std::int64_t> attempt; // from 1: the next if the job waits, otherwise the latest
    std::optional<Timestamp> due;        // empty for done and dead jobs
    std::optional<std::string> payload;
    std::optional<std::string> last_error;
    std::vector<RecordedFailure> errors; // oldest first
    std::optional<std::string> worker;
};

struct JobDetails {
    ListedRow summary;
    std::vector<std::pair<std::string, Value>> columns; // all of the table's, as stored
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
    std::string queue;      // the queue that `scope` refers to
    std::int64_t limit = 0; // maximum number of rows
    sql::JobScope scope = sql::JobScope::table;
};

// Returns the selected jobs in claim order.
[[nodiscard]] std::vector<ListedRow> list(
    db::Database& database, const Table& table, const Selection& selection, Timestamp now);

// Returns the job with this id, if it is in the selection's scope.
[[nodiscard]] std::optional<JobDetails> find_job(
    db::Database& database, const Table& table, const Selection& selection, const std::string& id,
    Timestamp now);

// Returns the table's columns, or an empty catalog if the table does not exist.
[[nodiscard]] sql::Catalog read_columns(db::Database& database, const Table& table);

} // namespace rowq::detail::admin

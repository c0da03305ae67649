// Binds values to a statement's sql::Parameter list and decodes results by its sql::Output list.
#pragma once

#include "core/model/lifecycle/encoding.hpp"
#include "core/model/table/description.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/claims/plan.hpp"
#include "core/storage/sql/statement.hpp"
#include "core/storage/sql/table_sql.hpp"

#include <rowq/detail/delivery_state.hpp>
#include <rowq/value.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail::query {

// The values of an inserted row, except for its timestamps and queue.
struct NewRow {
    std::int64_t priority = 0;
    std::int64_t attempt = 1;
    Value status = {};
    std::string headers = "{}";
    Value partition_key = {};
    // The id if it is written, the payload or members, and extra columns. bind() moves from them.
    std::span<Value> values = {};
};

// A cursor in the claim order: the values of a row's sort columns.
struct Position {
    Value priority = {};
    Value order = {};
    Id id = {};
};

// Ids of the jobs that claims must not take (`all`), and of those that also count as absent from
// the queue (`skipped`). Both strings are SQL list parameters made by Dialect::list_of().
struct ExcludedIds {
    std::string all;
    std::string skipped;
    std::vector<Id> ids; // the elements of `all`
};

// What a settlement records about a failed attempt, already fitted to the table's columns.
struct Failure {
    std::int64_t attempt = 0;
    std::string last_error;
    std::string entry;        // a JSON object
    std::string message = {}; // the error, even if the table has no room for it
};

// Values for all statement parameters. Callers set only those that their statement uses.
struct Inputs {
    Value queue = {};
    std::string subscription_queue = {};
    std::string channel = {};
    Timestamp now = {};
    Timestamp oldest_lease = Timestamp::max(); // the earliest end of the subscription's own leases
    std::int64_t limit = 1;
    Id id = {};
    Timestamp token = {};
    Timestamp expiry = {};
    Timestamp due_at = {};
    std::string destination = {};
    std::string ids = {};
    std::string tokens = {};
    Value lock = {};
    std::string locks = {};
    Value version = {};
    std::string partition_keys = {}; // empty: none, as for `held_fifo_groups`
    std::string held_fifo_groups = {};
    std::string priorities = {}; // empty: none
    std::string chosen_ids = {};
    std::shared_ptr<const ExcludedIds> excluded = {}; // null: none
    int suspects_above = no_attempt;
    std::size_t max_bytes = SIZE_MAX;
    std::optional<Timestamp> released_lease = {};
    const Failure* failure = nullptr;
    const NewRow* row = nullptr;      // inserts only
    const Position* cursor = nullptr; // the cursor, for statements that resume after a row
    Value key = {};
    std::string incarnation = {};
    Timestamp claimed_at{};
};

// Fills the statement's parameters from `inputs`. `statement` must outlive the returned call.
// Throws Error if a required row value or cursor is missing.
[[nodiscard]] db::Call bind(const sql::Statement& statement, const Inputs& inputs);

// Executes one call and returns its result.
using RunCall = std::function<db::Result(const db::Call&)>;
[[nodiscard]] RunCall run_in(db::Transaction& transaction);
// Gives each call its own write transaction. `database` must outlive the result.
[[nodiscard]] RunCall run_in(db::Database& database, const db::RunOptions& limits);

// Runs one read-only statement and returns its result.
[[nodiscard]] db::Result fetch(
    db::Database& database, const sql::Statement& statement, const Inputs& inputs);

// Converts an id that a user gave, possibly as text, to the form in which rowq reads it from the id
// column. Empty if no row can have that id, as with "7b" for an integer column.
[[nodiscard]] std::optional<Id> canonical_id(const sql::TableSql& t, const Id& id);

// Decodes a value of the id column from a result of `statement`. Empty if it is not a valid id.
[[nodiscard]] std::optional<Id> decode_id(const sql::Statement& statement, const Value& value);

// A decoded result row of a claim, or of any other statement that declares its outputs.
struct ClaimedRow {
    Content content;
    bool has_id = false; // false if the id is NULL or undecodable
    std::optional<Timestamp> token;
    std::optional<Value> lock; // empty if no advisory lock was taken
    std::size_t bytes = 0;     // of all its values, and Output::size
    std::int64_t seen = 0;
    std::string awaited;
    std::string key;
    Value priority;
    Value order;
    Value version;
};

[[nodiscard]] ClaimedRow read_claimed(
    const sql::Statement& statement, db::Result& result, std::size_t row);

[[nodiscard]] std::size_t bytes_of(std::span<const ClaimedRow> rows) noexcept;

// Decodes all rows of `result` and appends them to `rows`.
void append_claimed(
    std::vector<ClaimedRow>& rows, const sql::Statement& statement, db::Result result);

// Runs a read-only statement that selects jobs, and returns them by id.
[[nodiscard]] std::map<Id, Content> read_jobs(
    db::Database& database, const sql::Statement& statement, const Inputs& inputs);

[[nodiscard]] Position position_of(const ClaimedRow& row);

// Returns a result row's cursor. Unlike read_claimed(), does not move values out of `result`.
[[nodiscard]] Position position_of(
    const sql::Statement& statement, const db::Result& result, std::size_t row);

// Builds what rowq writes to a job's failure columns.
struct FailedAttempt {
    int attempt = 0; // 0: unknown
    Timestamp time;
    std::string_view message = {};
    std::string_view left_queue = {}; // the queue that the job leaves for a dead-letter queue
    bool undecodable = false;
    // The state in which the job ends. If that has a reserved error, it replaces `message`.
    lifecycle::State state = lifecycle::State::dead;
};

// Cleans and truncates the text, so that the table's columns can store it.
[[nodiscard]] std::shared_ptr<const Failure> failure_record(
    const TableSpec& table, const sql::SettlementPlan::FailureLimits& limits,
    const FailedAttempt& failed);

} // namespace rowq::detail::query

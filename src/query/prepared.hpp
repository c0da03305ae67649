// A statement ready to be sent: parameters filled in by meaning, result columns read by meaning.
#pragma once

#include "db/database.hpp"
#include "sql/statement.hpp"

#include <rowq/detail/delivery_state.hpp>
#include <rowq/value.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::query {

// What an insert writes beside the instants and the group.
struct NewRow {
    std::int64_t priority = 0;
    std::string headers = "{}";
    Value partition_key = {};
    // The payload, or in row mode what its members give, in order. Moved into the call.
    std::span<Value> values = {};
};

// A row's place in the claim order: its columns as they were read.
struct Position {
    Value priority = {};
    Value retry_after = {};
    Id id = {};
};

// The values of Parameter::excluded_ids and Parameter::skipped_ids, as lists of the dialect.
struct ExcludedIds {
    std::string all;
    std::string skipped;
    std::vector<Id> ids; // the elements of `all`
};

// What a statement may ask for; a call sets what its statement uses.
struct Inputs {
    Value group = {};
    std::string queue = {};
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
    std::string key = {};
    Value lock = {};
    std::string locks = {};
    Value version = {};
    std::string partition_keys = {};
    std::shared_ptr<const ExcludedIds> excluded = {}; // null: none
    int suspect_threshold = 0;                        // 0: none
    std::optional<Timestamp> released_lease = {};
    bool refunds_attempt = true;
    const NewRow* row = nullptr;      // inserts only
    const Position* behind = nullptr; // claims that start there
};

class Prepared {
public:
    Prepared() = default;
    explicit Prepared(sql::Statement statement);

    [[nodiscard]] bool empty() const noexcept { return statement_.empty(); }
    [[nodiscard]] const sql::Statement& statement() const noexcept { return statement_; }
    [[nodiscard]] const db::Query& query() const noexcept;
    // Throws `dialect` if the statement asks for more than an insert or a claim has.
    [[nodiscard]] db::Call call(const Inputs& inputs) const;

    // Makes later calls use the text of `other`, unless its parameters or outputs differ.
    // statement() keeps the original text. Safe while other threads make or run calls, but only one
    // thread at a time may replace.
    void replace_text(const Prepared& other) const;

private:
    struct Versions;

    sql::Statement statement_;
    std::shared_ptr<Versions> versions_; // null for an empty statement
};

// One statement that only reads.
[[nodiscard]] db::Result ask(
    db::Database& database, const Prepared& prepared, const Inputs& inputs);

// A result row, of a claim or of anything else that returns rows by their meaning.
struct ClaimedRow {
    Content content;
    bool has_id = false; // false: NULL, or a kind of value that is no id
    std::optional<Timestamp> token;
    std::optional<Value> lock; // empty: none was taken
    std::int64_t seen = 0;
    std::string awaited;
    std::string key;
    Value priority;
    Value retry_after;
    Value version;
};

[[nodiscard]] ClaimedRow read_claimed(
    const sql::Statement& statement, db::Result& result, std::size_t row);

[[nodiscard]] Position place_of(const ClaimedRow& row);

// The place of a row whose columns are left as they are.
[[nodiscard]] Position position_of(
    const sql::Statement& statement, const db::Result& result, std::size_t row);

} // namespace rowq::detail::query

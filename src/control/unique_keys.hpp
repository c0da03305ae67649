// Reads and writes the unique keys of one job table, and inspects the jobs that they point to.
#pragma once

#include "control/key_record.hpp"
#include "control/schema.hpp"
#include "sql/unique_keys.hpp"

#include <functional>
#include <memory>
#include <span>
#include <vector>

namespace rowq::detail::control {

// Executes calls in a transaction, or on any connection.
using RunCalls = std::function<db::Results(std::span<const db::Call>)>;

// These refer to their argument.
[[nodiscard]] RunCalls calls_in(db::Transaction& transaction);
[[nodiscard]] RunCalls calls_on(db::Database& database, db::Limits limits = {});

// Sends any number of calls, in round trips of a bounded size.
std::vector<db::Result> run_all(const RunCalls& run, std::span<const db::Call> calls);

// Holds only statements, so it is thread safe. The calls that it returns refer to it.
class UniqueKeys {
public:
    struct Opened {
        TableAccess access = TableAccess::missing;
        std::shared_ptr<const UniqueKeys> keys = {}; // null unless the control table is readable
    };
    // Looks for the control table and reads the job table's columns.
    [[nodiscard]] static Opened open(db::Kind kind, const Table& table, const RunCalls& run);

    UniqueKeys(const sql::ControlSql& control, Table table, sql::Catalog catalog);
    UniqueKeys(const UniqueKeys&) = delete;
    UniqueKeys& operator=(const UniqueKeys&) = delete;

    [[nodiscard]] const sql::TableSql& table() const noexcept { return t_; }
    [[nodiscard]] const sql::UniqueKeySql& statements() const noexcept { return keys_; }

    // Runs `query`, which takes a key, for each state. Replaces the record if it returns one, and
    // otherwise leaves only its queue and key.
    void load(const RunCalls& run, const db::Query& query, std::span<KeyState* const> states) const;
    [[nodiscard]] std::vector<KeyState> decode(const db::Result& records) const;

    // A job to inspect, and where to store the result.
    struct Lookup {
        const std::string& queue;
        TwinRef job;
        Twin& twin;
    };
    enum class Locking : std::uint8_t { none, skip_locked }; // a skipped row looks gone
    void inspect(
        const RunCalls& run, std::span<const Lookup> lookups, Timestamp now,
        Locking locking = Locking::none) const;
    // Inspects both jobs of each state.
    void inspect(const RunCalls& run, std::span<KeyState* const> states, Timestamp now) const;

    [[nodiscard]] static db::Call call_for(const db::Query& query, const KeyRecord& record);
    [[nodiscard]] db::Call save(const KeyRecord& record) const;
    [[nodiscard]] db::Call remove_job(const Id& id) const;
    // The table must have a retry_after column.
    [[nodiscard]] db::Call reschedule_job(const Id& id, Timestamp due) const;

private:
    [[nodiscard]] std::optional<TwinRef> decode_job(
        const Value& id, const Value& fingerprint) const;
    [[nodiscard]] Twin decode_twin(const db::Result& row, const TwinRef& job) const;

    Table table_;
    sql::Catalog catalog_;
    sql::TableSql t_;
    sql::UniqueKeySql keys_;
    sql::TwinSql twins_;
};

} // namespace rowq::detail::control

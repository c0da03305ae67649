// Applies the events of the life cycle to jobs that no worker holds.
//
// The effects of an event concern features that the core does not know, such as results. So whoever
// changes a job gets a TransitionEffects function for its table, and commits what that returns.
#pragma once

#include "core/engine/claim/settle/effects.hpp"
#include "core/engine/claim/settle/records.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/states/bulk_changes.hpp"

#include <functional>

namespace rowq::detail::transition {

// What the life cycle needs to know about a job's row.
struct StoredJob {
    Id id;
    lifecycle::State state;
    std::string queue = {};
    lifecycle::Marker marker = {};
    bool has_wait_mark = false;
    std::string incarnation = {}; // tells the job from others that have had its id
    std::string error = {};
    std::string ordered_key = {}; // the partition key, if the table is ordered by it
    std::string kind = {};
    std::string headers = {}; // most statements read them only if they have a marker
    std::optional<std::string> partition_key = {};
};

// Decodes a result of sql::select_stored_jobs().
[[nodiscard]] std::vector<StoredJob> read_stored_jobs(
    const sql::TableSql& t, const db::Result& rows);

// Runs a query on the catalog.
using InspectSchema = std::function<db::Result(const std::string& statement)>;

// Returns the statements that must commit with an event that happens to these jobs. Empty for a table
// that cannot have any. Thread safe.
using TransitionEffects = std::function<claim::Effects(
    lifecycle::Event event, std::span<const StoredJob> jobs, const InspectSchema& inspect)>;

// Reads the jobs, and returns the event's effects. The transaction must have locked their rows, and
// not yet have changed them.
[[nodiscard]] claim::Effects effects_on(
    const TransitionEffects& effects, db::Transaction& in, const sql::JobView& view,
    lifecycle::Event event, std::span<const Id> ids, Timestamp now);

// Applies one event to a batch of jobs, in one transaction and with a few statements for all.
struct BatchTransition {
    // Changes the listed jobs that still meet the statements' condition, and returns their number.
    // Skips those that are locked or claimed.
    std::int64_t apply(std::span<const Id> ids, db::RunOptions limits = {}) const;
    // Builds one call per statement, or one per statement and id if they take no list.
    [[nodiscard]] std::vector<db::Call> calls_for(
        std::span<const Id> ids, std::span<const sql::Statement> steps,
        const std::string& destination = {}) const;

    db::Database& database;
    const sql::JobView& view;
    lifecycle::Event event;
    std::optional<JobState> from; // the only state that the statements match, if they name one
    sql::BulkStatements statements;
    const TransitionEffects& effects;
    query::Inputs inputs; // every job moves to `destination`, unless that is empty
    // Returns those of the locked jobs that meet a condition that SQL cannot test. Optional.
    std::function<std::vector<Id>(std::vector<Id>, db::Transaction&)> narrow = {};
    claim::RecordWriter* recorder = nullptr; // for an event that has records
    // Called in the transaction, after it has changed these jobs and before their effects. Optional.
    std::function<void(std::span<const Id>, db::Transaction&)> with_changed_jobs = {};
};

} // namespace rowq::detail::transition

#include "control/job_canceller.hpp"

#include "base/value_conversions.hpp"
#include "claim/file_lock/file_lock_claims.hpp"
#include "control/claim_guard.hpp"
#include "db/conflict_retry.hpp"
#include "query/failure_record.hpp"
#include "sql/failure_columns.hpp"

#include <algorithm>

namespace rowq::detail::control {

namespace {

// The result columns of CancelStatements::find and lock.
enum CancelColumn : std::size_t { state_column, leased_column, payload_column };

} // namespace

JobCanceller::JobCanceller(db::Database& database, const sql::TableSql& table, db::Limits limits)
    : database_(database),
      table_sql_(table),
      limits_(limits),
      failure_limits_(sql::failure_limits(table)),
      statements_(sql::cancel_statements(table)) {}

JobCanceller::Attempt JobCanceller::attempt(
    const Id& id, bool deletes, std::int64_t hash, Timestamp now) {
    const auto failure =
        query::failure_record(table_, failure_limits_, {.time = now, .message = cancelled_message});
    const query::Inputs inputs{.now = now, .id = id, .failure = failure.get()};
    const auto found = query::bind(statements_.find, inputs);
    const auto row = std::move(database_.read({&found, 1}, limits_).front());
    const auto first = examine(row, deletes, hash);
    if (first.result != CancelResult::cancelled && first.result != CancelResult::deleted)
        return first;

    const Attempt held{CancelResult::requested, first.hash};
    ClaimGuard guard(database_, table_sql_);
    Attempt result = held;
    const auto change = [&](db::Transaction& transaction) {
        const auto run = query::run_in(transaction);
        const auto locked = run(query::bind(statements_.lock, inputs));
        result = locked.rows() == 0 ? held : examine(locked, deletes, first.hash);
        if (result.result != first.result) return transaction.finish({});
        if (guard.unclaimed(transaction, {&id, 1}, now).empty()) {
            result = held;
            return transaction.finish({});
        }
        const auto call = query::bind(deletes ? statements_.remove : statements_.cancel, inputs);
        return transaction.finish({&call, 1});
    };
    const auto changed =
        db::retry_on_conflict(database_, [&] { return database_.transact(change, limits_); });
    if (result.result == first.result && changed.back().affected == 0)
        throw Error(
            ErrorCode::database,
            "the database ignored the change to the job; check for a policy, trigger, rule or view")
            .at(table_.name(), "", id);
    return result;
}

// Returns the result that changing the row would have, or else the reason not to change it.
JobCanceller::Attempt JobCanceller::examine(
    const db::Result& row, bool deletes, std::int64_t hash) const {
    if (row.rows() == 0) return {CancelResult::not_found};
    if (row.rows() > 1)
        throw Error(ErrorCode::schema, "several rows have this id: change the right one with SQL")
            .at(table_.name(), "");
    std::int64_t own_hash = 0;
    if (const auto payload = as_text(row.at(0, payload_column)))
        own_hash = static_cast<std::int64_t>(claim::lock_number({*payload}) >> 1U) | 1;
    if (hash != 0 && own_hash != 0 && hash != own_hash) return {CancelResult::not_found};

    const auto state = as_text(row.at(0, state_column));
    if (state == "running" && as_bool(row.at(0, leased_column)) == true)
        return {CancelResult::requested, own_hash};
    if (deletes) return {CancelResult::deleted, own_hash};
    if (state == "done" || state == "dead") return {CancelResult::finished, own_hash};
    const bool keeps_row = table_.has_dead_state() || table_.keeps_done_jobs();
    return {keeps_row ? CancelResult::cancelled : CancelResult::deleted, own_hash};
}

} // namespace rowq::detail::control

// Cancels or deletes single jobs, provided that no worker holds them.
#pragma once

#include "db/database.hpp"
#include "sql/cancel.hpp"

#include <rowq/admin.hpp>

namespace rowq::detail::control {

// A job in flight is never changed behind its worker's back. That would let the next job of a FIFO
// group start too early, or let a late ack hit a new job that reuses the id. Admin and workers both
// use this class; see Admin::cancel() for the protocol between them.
//
// Not thread safe. The database, and what `table` refers to, must outlive this object.
class JobCanceller {
public:
    JobCanceller(db::Database& database, const sql::TableSql& table, db::Limits limits);

    struct Attempt {
        CancelResult result;   // `requested` if the job is in flight or locked, and so unchanged
        std::int64_t hash = 0; // of the job's payload; 0 if the table has none
    };
    // `hash`: if not 0, a job with another payload counts as not found. Throws Error.
    [[nodiscard]] Attempt attempt(const Id& id, bool deletes, std::int64_t hash, Timestamp now);

private:
    [[nodiscard]] Attempt examine(const db::Result& row, bool deletes, std::int64_t hash) const;

    db::Database& database_;
    sql::TableSql table_sql_;
    const Table& table_ = table_sql_.table;
    db::Limits limits_;
    sql::SettlementPlan::FailureLimits failure_limits_;
    sql::CancelStatements statements_;
};

} // namespace rowq::detail::control

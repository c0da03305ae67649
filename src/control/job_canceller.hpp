// Cancels or deletes single jobs, provided that no worker holds them.
#pragma once

#include "db/database.hpp"
#include "sql/cancel.hpp"

#include <rowq/admin.hpp>

namespace rowq::detail::control {

// A job in flight is never changed behind its worker's back. That would let the next job of a FIFO
// group start too early, or let a late ack hit a new job that reuses the id. Admin and workers both
// use this class; see admin::cancel_job() for the protocol between them.
//
// Not thread safe. The database and the view must outlive this object.
class JobCanceller {
public:
    JobCanceller(
        db::Database& database, const sql::JobView& view, sql::CancelEffect effect,
        db::Limits limits);

    struct Attempt {
        CancelResult result; // `requested` if the job is in flight or locked, and so unchanged
        Id id = {};          // as stored, which a collation may spell differently from the argument
        // Tells the job from a later one with the same id. 0 if no column can.
        std::int64_t fingerprint = 0;
    };
    // A job that does not match `fingerprint`, unless that is 0, counts as not found. Throws Error.
    [[nodiscard]] Attempt attempt(const Id& id, std::int64_t fingerprint, Timestamp now);

private:
    [[nodiscard]] Attempt examine(const db::Result& row, std::int64_t fingerprint) const;

    db::Database& database_;
    const sql::TableSql& t_;
    sql::CancelEffect effect_;
    db::Limits limits_;
    sql::CancelStatements statements_;
};

} // namespace rowq::detail::control

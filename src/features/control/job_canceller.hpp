// Cancels or deletes single jobs, provided that no worker holds them.
#pragma once

#include "core/engine/claim/queue.hpp"
#include "core/engine/transition/transitions.hpp"
#include "features/control/shared_state.hpp"
#include "features/control/sql/cancel.hpp"

#include <rowq/admin.hpp>

namespace rowq::detail::control {

[[nodiscard]] lifecycle::Event event_of(sql::CancelEffect effect) noexcept;

// A job in flight is never changed behind its worker's back. That would let the next job of a FIFO
// group start too early, or let a late ack hit a new job that reuses the id. Admin and workers both
// use this class; see admin::cancel_job() for the protocol between them.
//
// Not thread safe. The database and the view must outlive this object.
class JobCanceller {
public:
    JobCanceller(
        db::Database& database, const sql::JobView& view, sql::CancelEffect effect,
        transition::TransitionEffects effects, std::shared_ptr<claim::RecordWriter> recorder,
        db::RunOptions limits);

    struct Attempt {
        CancelResult result; // `requested` if the job is in flight or locked, and so unchanged
        Id id = {};          // as stored, which a collation may spell differently from the argument
        // Tells the job from a later one with the same id. 0 if no column can.
        std::int64_t fingerprint = 0;
        std::string queue = {};
    };
    // A job that does not match `fingerprint`, unless that is 0, counts as not found. Throws Error.
    // `more` commits with the change and its effects.
    [[nodiscard]] Attempt attempt(
        const Id& id, std::int64_t fingerprint, Timestamp now,
        const claim::Effects& more = {}) const;
    // Like attempt(), but only reads the row, so it does not notice row and advisory locks.
    [[nodiscard]] Attempt look(const Id& id, std::int64_t fingerprint, Timestamp now) const;
    // Attempts a stored request, and removes it unless the result is `requested`.
    CancelResult complete(
        const CancelRequest& request, const SharedState& tables, Timestamp now) const;

private:
    [[nodiscard]] Attempt examine(const db::Result& row, std::int64_t fingerprint) const;

    db::Database& database_;
    const sql::JobView& view_;
    const sql::TableSql& t_ = view_.t;
    sql::CancelEffect effect_;
    transition::TransitionEffects effects_;
    std::shared_ptr<claim::RecordWriter> recorder_;
    db::RunOptions limits_;
    sql::CancelStatements statements_;
};

// A JobCanceller for the jobs of a subscription, whatever its filter.
class QueueCanceller {
public:
    // `table` is the description that the subscription was given.
    QueueCanceller(
        const claim::Queue& queue, const TableSpec& table, sql::CancelEffect effect,
        transition::TransitionEffects effects, std::shared_ptr<claim::RecordWriter> recorder,
        db::RunOptions limits);
    QueueCanceller(const QueueCanceller&) = delete;
    QueueCanceller& operator=(const QueueCanceller&) = delete;

    [[nodiscard]] const JobCanceller* operator->() const noexcept { return &canceller_; }

private:
    const sql::Catalog catalog_;
    const TableSpec table_;
    const sql::JobView view_;
    const JobCanceller canceller_;
};

} // namespace rowq::detail::control

// Applies one change to many jobs: reads their ids without locks, then locks and changes the rows in
// batches of at most 1,000, so that workers are never blocked for long.
#pragma once

#include "core/engine/transition/transitions.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "features/history/recorder.hpp"
#include "operations/admin/job_tables.hpp"

#include <functional>

namespace rowq::detail::admin {

// The constructor's arguments must outlive the object.
class BulkChange {
public:
    using Statements = std::function<sql::BulkStatements(const sql::JobView&)>;

    // Moves every job to `inputs.destination` unless that is empty. Every job that the statements
    // match must meet `filter`, except for its fingerprint, which this class compares.
    BulkChange(
        const Source& source, const JobTables& tables, const BulkOptions& options,
        const JobFilter& filter, lifecycle::Event event, Statements statements,
        query::Inputs inputs);

    // Changes the matching jobs among `ids`, or all if that is empty. Returns how many it changed.
    std::int64_t run(const sql::JobView& view, const std::vector<Id>& ids);

    // Optional. Called in each transaction, after it has locked its jobs and before it changes them.
    std::function<void(db::Transaction&)> with_locked_jobs;

private:
    void reject_ambiguous(const sql::JobView& view, std::span<const Id> ids) const;
    [[nodiscard]] std::optional<std::vector<Id>> find_by_index(const sql::JobView& view) const;
    [[nodiscard]] std::vector<Id> in_error_group(
        const sql::JobView& view, std::vector<Id> ids,
        db::Transaction* transaction = nullptr) const;
    void change_table(const sql::JobView& view);
    void change_listed(const sql::JobView& view, std::span<const Id> ids);
    [[nodiscard]] sql::JobView view_of_batch(const sql::JobView& view, std::span<const Id> ids);
    [[nodiscard]] transition::BatchTransition transition_in(const sql::JobView& view) const;
    [[nodiscard]] db::Results read_matching(
        const transition::BatchTransition& transition, std::span<const Id> ids) const;
    [[nodiscard]] std::int64_t change_batch(
        const sql::JobView& view, std::span<const Id> ids) const;
    [[nodiscard]] std::int64_t remaining() const;

    const Source& source_;
    const JobTables& tables_;
    db::Database& database_;
    const BulkOptions& options_;
    const JobFilter& filter_;
    lifecycle::Event event_;
    transition::TransitionEffects effects_;
    std::shared_ptr<history::Recorder> recorder_;
    Statements statements_;
    query::Inputs inputs_;
    LiveState live_;
    runtime::Stopwatch live_age_;
    std::int64_t changed_ = 0;
};

} // namespace rowq::detail::admin

// Reads promises, waits and their jobs. It never writes.
//
// rowq changes a job and its promise in one transaction. But plain SQL and other programs also end,
// delete and revive jobs, and know nothing of promises. So a promise that is not final is compared with
// its job's row, and the caller gets what the row says. The resolver and retention store these
// corrections; no other caller does.
#pragma once

#include "core/model/lifecycle/incarnation.hpp"
#include "features/workflow/store.hpp"

namespace rowq::detail::workflow {

// Null if the promise is missing, or is that of a later job with the awaited id.
[[nodiscard]] const Promise* find_awaited(const Promises& promises, const Wait& wait);

// Make one for each operation. Not thread safe.
class Reader {
public:
    // `in`: the transaction to read in, if not on any connection.
    explicit Reader(Store& store, db::Transaction* in = nullptr) : store_(store), in_(in) {}

    [[nodiscard]] db::Result read(const sql::Statement& statement);
    [[nodiscard]] StoredJobs jobs(const Names& keys);
    // False if row-level security applies, so that a job that is not found may exist.
    [[nodiscard]] bool sees_all_jobs();
    struct WaitingJobs {
        std::map<std::string, std::vector<Wait>> waits; // the active ones, which are read first
        StoredJobs rows;
    };
    [[nodiscard]] WaitingJobs waits_and_jobs(const Names& keys);
    // Returns those of the jobs whose deadline no longer applies.
    [[nodiscard]] std::set<std::string> with_lifted_deadline(const StoredJobs& jobs);

    // Returns those that exist. Not for steps.
    [[nodiscard]] Promises promises(const Names& owners, bool with_values = false);
    // Like promises(), but a group is `pending` until it is complete, and `done` only if it has
    // succeeded. Otherwise its value says why not.
    [[nodiscard]] Promises outcomes(const Names& owners);
    // Removes the results whose id now belongs to another job, as after TRUNCATE. Use it
    // where a user names a job. A wait still means the job that had the id when the wait began.
    void omit_reused_ids(Promises& promises);
    struct NewestJob {
        bool keeps_result = false;
        std::string incarnation = {};

        [[nodiscard]] bool has_result_of(std::string_view other) const {
            return keeps_result && lifecycle::may_be_same_job(incarnation, other);
        }
    };
    // Returns, by owner, the jobs that now have these ids in the table. Works in an application's session.
    [[nodiscard]] std::map<std::string, NewestJob> newest_jobs(const Names& owners);

    // These three throw `not_found`.
    [[nodiscard]] std::vector<JobResult> results(const Names& owners, const Promises& found);
    [[nodiscard]] std::vector<JobResult> job_group_results(const std::string& name);
    [[nodiscard]] JobGroupStatus job_group(const std::string& name);

    struct Census {
        JobGroupStatus status;
        Timestamp changed_at;       // when the group or a member last did
        Names pending_members = {}; // the newest few hundred
    };
    [[nodiscard]] Census census(const Promise& group);
    // Returns a pending member, or else a failed one, after reading all members that are not done.
    [[nodiscard]] std::optional<Promise> find_blocking_member(const std::string& group);

    [[nodiscard]] bool was_corrected(const std::string& owner) const {
        return corrections_.contains(owner);
    }
    // Adds the statements that store the corrections so far, and that wake their waiters.
    void add_corrections(Effects& effects) const;

private:
    struct Correction {
        ResultState stored;
        Promise wanted;
    };

    [[nodiscard]] std::vector<Id> ids_of(const Names& keys) const;
    [[nodiscard]] std::vector<Promise> stored(const Names& owners, bool with_values);
    [[nodiscard]] bool keeps_result(const Marker& marker) const;
    [[nodiscard]] std::optional<Promise> corrected(
        const Promise& promise, const StoredJob* job) const;
    void compare_with_jobs(std::span<Promise> promises, bool with_values = false);
    [[nodiscard]] std::vector<Promise> unsuccessful_members(
        const std::string& group, std::size_t limit);
    [[nodiscard]] Promises blocking_members(const Names& group_owners);

    Store& store_;
    db::Transaction* in_;
    const sql::WorkflowSql& sql_ = store_.statements();
    std::optional<bool> sees_all_jobs_;
    std::map<std::string, Correction> corrections_; // by owner
};

} // namespace rowq::detail::workflow

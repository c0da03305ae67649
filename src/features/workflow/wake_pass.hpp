// Ends waits: wakes a job, lets it fail with its parent, revives it with that parent, or expires it.
//
// A pass is one transaction. It decides about its jobs without locks, locks only those that it has to
// change, and commits their transitions together with the deletion of the wake-ups that led to them.
// Whatever it cannot do now, such as a job whose row is locked, it leaves as a new wake-up.
#pragma once

#include "core/engine/transition/claim_guard.hpp"
#include "features/workflow/reader.hpp"
#include "features/workflow/stored_hooks.hpp"

namespace rowq::detail::workflow {

struct Verdict {
    enum class Kind : std::uint8_t { waits, ready, failed };
    Kind kind = Kind::ready;
    std::string reason = {}; // why it has failed
};

// Decides without I/O about a job with these waits. `outcomes` is the result of Reader::outcomes().
[[nodiscard]] Verdict judge(std::span<const Wait> waits, const Promises& outcomes, Timestamp now);

// Keep it until the transaction has ended, because it may hold file locks. Not thread safe.
class WakePass {
public:
    // Only a worker ends jobs. Another process may not know how they are claimed, and writes no history.
    enum class Actor : std::uint8_t { worker, client };

    // Without a transaction, resolve() must not be called.
    WakePass(Store& store, db::Transaction* in, Actor actor)
        : store_(store), in_(in), actor_(actor) {}

    // Returns the jobs that the subjects of some wake-ups lead to, those for deadlines first.
    [[nodiscard]] Names jobs_for(const std::set<std::string>& subjects);
    // Returns the statements that make the transitions of these jobs, whose rows it has locked.
    [[nodiscard]] Effects resolve(const Names& jobs);
    // Takes no lock. Returns the statements that leave a wake-up for each job that needs one.
    [[nodiscard]] Effects survey(const Names& jobs);

    struct Change {
        StoredJob job;
        lifecycle::Event event;
        std::string reason = {}; // why it has failed with a parent
    };
    [[nodiscard]] const std::vector<Change>& changes() const noexcept { return changes_; }
    // They must commit with the statements of resolve(). Only a worker has any.
    [[nodiscard]] const claim::Records& records() const noexcept { return records_; }
    [[nodiscard]] bool has_skipped_jobs() const noexcept { return has_skipped_jobs_; }
    // Call after the commit.
    void wake_queues() const;

private:
    struct Planned {
        lifecycle::Event event;
        std::vector<Wait> waits = {}; // all have the same version and due time
        std::string reason = {};
    };
    using Plan = std::map<std::string, Planned>; // by job

    [[nodiscard]] Plan plan(const Names& jobs);
    void end_leftover_waits(
        std::map<std::string, std::vector<Wait>>& waits, const StoredJobs& rows);
    void plan_expiries(const StoredJobs& rows, Plan& planned);
    [[nodiscard]] std::optional<lifecycle::Event> event_for(
        const StoredJob& job, const Verdict& verdict) const;
    [[nodiscard]] bool are_groups_complete(std::span<const Wait> waits);
    void apply(const Plan& planned);
    [[nodiscard]] std::set<std::string> confirm_expiries(const Plan& planned, StoredJobs locked);
    void change(const StoredJob& job, const Planned& planned);
    void record_endings();
    void skip(const std::string& job, std::chrono::seconds delay = {});

    Store& store_;
    db::Transaction* in_;
    Actor actor_;
    const sql::WorkflowSql& sql_ = store_.statements();
    const Timestamp now_ = store_.now();
    Reader reader_{store_, in_};
    Promises outcomes_;
    std::set<std::string> deadlines_; // the jobs whose wake-up has the deadline_prefix
    std::map<std::string, bool> complete_groups_;
    std::optional<transition::ClaimGuard> guard_;
    std::optional<DeathHooks> death_hooks_; // read for the first job that ends
    Effects effects_;
    claim::Records records_;
    std::vector<Change> changes_;
    bool has_skipped_jobs_ = false;
};

// Spares a job the wait for a worker's next poll, in a process that may have no workers. Call it after
// the commit of wake-ups with these subjects. It leaves those in place, so it may fail or stop early.
void resolve_now(Store& store, const std::set<std::string>& subjects) noexcept;

} // namespace rowq::detail::workflow

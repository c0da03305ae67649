// Reads results, steps, waits and job groups for one call of an Admin.
#pragma once

#include "features/workflow/reader.hpp"
#include "operations/admin/job_tables.hpp"

namespace rowq::detail::admin {

// This gives up on a locked table. Nodes are named by their
// owners, and each is read once. `tables` must outlive the object.
class WorkflowReader {
public:
    struct Node {
        WorkflowNode shown = {};
        std::optional<sql::Promise> promise = {};
        std::optional<JobInfo> job = {};
        bool ended = false;  // a wait for it is over
        bool failed = false; // it has ended without success, or is missing
        // When it ended or, for an open group, when a member last did. 1970 if nothing records that.
        Timestamp changed_at = {};
        workflow::Names pending_members = {}; // of a group: the newest few hundred
    };

    explicit WorkflowReader(const JobTables& tables);

    // False if the control tables are missing or unreadable, or the table cannot have workflows.
    // The other methods then throw.
    [[nodiscard]] bool is_available();
    [[nodiscard]] workflow::Store& store() noexcept { return store_; }
    [[nodiscard]] workflow::Reader rows() { return workflow::Reader(store_); }

    // Reads many nodes at once, except for the members of groups.
    void load(const workflow::Names& owners);
    [[nodiscard]] const Node& node(const std::string& owner);
    [[nodiscard]] JobWait describe(const sql::Wait& wait);
    // See JobWorkflow::waits. `job` is the text of a canonical id.
    [[nodiscard]] std::vector<JobWait> waits_of(const std::string& job);
    [[nodiscard]] std::optional<StepInfo> last_failed_step(const std::string& job);

    // These implement the methods of Admin.
    [[nodiscard]] std::optional<JobWorkflow> workflow_of(const Id& id, std::size_t value_bytes);
    [[nodiscard]] JobGroupPage job_groups(const std::string& after, std::size_t limit);
    [[nodiscard]] std::optional<JobGroupDetails> show_job_group(const std::string& name);

private:
    void count_members(Node& group);
    void add_steps(const std::string& job, std::size_t value_bytes, JobWorkflow& found);
    void add_unread_signals(
        const std::string& job, const std::string& incarnation, std::size_t value_bytes,
        JobWorkflow& found);

    const JobTables& tables_;
    const Timestamp now_;
    const std::shared_ptr<db::Database> database_;
    workflow::Store store_;
    std::map<std::string, Node> nodes_;
};

// A clock for a Store that stands still at the target's time.
[[nodiscard]] std::shared_ptr<const Clock> clock_at(const Target& target);

[[nodiscard]] transition::TransitionEffects transition_effects(const Target& target);

// When an active wait began.
[[nodiscard]] inline Timestamp began_at(const sql::Wait& wait) {
    return Timestamp(std::chrono::microseconds(wait.version / 1'000));
}

} // namespace rowq::detail::admin

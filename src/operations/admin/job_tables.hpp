// The table that holds an Admin's jobs, and what the workers report about them, for one call.
#pragma once

#include "core/storage/sql/states/job_view.hpp"
#include "features/control/shared_state.hpp"
#include "operations/admin/source.hpp"

#include <map>
#include <span>
#include <vector>

namespace rowq::detail::admin {

// What the control tables say about a table's workers and pauses at one moment.
struct LiveState {
    // False if the control tables are missing, outdated or unreadable. The rest is then empty.
    bool available = false;
    std::vector<WorkerInfo> workers;
    std::vector<Pause> pauses;       // of whole queues
    std::vector<Id> cancel_requests; // jobs that are to be cancelled or deleted once they are free

    struct Running {
        RunningJob job;
        std::string worker; // "host:pid"
    };
    // The running jobs of all `workers`. A job appears about 1 s after it starts. It disappears
    // about 1 s after it ends, or 5 s after its process has died.
    std::map<Id, Running> running;

    // See longest_pause().
    [[nodiscard]] const Pause* pause_of(std::string_view queue) const noexcept;
    // What workers report about the job and, unless it has started, about its queue. One per code.
    [[nodiscard]] std::vector<WorkerProblem> problems_of(const JobInfo& job) const;
};

[[nodiscard]] LiveState read_live_state(const Target& target);

// Throws `schema` with a hint if the control tables cannot be used; see SharedState::require().
[[nodiscard]] control::SharedState require_shared_state(
    db::Database& database, const TableSpec& table, std::string_view feature);

class JobTables {
public:
    // Reads the heartbeats.
    explicit JobTables(Target target);
    JobTables(const JobTables&) = delete;
    JobTables& operator=(const JobTables&) = delete;

    [[nodiscard]] const Target& target() const noexcept { return target_; }
    [[nodiscard]] const LiveState& live() const noexcept { return live_; }
    [[nodiscard]] const sql::JobView& view() const noexcept { return view_; }

    // Returns the filter with its ids canonical, sorted and distinct. Empty if its list of ids has none
    // that a job can have. Throws `invalid_config` if the table cannot be filtered like that.
    [[nodiscard]] std::optional<JobFilter> checked(JobFilter filter) const;

    // These run queries at the target's time, in one round trip.
    [[nodiscard]] db::Result read(const sql::Statement& statement) const;
    [[nodiscard]] db::Results read_all(std::span<const sql::Statement> statements) const;

    // An `invalid_config` error that names the table.
    [[nodiscard]] Error invalid(std::string_view text) const;

private:
    Target target_;
    LiveState live_;
    sql::JobView view_; // refers to `target_`
};

// See TableInfo::read_only_reason. A worker cannot report this itself.
[[nodiscard]] std::string read_only_reason(const JobTables& tables);
// Describes the policies that may hide rows from the Admin itself. Empty if there are none.
[[nodiscard]] std::string own_row_security(const Target& target);

[[nodiscard]] TableInfo table_info(const JobTables& tables);

// Whether a value of the due_at column is a wait mark.
[[nodiscard]] bool is_wait_mark_value(const TableSpec& table, const Value& due_at);

// Decodes a value of sql::job_state(). Empty for NULL.
[[nodiscard]] std::optional<JobState> read_job_state(const Value& value);

} // namespace rowq::detail::admin

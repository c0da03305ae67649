// What Admin::explain() has found out about a job, before it decides on the reasons.
#pragma once

#include "operations/admin/explain/run_rules.hpp"
#include "operations/admin/job_tables.hpp"
#include "operations/admin/limits.hpp"

#include <rowq/table_options.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::admin {

// A session that holds a lock. Fields are empty if the database does not reveal them.
struct LockHolder {
    std::string session = {};  // the backend's pid or connection id; on SQLite, the process
    std::string prepared = {}; // the name of a prepared transaction, which has no session
    std::optional<std::chrono::seconds> age = {}; // of its transaction
    std::string user = {};
    std::string client = {};
    std::string state = {};
    std::string query = {};
    std::string terminate = {};  // a statement that ends it
    bool certain = true;         // false: it only might be the holder
    std::string mode = {};       // of a table lock
    std::string blocked_by = {}; // the sessions for which its request for a table lock waits

    // Whether the session is known to be rowq's.
    [[nodiscard]] bool is_rowq() const noexcept { return certain && client == "rowq"; }
};

// A lock that is held. The holders may be unknown.
struct HeldLock {
    std::vector<LockHolder> holders = {}; // the most likely first
};

// The columns that decide whether claims see a row.
struct ClaimColumns {
    bool passes_filter = true;
    bool queue_is_null = false;
    std::string status = {}; // as text; empty without a status column
    std::optional<Timestamp> leased_until = {};
    std::optional<std::string> lock_key = {};
    Value partition_key = {};
    std::optional<std::int64_t> priority = {};
};

// The job that precedes another in its FIFO group.
struct FifoHead {
    JobInfo job = {};
    std::string group = {};
    Ordering order = Ordering::queue_relaxed;
};

struct JobFacts {
    // The question.
    Id id = {};
    std::string table = {};
    ClaimStrategy strategy = ClaimStrategy::lease;
    std::string table_filter = {}; // the table's `where`
    bool keeps_done_jobs = false;
    bool has_dead_state = false;
    bool key_is_per_job = false; // the lock key contains the id
    Timestamp now = {};
    DoctorOptions patience = {};

    // The row.
    bool unreadable = false;     // `table_lock` blocks readers, so nothing else is known
    bool has_invalid_id = false; // a row has this id, but stored in a type that rowq cannot use
    std::optional<JobInfo> job = {};
    ClaimColumns columns = {};

    LiveState live = {};
    std::string read_only = {};    // see read_only_reason()
    std::string row_security = {}; // see own_row_security(); read only if the job is missing
    std::vector<ReachedLimit> limits = {};
    std::vector<Pause> key_pauses = {}; // of its partition key, in any queue

    // Locks that other sessions hold.
    std::optional<HeldLock> table_lock = {};
    std::optional<HeldLock> database_lock = {}; // SQLite's write lock
    std::optional<HeldLock> row_lock = {};
    std::optional<HeldLock> claim_lock = {}; // the file lock that replaces a row lock on SQLite
    std::optional<HeldLock> key_lock = {};
    std::optional<HeldLock> row_waiters = {}; // row-lock strategy: sessions that wait for the row
    std::vector<Finding> waiting_statements = {}; // see DoctorSql::statement_waits()

    // The history, if there is one.
    Runs runs = {};
    Runs runs_of_queue = {}; // the recent ones; read only if the job has failed or is overtaken
    Runs crashes = {};       // the table's latest; read only if the job has had one
    std::optional<Timestamp> history_since = {};

    // The job's workflow.
    std::optional<JobResult> result = {};           // without its value
    std::optional<std::vector<JobWait>> waits = {}; // empty if they were not read
    bool died_with_parent = false;
    std::optional<StepInfo> last_failed_step = {};
    std::optional<Timestamp> missed_deadline = {}; // of a queued job that has never started

    // Other jobs.
    std::optional<Id> running_with_lock_key = {};
    std::optional<Id> running_with_partition_key = {};
    std::optional<FifoHead> fifo_head = {};
    std::optional<std::string> awaited_key = {}; // the unique key of a deferred job
    std::optional<Id> awaited_job = {};          // the job that holds it
    // A newer and more urgent job, if this one has waited very long and none of its priority is running.
    std::optional<Id> overtaken_by = {};
    Count ahead = {};
    bool keys_take_turns = false; // `ahead` counts only the jobs with the same partition key
};

} // namespace rowq::detail::admin

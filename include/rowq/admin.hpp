// Inspects and operates the queues of a table. The CLI and the dashboard are clients of this API.
#pragma once

#include <rowq/any_table.hpp>
#include <rowq/detail/api.hpp>
#include <rowq/diagnosis.hpp>
#include <rowq/history.hpp>
#include <rowq/job_info.hpp>
#include <rowq/limit.hpp>
#include <rowq/schedule.hpp>
#include <rowq/workflow_info.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rowq {

class Broker;

namespace detail::admin {
class Source;
}

/// A condition on the ids of jobs: a list, or any(). An empty list selects no job.
class JobIds {
public:
    /// Selects no job.
    JobIds() = default;
    /// Selects these jobs. An integer id may be given as text.
    JobIds(std::initializer_list<Id> ids) : list_(ids) {}
    /// Selects these jobs. An integer id may be given as text.
    JobIds(std::vector<Id> ids) : list_(std::move(ids)) {} // NOLINT(google-explicit-constructor)

    /// Returns the absence of a condition.
    [[nodiscard]] static JobIds any() {
        JobIds ids;
        ids.is_any_ = true;
        return ids;
    }

    /// Whether this is any().
    [[nodiscard]] bool is_any() const noexcept { return is_any_; }
    /// Returns the listed ids. Empty for any().
    [[nodiscard]] const std::vector<Id>& list() const noexcept { return list_; }

private:
    std::vector<Id> list_;
    bool is_any_ = false;
};

/// Selects jobs. A job must meet every condition that is set, and the table's `where`.
struct JobFilter {
    std::optional<JobState> state = {};    ///< default: any state
    std::optional<std::string> queue = {}; ///< default: any queue
    JobIds ids = JobIds::any();            ///< an empty list selects no job
    std::optional<std::string> error = {}; ///< the exact last error
    /// Occurs in the payload or the last error, as it is or with JSON's escapes. Ignores the case of A to Z.
    std::optional<std::string> search = {};
    std::optional<std::string> kind = {}; ///< the exact kind; "" selects jobs without one
    /// The jobs of this ErrorGroup or ErrorVariant, or of several, with commas between them. Without `state`, selects only dead and retrying jobs.
    std::optional<std::string> fingerprint = {};
    /// Lets Admin::delete_all(), cancel_all() and redrive() run although no condition is set.
    bool all = false;
    std::optional<std::string> partition_key = {}; ///< the exact partition key
};

/// Asks for one page of jobs.
struct JobQuery {
    JobFilter filter = {};         ///< default: all jobs
    std::size_t limit = 20;        ///< jobs per page: 1 to 10,000
    std::string cursor = {};       ///< JobPage::next_cursor of the previous page; empty: the start
    std::size_t payload_bytes = 0; ///< how much of each payload to read; 0: none
    /// Called between the statements of a long search, with the number of rows that did not match. If
    /// it returns false, the page ends there. Default: the search goes on until the page is full.
    std::function<bool(std::int64_t searched_rows)> progress = {};
    /// Lists the highest ids first, if the filter's state is dead, cancelled or expired and it has
    /// no ids. Without an index on the dead jobs' queue and id, the database sorts their ids.
    /// @provisional
    bool highest_ids_first = false;
};

/// One page of jobs.
struct JobPage {
    Timestamp now = {}; ///< the database's time
    /// Short before the end only if JobQuery::progress has said so, or jobs have changed meanwhile.
    std::vector<JobInfo> jobs = {};
    std::string next_cursor = {}; ///< opaque and URL-safe; empty on the last page
};

/// The options of Admin::stats().
/// @provisional
struct StatsOptions {
    /// Counts every row, however long that takes. Default: large counts are capped or estimated.
    bool exact = false;
};

/// Asks for a KeyReport.
/// @provisional
struct KeyQuery {
    std::optional<std::string> queue = {}; ///< default: all queues
    std::size_t limit = 10;                ///< keys in each list: 1 to 1,000
};

/// The options of Admin::pause().
struct PauseOptions {
    /// Pauses only the jobs with exactly this key. Default: all jobs.
    std::optional<std::string> partition_key = {};
    /// Ends the pause after this time: 1 ms to 10 years. Default: it lasts until Admin::resume().
    std::optional<std::chrono::milliseconds> duration = {};
};

/// The options of an action on many jobs.
struct BulkOptions {
    bool dry_run = false;                   ///< only counts the jobs that would change
    std::optional<std::int64_t> limit = {}; ///< the maximum number of jobs; default: all
    /// Called after each transaction with the number of jobs so far. An exception stops the action
    /// and propagates; the jobs that were changed stay changed.
    std::function<void(std::int64_t)> progress = {};
    /// Called for each job that a dry run counts. Pass these ids in the filter to change no other job.
    std::function<void(const Id&)> counted = {};
};

/// What Admin::cancel() or Admin::delete_job() did.
enum class CancelResult : std::uint8_t {
    cancelled, ///< the job is cancelled, or marked as done if the table has no dead state
    deleted,   ///< the row is gone; if the job was running, its handler may have acked
    /// The job is still in flight, or locked by another session. It will not start again, and a
    /// worker completes the request once the row is free.
    requested,
    finished,  ///< nothing changed: the job had ended already, or its handler finished first
    not_found, ///< there is no such job
};

/// Returns the enumerator's name, such as "not_found".
[[nodiscard]] ROWQ_API std::string_view to_string(CancelResult result) noexcept;

/// Selects the jobs for Admin::erase(). Set exactly one of `ids`, `key` and `search`.
/// @provisional
struct EraseQuery {
    JobIds ids = JobIds::any();          ///< each means the newest job that has had it
    std::optional<std::string> key = {}; ///< the exact partition key or unique key
    /// Occurs in the payload; see JobFilter::search.
    std::optional<std::string> search = {};
    bool dry_run = false; ///< only reports what would be erased
};

/// A job that Admin::erase() has found, and has left as it is.
/// @provisional
struct SkippedJob {
    Id id = {};              ///< the job's id
    std::string reason = {}; ///< why, and what to do
};

/// What Admin::erase() has done or, in a dry run, would do.
/// @provisional
struct EraseReport {
    std::vector<Id> erased = {};          ///< the jobs of which something was erased
    std::vector<SkippedJob> skipped = {}; ///< such as running jobs
    /// What else has the text of a search and was left, such as a schedule, and how to remove it.
    std::vector<std::string> remaining = {};
    std::vector<std::string> notes = {}; ///< what could not be searched, and why
};

/// What a table's columns allow, and where it is.
/// @provisional
struct TableInfo {
    std::string table = {};                     ///< as written in the table description
    std::string database = {};                  ///< the connection URL without its password
    std::string server = {};                    ///< such as "PostgreSQL 15.13"
    ClaimStrategy claim = ClaimStrategy::lease; ///< that of the description
    Timestamp now = {};                         ///< the database's time
    bool has_queues = false;                    ///< the table has a queue column
    bool has_due_times = false;                 ///< the table has a `due_at` column
    bool has_dead_state = false;                ///< the table has `failed_at` or a dead status
    bool keeps_done_jobs = false;               ///< an ack marks the row instead of deleting it
    bool records_errors = false;                ///< the table has `errors` or `last_error`
    bool has_control_tables = false;            ///< pause(), workers() and activity() are available
    bool has_kinds = false;                     ///< the table has a `kind` column
    bool has_unique_keys = false;               ///< jobs can be deferred
    /// Why workers on this server cannot write, and so send no heartbeats. Normally empty.
    std::string read_only_reason = {};
    bool reuses_ids = false; ///< new rows get the ids of deleted ones: SQLite without AUTOINCREMENT
    bool has_partition_keys = false; ///< the table has a partition key
};

/// Inspects and operates the queues of one table, on any database and with any claim strategy.
///
/// Methods that need the [control tables](docs/reference/control-tables.md) say so. Without them they
/// throw Error `schema` with a hint to run `rowq migrate`. Every method may throw Error `connect`
/// or `database` if the database fails or refuses, `schema` if the table is not as described, and
/// `invalid_config` if an argument is invalid or the table lacks a column that the call needs.
///
/// @par Lifetime
/// Uses the broker's connections. The broker need not be started. After it is destroyed,
/// methods throw `closed`.
/// @par Thread safety
/// Safe to use from any thread. Cheap to copy.
class ROWQ_API Admin {
public:
    /// Creates an Admin without connecting. Copies the table description.
    Admin(Broker& broker, const AnyTable& table);

    /// Describes the table and its database.
    /// @provisional
    [[nodiscard]] TableInfo info() const;

    /// Counts the jobs of each queue by state and kind.
    /// @provisional
    [[nodiscard]] TableStats stats(const StatsOptions& options = {}) const;

    /// Names the partition keys that have the most jobs, and those that are held up. Reads up to 2,000,000 jobs.
    /// @provisional
    [[nodiscard]] KeyReport keys(const KeyQuery& query = {}) const;

    /// Returns one page of jobs. Paging is by key, so later pages are as fast as the first.
    [[nodiscard]] JobPage list(const JobQuery& query = {}) const;

    /// Returns one job with all its columns, or std::nullopt if there is none.
    /// @provisional
    [[nodiscard]] std::optional<JobDetails> show(const Id& id) const;

    /// Returns a job's result, steps, waits, job group and related jobs, even if its row is gone. Empty
    /// for a plain or unknown job, and if the control tables are missing or unreadable.
    /// @param value_bytes How much of each result, step value and event value to read.
    /// @provisional
    [[nodiscard]] std::optional<JobWorkflow> workflow(
        const Id& id, std::size_t value_bytes = 4'096) const;

    /// Returns one page of job groups. Needs the control tables. The time grows with the number of
    /// members, so a page ends early once its groups have 100,000.
    /// @param after The last name of the previous page. Default: the first page.
    /// @param limit 1 to 1,000.
    /// @provisional
    [[nodiscard]] JobGroupPage job_groups(
        const std::string& after = {}, std::size_t limit = 100) const;

    /// Returns one job group with some of its jobs, or std::nullopt. Needs the control tables.
    /// @provisional
    [[nodiscard]] std::optional<JobGroupDetails> show_job_group(const std::string& name) const;

    /// Groups dead and retrying jobs by error_fingerprint(), the group that was seen last first.
    /// Reads up to about 10,000 jobs per state. If there are more, counts are lower bounds.
    /// @param filter Its state must be `dead`, `retrying` or empty, which means both.
    /// @provisional
    [[nodiscard]] std::vector<ErrorGroup> error_groups(const JobFilter& filter = {}) const;

    /// Returns one entry per minute, oldest first, ending with the current minute. Workers report
    /// every 5 s. Needs the control tables.
    /// @param queue Default: the sum of all queues.
    /// @param period 1 min to 24 h, which is how long the counters are kept.
    /// @provisional
    [[nodiscard]] std::vector<Activity> activity(
        const std::optional<std::string>& queue = {},
        std::chrono::minutes period = std::chrono::minutes(60)) const;

    /// @name The history of runs
    /// These need the control tables. See docs/guides/operations/history.md.
    /// @{

    /// Returns one page of records, newest first. Indexes serve the filters by job, kind, outcome and
    /// time. For the others, it reads back in time until the page is full.
    /// @provisional
    [[nodiscard]] RunPage history(const RunQuery& query = {}) const;

    /// Sums up the number, failures, run times and wait times of the recorded runs.
    /// @provisional
    [[nodiscard]] RunStatsReport run_stats(const RunStatsQuery& query = {}) const;

    /// Returns the settings that are in effect, with every member set: first those of the table, then
    /// those of each queue that has its own.
    /// @provisional
    [[nodiscard]] std::vector<HistorySettings> history_settings() const;

    /// Changes the members that are set, for all processes within 2 s. Existing records keep their
    /// payloads and logs.
    /// @provisional
    void set_history(const HistorySettings& changes) const;

    /// Lets a queue follow the table's settings again or, without a queue, the table the defaults.
    /// @provisional
    void reset_history(const std::string& queue = {}) const;

    /// @}

    /// Lists the live processes that subscribe to this table. Needs the control tables.
    /// @provisional
    [[nodiscard]] std::vector<WorkerInfo> workers() const;

    /// Lists the last 50 processes whose heartbeats have ended within the past hour, although they have not
    /// stopped in order. Needs the control tables.
    /// @provisional
    [[nodiscard]] std::vector<WorkerInfo> lost_workers() const;

    /// Stops all processes from starting jobs of a queue or of a partition key, within 2 s. Running
    /// handlers finish, and prefetched jobs are released. Replaces an operator's earlier pause of the
    /// same queue and key, and its end. Needs the control tables.
    /// @param queue Default: the whole table, including queues that are created later.
    /// @return False if it was paused already, and nothing has changed.
    /// @throws Error `invalid_config` if a live worker would not obey the options.
    bool pause(
        const std::optional<std::string>& queue = {}, const PauseOptions& options = {}) const;

    /// Ends a pause within 2 s, also one that a handler has asked for. Needs the control tables.
    /// @param queue Default: in all queues of the table.
    /// @param partition_key Default: ends the pauses of whole queues, and leaves those of keys.
    /// @return False if the control tables show no such pause. Workers that keep to one whose row
    ///   is gone are released all the same.
    /// @throws Error `invalid_config` if `queue` is given while the pause covers all queues.
    bool resume(
        const std::optional<std::string>& queue = {},
        const std::optional<std::string>& partition_key = {}) const;

    /// Lists the pauses in effect, those of queues first. Empty without control tables.
    /// @provisional
    [[nodiscard]] std::vector<Pause> pauses() const;

    /// Limits a queue or a key across all processes, within 2 s and until delete_limit(). Replaces the limit
    /// with the same `queue`, `per_partition_key` and `partition_key`. Running jobs finish. Needs the control tables.
    /// It overrides what brokers declare with Broker::limit(), also after their restart.
    ///
    /// Brokers with `use_control_tables(false)` ignore [limits](docs/guides/limits.md).
    void set_limit(const Limit& limit) const;

    /// Removes a limit, within 2 s. If a live broker declares it, only ends the override of
    /// set_limit(), and the declared values return within 10 s. Needs the control tables.
    /// @param partition_key Removes that key's own limit instead: the one from set_limit() if there is one, and
    ///   otherwise the declared one, until a broker that declares it starts.
    /// @return False if there was none.
    /// @throws Error `invalid_config` if a live broker declares a queue's limit and it is not overridden.
    /// @provisional
    bool delete_limit(
        const std::string& queue, bool per_partition_key = false,
        const std::optional<std::string>& partition_key = {}) const;

    /// Lists the limits and their use, in the order of their queues, and then those of single keys. Empty without
    /// control tables.
    /// @provisional
    [[nodiscard]] std::vector<LimitStatus> limits() const;

    /// Ends a job without running it again. Its state becomes JobState::cancelled. If
    /// the table has no dead state, it is deleted or marked as done, as by rowq::drop().
    ///
    /// A running handler's stop token fires within 2 s, which needs the control tables. If that
    /// handler acks anyway, the job counts as done.
    ///
    /// @param wait How long to wait for a job in flight before returning `requested`.
    CancelResult cancel(
        const Id& id, std::chrono::milliseconds wait = std::chrono::seconds(3)) const;

    /// Deletes a job in any state. A job in flight is stopped first, as by cancel(). Its earlier runs
    /// stay in the history; see erase().
    CancelResult delete_job(
        const Id& id, std::chrono::milliseconds wait = std::chrono::seconds(3)) const;

    /// Deletes jobs together with their runs, logs, steps and signals, and the values of their results. It also
    /// finds jobs that have left the table, as long as the history has them. It skips running jobs, and does
    /// not follow copies into other jobs. Safe to interrupt and repeat. See docs/guides/operations/admin.md.
    /// @throws Error `invalid_config` if row-level security may hide jobs from the database user.
    /// @provisional
    EraseReport erase(const EraseQuery& query) const;

    /// Closes a job group for good, and cancels its unfinished members as by cancel(), 1,000 per
    /// transaction. Its success callbacks die, and its completion callbacks run. A complete group
    /// stays as it is. Safe to interrupt and repeat. Needs the control tables.
    /// @param wait How long to wait for the members in flight, in total.
    /// @throws Error `not_found` if there is no such group.
    /// @provisional
    CancelCounts cancel_job_group(
        const std::string& name, std::chrono::milliseconds wait = std::chrono::seconds(3)) const;

    /// Cancels a job as by cancel(), and then its unfinished children and theirs. A *child* is a job, or a member
    /// of a job group, that the handler has awaited or has pushed in a step with a kept result. A child for which an
    /// unrelated job is waiting is spared. The job itself may have ended. Safe to interrupt and repeat.
    /// @param wait How long to wait for the jobs in flight, for each generation.
    /// @throws Error `not_found` if nothing is known about the job.
    /// @provisional
    CancelCounts cancel_with_children(
        const Id& id, std::chrono::milliseconds wait = std::chrono::seconds(3)) const;

    /// Takes a member out of its job group, so that the group can succeed without it. Callbacks that have died
    /// because of it are revived. The job itself stays as it is.
    /// @throws Error `not_found` if the job is not a member of this group.
    /// @provisional
    void remove_from_job_group(const std::string& name, const Id& member) const;

    /// Redrives a dead or cancelled job, and makes it forget a step or a wait and all that follow it.
    /// Those run again. Signals that the later waits have consumed are queued again.
    /// @param step A StepInfo::name, or the name of a parallel call.
    /// @param dry_run Changes nothing.
    /// @param from The dead-letter queue that has the job, if any; see redrive_from().
    /// @returns The names of what is forgotten, oldest first.
    /// @throws Error `not_found` if there is no such job or step; `invalid_config` if the job cannot be redriven.
    /// @provisional
    std::vector<std::string> redrive_from_step(
        const Id& id, const std::string& step, bool dry_run = false,
        const std::optional<std::string>& from = {}) const;

    /// @name Actions on many jobs
    /// Each changes at most 1,000 jobs per transaction, skips jobs that are running or locked, and
    /// returns the number of jobs that it changed. cancel_all(), delete_all() and redrive() throw Error
    /// `invalid_config` for a filter without any condition, unless it sets JobFilter::all.
    /// @{

    /// Makes retrying jobs due now. They keep their attempt count. Scheduled jobs are included only
    /// if the filter names their ids or their state. A job that it names by id also ends its sleep early.
    /// No other wait ends.
    std::int64_t retry_now(const JobFilter& filter, const BulkOptions& options = {}) const;

    /// Cancels queued jobs; see cancel().
    std::int64_t cancel_all(const JobFilter& filter, const BulkOptions& options = {}) const;

    /// Moves queued jobs to the queue `to`. They keep their due times, attempts and history. A
    /// unique job is deferred until a worker of that queue finds its key free there.
    std::int64_t move(
        const JobFilter& filter, const std::string& to, const BulkOptions& options = {}) const;

    /// Deletes jobs.
    std::int64_t delete_all(const JobFilter& filter, const BulkOptions& options = {}) const;

    /// Makes dead jobs due now, at attempt 1. They keep their failure history. Cancelled jobs are
    /// revived only if the filter names their ids or their state. A job that was waiting waits again.
    /// @param to The queue to move them to. Default: each one stays in its queue.
    std::int64_t redrive(
        const JobFilter& filter, const BulkOptions& options = {},
        const std::optional<std::string>& to = {}) const;

    /// Brings jobs back from a dead letter, due now and at attempt 1. They keep their failure history
    /// and their steps. If the table records errors, a job that has none stays.
    /// @param from The workers' Subscription::dead_letter(): a queue, or a table if there is no queue column.
    /// @param filter Narrows the jobs. It may name neither a state nor a queue.
    /// @param to The queue to move them to. Default: the one in each job's last failure; a job without one stays.
    /// @provisional
    std::int64_t redrive_from(
        const std::string& from, const JobFilter& filter = {}, const BulkOptions& options = {},
        const std::optional<std::string>& to = {}) const;

    /// Deletes jobs that ended at least `age` ago: done ones, unless the filter names another state.
    std::int64_t purge(
        std::chrono::milliseconds age, const JobFilter& filter = {},
        const BulkOptions& options = {}) const;

    /// @}

    /// @name Schedules
    /// All but schedule_stats() need the control tables. See docs/guides/schedules.md.
    /// @{

    /// Adds a schedule, or replaces the definition of the one with its name. That keeps its pause,
    /// and its next run unless the timing has changed. Workers notice within 4 s.
    /// @provisional
    ScheduleChange add_schedule(const Schedule& schedule) const;

    /// Returns one page of schedules.
    /// @param after The last name of the previous page. Default: the first page.
    /// @param limit 1 to 10,000.
    /// @provisional
    [[nodiscard]] SchedulePage schedules(
        const std::string& after = {}, std::size_t limit = 1'000) const;

    /// Returns one schedule, or std::nullopt if there is none.
    /// @provisional
    [[nodiscard]] std::optional<ScheduleInfo> show_schedule(const std::string& name) const;

    /// Counts the schedules. All zero without the control tables.
    /// @provisional
    [[nodiscard]] ScheduleStats schedule_stats() const;

    /// Deletes a schedule, but not its jobs. Returns false if there was none. If a live broker
    /// declares it, only ends the override of add_schedule(), and the declaration returns within 10 s.
    /// @throws Error `invalid_config` if a live broker declares the schedule and it is not overridden.
    /// @provisional
    bool delete_schedule(const std::string& name) const;

    /// Stops a schedule from enqueueing jobs, at once. Returns false if it was paused already.
    /// @throws Error `not_found` if there is no such schedule, as do the next two methods.
    /// @provisional
    bool pause_schedule(const std::string& name) const;

    /// Ends a pause. The runs during it are left out. Returns false if it was not paused.
    /// @provisional
    bool resume_schedule(const std::string& name) const;

    /// Enqueues the schedule's job now, regardless of a pause and of its overlap policy. The next run
    /// stays as it is. Returns the job's id, if the database reports it.
    /// @provisional
    std::optional<Id> run_schedule(const std::string& name) const;

    /// @}

    /// Says why a job is not running, and what to do about it.
    /// @provisional
    [[nodiscard]] Explanation explain(const Id& id) const;

    /// Finds stalled queues, and checks the table, the server and the workers. Changes nothing.
    /// Reports a missing table or an unreachable database as a finding instead of throwing.
    /// @provisional
    [[nodiscard]] DoctorReport doctor(const DoctorOptions& options = {}) const;

    /// Returns the statements that workers run on this table, with the database's plans.
    /// @provisional
    [[nodiscard]] std::vector<StatementPlan> statements() const;

private:
    std::shared_ptr<const detail::admin::Source> source_;
};

/// Looks a finished job up in the history, and enqueues a new job like it. Thread safe.
///
/// @throws Error `not_found` if the history has no record of the job, `invalid_config` if the job has
///   not finished, and otherwise as the overload that takes a RunRecord.
/// @provisional
ROWQ_API PushResult push_again(Broker& broker, const AnyTable& table, const Id& job);

} // namespace rowq

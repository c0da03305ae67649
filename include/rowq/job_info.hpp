// What rowq::Admin reports about jobs, queues and worker processes.
#pragma once

#include <rowq/detail/api.hpp>
#include <rowq/table_options.hpp>
#include <rowq/value.hpp>

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq {

/// The state in which an operator sees a job.
enum class JobState : std::uint8_t {
    due,       ///< may be claimed now
    deferred,  ///< would be due, but waits for its unique key
    scheduled, ///< not due yet, and no attempt has failed
    /// Not due yet, after a failed attempt. Needs an `attempt`, `errors` or `last_error` column.
    retrying,
    waiting, ///< for other jobs, a job group, an event or the end of a sleep; see Admin::workflow()
    running, ///< leased, or reported as running by a worker's heartbeat
    done,    ///< finished, in a table that keeps finished jobs
    dead,    ///< failed for good; a redrive revives it
    /// Ended by an operator. Needs a dead state, and an `errors` or `last_error` column.
    cancelled,
    expired, ///< missed its deadline; needs the same columns as `cancelled`
    other,   ///< has a status that the table description does not name
};

/// The states that Admin::stats() counts.
/// @provisional
inline constexpr std::array counted_states{
    JobState::due,       JobState::deferred, JobState::scheduled, JobState::retrying,
    JobState::waiting,   JobState::running,  JobState::done,      JobState::dead,
    JobState::cancelled, JobState::expired};

/// True for due, deferred, scheduled, retrying and waiting jobs.
[[nodiscard]] constexpr bool is_queued(JobState state) noexcept {
    return state < JobState::running;
}

/// True for done, dead, cancelled and expired jobs.
[[nodiscard]] constexpr bool is_finished(JobState state) noexcept {
    return state > JobState::running && state != JobState::other;
}

/// Returns the enumerator's name, such as "retrying".
[[nodiscard]] ROWQ_API std::string_view to_string(JobState state) noexcept;
/// The reverse of to_string(). Empty for an unknown name.
[[nodiscard]] ROWQ_API std::optional<JobState> parse_job_state(std::string_view name) noexcept;

/// True for the errors that rowq records when a job is cancelled or expires. They contain no data of
/// the job, and no handler can record them.
/// @provisional
[[nodiscard]] ROWQ_API bool is_reserved_error(std::string_view error) noexcept;

/// An entry of a job's failure history. Fields that the stored entry lacks are empty.
struct RecordedFailure {
    std::optional<std::int64_t> attempt = {}; ///< counted from 1
    std::string time = {};                    ///< UTC, as "2026-11-30 15:04:05.123456Z"
    std::string worker = {};                  ///< "host:pid"
    std::string message = {};                 ///< untrusted text
    std::string queue = {};   ///< the queue that the job left for a dead-letter queue
    bool undecodable = false; ///< the job's data did not fit the type that its handler expects
};

/// What a running job last passed to Delivery::set_progress().
/// @provisional
struct JobProgress {
    double fraction = 0;      ///< from 0 to 1
    std::string message = {}; ///< untrusted text
};

/// One job. Fields are empty if the table has no column for them. All text is untrusted.
struct JobInfo {
    std::optional<Id> id = {};        ///< empty if the id column's value is undecodable
    std::string queue = {};           ///< the queue that the job is in now
    JobState state = JobState::other; ///< at the time of the query
    /// Counted from 1: the next attempt if the job is queued, otherwise the latest.
    std::optional<std::int64_t> attempt = {};
    std::optional<Timestamp> due_at = {};          ///< empty for waiting and finished jobs
    std::optional<std::string> payload = {};       ///< may be binary; see JobQuery::payload_bytes
    bool payload_truncated = false;                ///< `payload` is only the beginning
    std::optional<std::string> last_error = {};    ///< the message of the latest failure
    std::vector<RecordedFailure> errors = {};      ///< oldest first
    std::optional<std::string> worker = {};        ///< who runs the job, or ran it last
    std::string kind = {};                         ///< empty if the job has none
    std::optional<Timestamp> failed_at = {};       ///< when it died, was cancelled or expired
    std::optional<std::string> partition_key = {}; ///< see PushOptions::partition_key
};

/// Something that keeps a worker from running jobs as it should, and that no job's row shows.
/// @provisional
struct WorkerProblem {
    /// A name for scripts, such as "settlement_rejected". docs/reference/doctor.md lists them.
    std::string code = {};
    std::string message = {};              ///< includes the server's error; untrusted text
    std::optional<std::string> queue = {}; ///< empty if it may concern any queue of the worker
    std::optional<Id> job = {};            ///< empty if it may concern any job
    std::string worker = {};               ///< "host:pid"; empty if it concerns all workers
};

/// One job with its whole row.
/// @provisional
struct JobDetails {
    JobInfo job = {};                                        ///< what a list shows about the job
    std::vector<std::pair<std::string, Value>> columns = {}; ///< names and values, as stored
    std::optional<std::string> unique_key = {};              ///< see PushOptions::unique_key
    std::vector<WorkerProblem> problems = {};                ///< those that concern this job
    std::optional<JobProgress> progress = {}; ///< of a running job, from its worker's heartbeat
    /// The `due_at` column, if its value is no due time but marks a job that waits or has died waiting.
    std::string wait_mark_column = {};
};

/// A number of jobs. Admin bounds its work on large tables, so a count may be inexact.
/// @provisional
struct Count {
    /// How `value` relates to the true number.
    enum class Accuracy : std::uint8_t {
        exact,    ///< every job was counted
        at_least, ///< counting stopped at a limit
        estimate, ///< from a sample or the planner's statistics
    };
    std::int64_t value = 0;              ///< the number of jobs
    Accuracy accuracy = Accuracy::exact; ///< whether `value` is exact

    /// Compares all members.
    bool operator==(const Count&) const = default;
};

/// Returns "12", "10000+" or "~2500000".
/// @provisional
[[nodiscard]] ROWQ_API std::string to_string(const Count& count);

/// The jobs of one kind in one queue.
/// @provisional
struct KindStats {
    std::string kind = {};                    ///< its first 255 characters; untrusted text
    std::map<JobState, Count> jobs = {};      ///< for each state that QueueStats::count() knows
    std::optional<Timestamp> oldest_due = {}; ///< among the due jobs that were counted
};

/// The backlog of one queue.
/// @provisional
struct QueueStats {
    std::string queue = {}; ///< empty if the table has no queue column
    Count due = {};         ///< jobs that may be claimed now, or whose sleep or timeout has ended
    Count deferred = {};    ///< jobs that wait for their unique keys
    Count scheduled = {};   ///< jobs that are not due yet and have not failed
    Count retrying = {};    ///< jobs that are backing off after a failure
    Count waiting = {};     ///< jobs that wait for other jobs, a job group, an event or a sleep
    /// Empty if neither the rows nor heartbeats show running jobs. They then count as due.
    std::optional<Count> running = {};
    Count done = {};                          ///< finished jobs, if the table keeps them
    Count dead = {};                          ///< jobs that have failed for good
    Count cancelled = {};                     ///< jobs that an operator has cancelled
    Count expired = {};                       ///< jobs that missed their deadline
    std::optional<Timestamp> oldest_due = {}; ///< since when the oldest due job has been due
    bool paused = false;                      ///< the queue or its whole table is paused
    /// The concurrent handlers that live processes provide. Empty without control tables.
    std::optional<std::size_t> workers = {};
    /// The share of each kind in these counts, in name order. Omits jobs without a kind. Without
    /// StatsOptions::exact, lists at most 100 kinds, and may miss some if a count is inexact.
    std::vector<KindStats> kinds = {};

    /// Jobs that would be due, but whose partition key is paused or, in strict order, waits for a job that is not due
    /// yet. They are neither in `due` nor in `oldest_due`. Admin::list() shows them as due.
    Count held = {};
    std::optional<Timestamp> oldest_held = {}; ///< like `oldest_due`, for these jobs

    /// Returns the member for a state. Empty for `other`, and for `running` if that is unknown.
    [[nodiscard]] ROWQ_API std::optional<Count> count(JobState state) const noexcept;
};

/// The backlog of a table.
/// @provisional
struct TableStats {
    Timestamp now = {};                  ///< the database's time
    std::vector<QueueStats> queues = {}; ///< in name order
    bool more_queues = false;            ///< the table may have queues that are not listed
    bool paused = false;                 ///< the whole table is paused
    /// Jobs are waiting, and no worker has yet seen an event, a signal or a result that may wake them.
    bool has_pending_wakeups = false;
};

/// The jobs of an ErrorGroup whose messages differ only in ids, addresses and paths. Text is untrusted.
/// @provisional
struct ErrorVariant {
    std::string fingerprint = {}; ///< selects these jobs as JobFilter::fingerprint
    std::string summary = {};     ///< the error_summary() of one of them
    std::int64_t jobs = 0;        ///< as exact as the counts of the group
};

/// Dead and retrying jobs of one kind whose last errors have the same cause. Text is untrusted.
/// @provisional
struct ErrorGroup {
    std::string fingerprint = {}; ///< see error_fingerprint(); pass it as JobFilter::fingerprint
    std::string kind = {};        ///< its first 255 characters; empty if the jobs have none
    std::string summary = {};     ///< the error_summary() of `example`; empty if it has no error
    Count dead = {};              ///< the dead jobs
    Count retrying = {};          ///< the jobs that are backing off
    /// The earliest of the jobs' last failures. Empty if neither `errors` nor `failed_at` tells.
    std::optional<Timestamp> first_seen = {};
    std::optional<Timestamp> last_seen = {}; ///< the latest of them
    std::vector<std::string> queues = {};    ///< up to 10 of the queues that these jobs are in
    std::optional<Id> example = {};          ///< the job that failed last
    /// The 20 most frequent, if the filter has a fingerprint. They show whether the group mixes several causes.
    std::vector<ErrorVariant> variants = {};
};

/// What the workers of a queue did in one minute.
/// @provisional
struct Activity {
    Timestamp minute = {};      ///< the start of the minute, by the database's clock
    std::int64_t started = 0;   ///< handler runs that began
    std::int64_t succeeded = 0; ///< acks
    std::int64_t retried = 0;   ///< failed attempts that will be repeated
    std::int64_t dead = 0;      ///< jobs that died
    std::int64_t dropped = 0;   ///< jobs whose outcome was drop()
    /// The mean time from due to start, over the started jobs. Empty if the table has no due times.
    std::optional<std::chrono::milliseconds> mean_wait = {};
    /// The longest such time. Empty if `mean_wait` is.
    std::optional<std::chrono::milliseconds> max_wait = {};
};

/// A job whose handler is running, according to a heartbeat.
/// @provisional
struct RunningJob {
    Id id = {};                ///< the job's id
    std::string queue = {};    ///< empty if the table has no queue column
    Timestamp started_at = {}; ///< by the database's clock
    bool stuck = false;        ///< ignores its stop token; see Subscription::timeout()
    std::optional<JobProgress> progress = {}; ///< if reported; with about 200 bytes of its message
};

/// How the attempts of a subscription have ended since its process started.
/// @provisional
struct RecentOutcomes {
    std::optional<Timestamp> succeeded_at = {}; ///< the latest ack, drop or snooze
    std::chrono::milliseconds longest_run = {}; ///< among the attempts that succeeded
    std::size_t failures = 0;                   ///< failed attempts since `succeeded_at`
    std::optional<Id> failed_job = {};          ///< the job of the latest of those
    Timestamp failed_at = {};                   ///< valid if `failed_job` is set
};

/// A subscription of a live process.
/// @provisional
struct WorkerSubscription {
    std::string queue = {};  ///< empty if the table has no queue column, or with `all_queues`
    bool all_queues = false; ///< reads every FIFO group except `dead_letter`
    std::size_t workers = 0; ///< how many handlers may run at once
    std::size_t busy = 0;    ///< how many of them cannot take a job now
    bool paused = false;     ///< has seen a pause and claims nothing
    Ordering order = Ordering::none;      ///< the order that is in effect
    std::string dead_letter = {};         ///< see Subscription::dead_letter()
    std::string filter = {};              ///< the SQL conditions that its jobs must meet, if any
    std::string error = {};               ///< why its last claim failed; empty if it succeeded
    std::vector<RunningJob> running = {}; ///< at most 1,000, oldest first
    std::vector<Id> undecodable = {};     ///< at most 100 jobs that it could not decode and skips
    bool fair = false;                    ///< see Subscription::fair()
    std::string worker_pool = {};         ///< see SubscriptionHealth::worker_pool
    std::vector<std::string> kinds = {};  ///< the kinds that it claims, with aliases; empty: all
    std::string where = {};               ///< the `where` of its table's description
    RecentOutcomes outcomes = {};         ///< with times by the database's clock
    std::chrono::milliseconds batch_wait = {}; ///< see Subscription::batch_wait()
    bool has_keys =
        false; ///< its table's description has a partition key, so it can obey a key's pause

    /// Whether this subscription takes the jobs of a queue.
    [[nodiscard]] bool serves(std::string_view name) const noexcept {
        return all_queues ? dead_letter.empty() || name != dead_letter : name == queue;
    }
};

/// A broker that has sent a heartbeat within the last 15 s.
/// @provisional
struct WorkerInfo {
    std::string id = {};         ///< unique to this broker and table
    std::string name = {};       ///< "host:pid"
    std::string version = {};    ///< of rowq
    Timestamp started_at = {};   ///< when the broker started
    Timestamp heartbeat_at = {}; ///< when it sent its latest heartbeat
    bool stopping = false;       ///< shutting down: finishes its jobs and claims no more
    std::vector<WorkerSubscription> subscriptions = {}; ///< those to this table
    /// Why the heartbeat cannot be read, or empty if it can. `subscriptions` is then empty.
    std::string error = {};
    std::vector<WorkerProblem> problems = {}; ///< at most 100
    /// Its next heartbeat is overdue: the process has died or is suspended, or cannot write.
    bool unresponsive = false;
    /// What it declares: a hash of each definition, by "schedule:NAME", "death-hook:QUEUE:KIND",
    /// "limit:QUEUE" or, for a limit per partition key, "key-limit:QUEUE".
    std::map<std::string, std::string> declarations = {};
    Timestamp declared_at = {}; ///< when it made its declarations, by the database's clock
    int schema_version = 1;     ///< the latest version of the control tables that it knows
};

/// A pause that is in effect.
/// @provisional
struct Pause {
    std::optional<std::string> queue = {};         ///< empty: the whole table
    Timestamp since = {};                          ///< when the pause began
    std::optional<std::string> partition_key = {}; ///< empty: all jobs, whatever their key
    std::optional<Timestamp> until = {};           ///< empty: until Admin::resume()
    bool by_handler = false;                       ///< a handler has asked for it; see snooze()
};

/// Why the due jobs of a partition key do not start.
/// @provisional
enum class KeyHold : std::uint8_t {
    paused,              ///< an operator has paused the key
    paused_by_handler,   ///< see snooze()
    head_dead,           ///< in strict order, its first job is dead, cancelled or expired
    head_delayed,        ///< in strict order, its first job is not due yet
    concurrency_limited, ///< it has no free slot
    rate_limited,        ///< it has no token
};

/// Returns the enumerator's name, such as "head_dead".
/// @provisional
[[nodiscard]] ROWQ_API std::string_view to_string(KeyHold hold) noexcept;

/// The jobs of one partition key in one queue.
/// @provisional
struct KeyStats {
    std::string queue = {};         ///< empty for a key without jobs that is paused in all queues
    std::string partition_key = {}; ///< untrusted text
    Count jobs = {}; ///< those that are unfinished or, in strict order, block the others
    std::optional<KeyHold> hold = {};    ///< empty if nothing holds the key up
    std::optional<Timestamp> since = {}; ///< of a pause
    std::optional<Timestamp> until = {}; ///< when the hold ends by itself, if that is known
    bool paused_in_all_queues = false;   ///< its pause names no queue
};

/// The partition keys that an operator should know about.
/// @provisional
struct KeyReport {
    Timestamp now = {};                 ///< the database's time
    std::vector<KeyStats> largest = {}; ///< the keys with the most jobs, most first
    std::vector<KeyStats> held = {};    ///< likewise, among the keys that are held up
    bool more_held = false;             ///< further keys may be held up
};

} // namespace rowq

// The rows and statements of rowq_promises and rowq_waits, and those on their jobs.
#pragma once

#include "storage/sql/control/control_tables.hpp"
#include "storage/sql/states/job_view.hpp"

#include <rowq/workflow.hpp>

#include <span>

namespace rowq::detail::sql {

// A promise belongs to a job, a job's steps, an event, a signal or a job group. Its *owner* names
// that: one of these prefixes, followed by an id or a name. The column is named scope.
namespace owner {
inline constexpr std::string_view job = "job:", steps = "steps:", event = "event:",
                                  job_group = "group:", signal = "signal:",
                                  sleep = "sleep:"; // a sleep has no promise

[[nodiscard]] inline std::string of(std::string_view prefix, std::string_view subject) {
    return std::string(prefix).append(subject);
}
[[nodiscard]] inline std::string subject(std::string_view owner) {
    return std::string(owner.substr(owner.find(':') + 1));
}

// The subject of a job's signals has two lines: their name and the job's id.
[[nodiscard]] inline std::string of_signals(std::string_view name, std::string_view job_id) {
    return of(signal, name).append("\n").append(job_id);
}
// The job that owns a result, steps or signals.
[[nodiscard]] inline std::string job_of(std::string_view owner) {
    return owner.starts_with(signal) ? std::string(owner.substr(owner.find('\n') + 1))
                                     : subject(owner);
}
// The name or id by which a user knows it.
[[nodiscard]] inline std::string display_name(std::string_view owner) {
    return subject(owner.starts_with(signal) ? owner.substr(0, owner.find('\n')) : owner);
}
} // namespace owner

// A row of rowq_promises: a job's result, an event, a signal, a job group or a step. For the
// last, workflow::Record gives the meaning of the members.
struct Promise {
    std::string owner = {};
    std::string name = {}; // empty except for steps; see workflow::StepName
    // A group is `pending` while it is open, `done` once closed, and `deleted` while it expires.
    ResultState state = ResultState::pending;
    std::optional<std::string> value = {}; // for a job that has failed, the error
    Timestamp changed_at = {};
    std::chrono::milliseconds keep = {};
    Timestamp check_at = {};    // when retention looks at it next
    std::int64_t ordinal = 0;   // orders the members of a group, and the steps of a job
    std::string job_group = {}; // the rest describes a job, whose row may be gone
    std::string queue = {};
    std::string kind = {};
    // For a dead job, the queue or table to which it was moved. For a done one, why its value was not
    // kept. The column is named dead_letter.
    std::string note = {};
};

// A row of rowq_waits. It outlasts the wait, to keep the promise from expiring.
struct Wait {
    enum class Relation : std::uint8_t {
        awaits,     // by the handler; also links a job to the children that its steps have pushed
        after,      // PushOptions::after or after_job_group
        after_any,  // likewise, with run_anyway
        awaits_any, // by the handler, which needs only one of the job's active waits to end
    };
    std::string job = {};
    std::string owner = {};
    Relation relation = Relation::awaits;
    // Not 0 while the wait is active. It differs each time that the job begins to wait; see
    // Store::next_serial(). The column is named ticket.
    std::int64_t version = 0;
    std::int64_t ordinal = 0;
    std::optional<Timestamp> until = {}; // the timeout
    Timestamp due_at = {};               // the job is not due before this, even if its wait ends
    Timestamp check_at = {};             // the timeout, or when retention looks at it next

    [[nodiscard]] bool is_for_parent() const noexcept {
        return relation == Relation::after || relation == Relation::after_any;
    }
};

// The statements carry their values. Lists have one placeholder per element, so that they also work
// through an application's own client. Rows are changed one per statement, by primary key: MySQL
// would scan a small table for a list, and wait for every lock in it.
class WorkflowSql {
public:
    using Names = std::span<const std::string>;
    // The same insert for 1, 2, 4, .. rows. The parameters are the values() of each row.
    using Inserts = std::shared_ptr<const std::vector<db::Query>>;
    enum class Lock : std::uint8_t {
        none,
        against_deletion, // none on MySQL, whose weakest lock would also hold up the job's ack
        shared,
        exclusive_or_skip,
    };

    WorkflowSql(ControlSql control, TableSpec table, Catalog catalog);
    WorkflowSql(const WorkflowSql&) = delete;
    WorkflowSql& operator=(const WorkflowSql&) = delete;

    [[nodiscard]] const ControlSql& control() const noexcept { return control_; }
    [[nodiscard]] const TableSql& table() const noexcept { return t_; }

    [[nodiscard]] static db::Parameters values(const Promise& promise);
    [[nodiscard]] static db::Parameters values(const Wait& wait);
    [[nodiscard]] static std::vector<Promise> read_promises(const db::Result& rows);
    [[nodiscard]] static std::vector<Wait> read_waits(const db::Result& rows);

    // The condition that a row of either control table belongs to the job table. Selects no index.
    [[nodiscard]] const std::string& in_table() const noexcept { return in_table_; }
    // The same, for the indexes on check_us and ticket, which begin with it.
    [[nodiscard]] const std::string& table_key() const noexcept { return table_key_; }
    // "SELECT .. WHERE ..", for read_promises() and read_waits(). Errors are selected in any case.
    [[nodiscard]] Sql promises_where(
        const Sql& condition, bool with_values = false, std::string_view index = {}) const;
    [[nodiscard]] Sql waits_where(const Sql& condition) const;

    [[nodiscard]] Statement select_promises(Names owners, bool with_values, Lock lock = {}) const;
    [[nodiscard]] Statement select_promise(const Promise& key) const;
    [[nodiscard]] Statement select_first_promise(const std::string& owner) const; // by ordinal
    [[nodiscard]] Statement select_promises_ending_in(
        const std::string& owner, const std::string& end_of_name) const;
    [[nodiscard]] Statement last_ordinal(const std::string& owner) const;
    [[nodiscard]] Statement select_members(const std::string& group, bool with_values) const;
    // Selects the members of a group that have one of these states: the `limit` newest for each.
    [[nodiscard]] Statement sample_members(
        const std::string& group, std::span<const ResultState> states, std::size_t limit) const;
    // Selects for each state of a group's members: the state, their number and their latest change.
    [[nodiscard]] Statement count_members(const std::string& group) const;
    // Selects each of these groups' owners, with a pending member or else a failed one. The member is
    // the digit of its state followed by its owner, or NULL if all members are done.
    [[nodiscard]] Statement blocking_members(Names group_owners) const;
    [[nodiscard]] Statement promises_to_check(Timestamp now, std::size_t limit) const;
    // Writes the state, value and times, if the row still has the state `expected`.
    [[nodiscard]] Statement change_state(const Promise& promise, ResultState expected) const;
    [[nodiscard]] Statement remove_step(const Promise& step) const; // but no later one of its name
    [[nodiscard]] Statement leave_job_group(const Promise& member, Timestamp now) const;

    [[nodiscard]] Statement waits_of(Names jobs, bool only_active) const;
    [[nodiscard]] Statement parent_waits_of(const std::string& job) const;
    [[nodiscard]] Statement active_waits_for(Names owners) const;
    [[nodiscard]] Statement waiting_for(Names owners) const;   // selects the waiting jobs' ids
    [[nodiscard]] Statement needed_owners(Names owners) const; // those that have a wait
    // Selects the version and job of active waits, in descending order from `version`.
    [[nodiscard]] Statement active_waits_from(std::int64_t version, std::size_t limit) const;
    // Newest first, so that a timeout does not queue behind the backlog of retention.
    [[nodiscard]] Statement waits_to_check(Timestamp now, std::size_t limit) const;
    // With a `version`, leaves the waits alone if the job has begun to wait again.
    [[nodiscard]] Statement end_waits(
        const std::string& job, Timestamp check_at, std::optional<std::int64_t> version = {}) const;

    // These two change only the rows whose check_at is not after `now`.
    [[nodiscard]] Statement postpone_promises(
        Names owners, Timestamp now, Timestamp check_at) const;
    [[nodiscard]] Statement postpone_ended_waits(
        Names jobs, Timestamp now, Timestamp check_at) const;
    // These do nothing if the row has changed since it was read.
    [[nodiscard]] Statement postpone(const Wait& wait, Timestamp check_at) const;
    [[nodiscard]] Statement remove(const Promise& promise) const;
    [[nodiscard]] Statement remove(const Wait& wait) const;

    // See select_stored_jobs(). Ignores the table's `where`.
    [[nodiscard]] Statement select_jobs(
        std::span<const Id> ids, Lock lock = {}, std::string_view from = {}) const;
    // Selects the id and marked_headers() of these jobs.
    [[nodiscard]] Statement select_markers(std::span<const Id> ids) const;
    // A running job *may go on* unless a cancel request names it, or its lease has passed to a later attempt.
    [[nodiscard]] Statement select_if_job_may_go_on(
        const Id& job, int attempt, bool reads_requests) const;
    // Like add_promises, with that condition.
    [[nodiscard]] Statement add_step_if_job_may_go_on(
        const Promise& step, const Id& job, int attempt, bool reads_requests) const;
    // Selects when the oldest job was pushed that is unfinished, or has failed and has steps:
    // a value of created_at or, without that
    // column, the time of the oldest step in microseconds.
    [[nodiscard]] Statement select_oldest_job() const;
    // Applies change_to() to the job Parameter::id.
    [[nodiscard]] Statement change_job(lifecycle::State state) const;

    Inserts add_promises;     // keeps an existing row, which is then not counted as changed
    Inserts replace_promises; // for a push: a row with this key is that of an earlier job
    Inserts resolve_promises; // for a transition, unless it is one in the job's dead-letter queue
    Inserts add_waits, replace_waits;
    Inserts add_wakeup; // of one row; see wakeup_values()

private:
    [[nodiscard]] Inserts inserts(
        const std::string& table, Names columns, std::size_t key_size, Names updated,
        std::string_view condition = {}) const;
    [[nodiscard]] Sql where_job_may_go_on(const Id& job, int attempt, bool reads_requests) const;
    [[nodiscard]] Sql id_value(const Id& job) const;
    [[nodiscard]] Sql where_key(const Promise& promise) const;
    [[nodiscard]] Sql where_key(const Wait& wait) const;

    const ControlSql control_;
    const TableSpec table_;
    const Catalog catalog_;
    const TableSql t_{control_.dialect(), table_, catalog_};
    const std::string promises_ = control_.qualified(promises_table);
    const std::string waits_ = control_.qualified(waits_table);
    const std::string table_key_ = "table_name = " + control_.job_table_key();
    const std::string in_table_ = "(" + table_key_ + ") IS TRUE";
    // Ends a primary key. Without statistics, PostgreSQL might take table_key_ to another index.
    const std::string key_end_ =
        control_.pick(in_table_.c_str(), table_key_.c_str(), table_key_.c_str());
};

} // namespace rowq::detail::sql

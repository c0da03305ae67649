// The rows of rowq_promises and rowq_waits, and what their statements share.
#pragma once

#include "core/storage/sql/states/job_view.hpp"
#include "features/control/sql/control_tables.hpp"

#include <rowq/workflow.hpp>

#include <span>

namespace rowq::detail::sql {

// A promise belongs to a job, a job's steps, an event, a signal or a job group. Its *owner* names
// that: one of these prefixes, followed by an id or a name. The column is named owner.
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

// The columns of rowq_promises that only a step or a wait has; see workflow::Record.
struct StoredCall {
    std::string type = {};
    std::string name = {};
    std::string key = {};
    std::int64_t use = 0;
    std::int64_t failed_attempts = 0;
    std::optional<Timestamp> until = {};

    [[nodiscard]] static StoredCall read(std::span<const Value> columns); // in the order above
    bool operator==(const StoredCall&) const = default;
};

// A row of rowq_promises: a job's result, an event, a signal, a job group or a step. For the
// last, workflow::Record gives the meaning of the members.
struct Promise {
    std::string owner = {};
    std::string name = {}; // empty except for steps; see workflow::RecordKey
    // A group is `pending` while it is open, `done` once closed, and `deleted` while it expires.
    ResultState state = ResultState::pending;
    std::optional<std::string> value = {}; // for a job that has failed, the error
    Timestamp changed_at = {};
    std::chrono::milliseconds keep = {};
    Timestamp check_at = {};    // when retention looks at it next
    std::int64_t ordinal = 0;   // orders the members of a group, and the steps of a job
    std::string job_group = {}; // this and the next five describe a job, whose row may be gone
    std::string queue = {};
    std::string kind = {};
    std::string dead_letter = {}; // the queue or table to which a dead job was moved
    std::string value_error = {}; // why the value of a done job was not kept
    // Of the job whose result this is. The job's ending stores it, and until then Reader takes it from the row.
    std::string incarnation = {};
    // The event's sender has chosen how long it stays. Any other event also stays for the jobs that
    // were pushed before its time was up.
    bool has_fixed_end = false;
    StoredCall call = {};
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
    // Store::next_serial().
    std::int64_t version = 0;
    std::int64_t ordinal = 0;
    std::optional<Timestamp> until = {}; // the timeout
    Timestamp due_at = {};               // the job is not due before this, even if its wait ends
    Timestamp check_at = {};             // the timeout, or when retention looks at it next
    // A wait means the job that had the id when it began. Each is empty if it is unknown.
    std::string job_incarnation = {}, awaited_incarnation = {};

    [[nodiscard]] bool is_for_parent() const noexcept {
        return relation == Relation::after || relation == Relation::after_any;
    }
};

using NameList = std::span<const std::string>;

enum class PromiseLock : std::uint8_t {
    none,
    against_deletion, // none on MySQL, whose weakest lock would also hold up the job's ack
    shared,
    exclusive_or_skip,
};

// What the statements on one job table's workflows are built from. They are in this folder's other files, by topic.
//
// The statements carry their values. Lists have one placeholder per element, so that they also work
// through an application's own client. Rows are changed one per statement, by primary key: MySQL
// would scan a small table for a list, and wait for every lock in it.
class WorkflowSql {
public:
    // The same insert for 1, 2, 4, .. rows. The parameters are the values() of each row.
    using Inserts = std::shared_ptr<const std::vector<db::Query>>;

    WorkflowSql(ControlSql control, TableSpec table, Catalog catalog);
    WorkflowSql(const WorkflowSql&) = delete;
    WorkflowSql& operator=(const WorkflowSql&) = delete;

    [[nodiscard]] const ControlSql& control() const noexcept { return control_; }
    [[nodiscard]] const TableSql& table() const noexcept { return t_; }
    // The qualified names of the two control tables.
    [[nodiscard]] const std::string& promises() const noexcept { return promises_; }
    [[nodiscard]] const std::string& waits() const noexcept { return waits_; }

    [[nodiscard]] static db::Parameters values(const Promise& promise);
    [[nodiscard]] static db::Parameters values(const Wait& wait);
    [[nodiscard]] static std::vector<Promise> read_promises(const db::Result& rows);
    [[nodiscard]] static std::vector<Wait> read_waits(const db::Result& rows);

    // The condition that a row of either control table belongs to the job table. Selects no index.
    [[nodiscard]] const std::string& in_table() const noexcept { return in_table_; }
    // The same, for the indexes on check_us and version, which begin with it.
    [[nodiscard]] const std::string& table_key() const noexcept { return table_key_; }
    // The same, to end a primary key. Without statistics, PostgreSQL might take table_key() to another index.
    [[nodiscard]] const std::string& key_end() const noexcept { return key_end_; }
    // "SELECT .. WHERE ..", for read_promises() and read_waits(). Errors are selected in any case.
    [[nodiscard]] Sql promises_where(
        const Sql& condition, bool with_values = false, std::string_view index = {}) const;
    [[nodiscard]] Sql waits_where(const Sql& condition) const;
    [[nodiscard]] Sql where_key(const Promise& promise) const;
    [[nodiscard]] Sql where_key(const Wait& wait) const;

    Inserts add_promises;     // keeps an existing row, which is then not counted as changed
    Inserts new_promises;     // for a push: fails if an earlier job with this id has left a row
    Inserts resolve_promises; // for a transition, unless it is one in the job's dead-letter queue
    Inserts add_waits; // keeps an existing row, but takes it over from an earlier job with this id
    Inserts replace_waits;
    Inserts add_wakeup; // of one row; see wakeup_values()

private:
    [[nodiscard]] Inserts inserts(
        const std::string& table, NameList columns, std::size_t key_size, NameList updated,
        std::string_view condition = {}) const;

    const ControlSql control_;
    const TableSpec table_;
    const Catalog catalog_;
    const TableSql t_{control_.dialect(), table_, catalog_};
    const std::string promises_ = control_.qualified(promises_table);
    const std::string waits_ = control_.qualified(waits_table);
    const std::string table_key_ = "table_name = " + control_.job_table_key();
    const std::string in_table_ = "(" + table_key_ + ") IS TRUE";
    const std::string key_end_ =
        control_.pick(in_table_.c_str(), table_key_.c_str(), table_key_.c_str());
};

} // namespace rowq::detail::sql

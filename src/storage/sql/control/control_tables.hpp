// The DDL and statements of rowq's control tables. Values are literals, so that the statements can
// be printed for other migration tools.
#pragma once

#include "storage/sql/dialect.hpp"

#include <rowq/control.hpp>

namespace rowq::detail::sql {

inline constexpr std::string_view migrations_table = "rowq_migrations";
inline constexpr std::string_view registrations_table = "rowq_tables";
inline constexpr std::string_view pauses_table = "rowq_pauses";
inline constexpr std::string_view requests_table = "rowq_requests";
// The actions of its cancel requests, indexed by CancelEffect. Its other rows are about pauses,
// limits, schedules, the settings of the history and the maintenance lease.
inline constexpr std::array<std::string_view, 4> cancel_actions{
    "mark_dead", "mark_done", "discard", "remove"};
inline constexpr std::string_view workers_table = "rowq_workers";
inline constexpr std::string_view counters_table = "rowq_counters";
inline constexpr std::string_view history_table = "rowq_history";
inline constexpr std::string_view limit_usage_table = "rowq_limit_usage";
inline constexpr std::string_view limits_table = "rowq_limits";
inline constexpr std::string_view promises_table = "rowq_promises";
inline constexpr std::string_view waits_table = "rowq_waits";
inline constexpr std::string_view wakeups_table = "rowq_wakeups";
inline constexpr std::string_view dead_letters_table = "rowq_dead_letters";
inline constexpr std::string_view death_hooks_table = "rowq_death_hooks";

// The maximum length of a queue's name in the control tables.
inline constexpr std::size_t max_shared_queue_bytes = 255;

// Follows the claim strategy in a registration, which versions with another data format then refuse
// as unsupported; see control/data_format.hpp. The row of an unregistered table has only this mark.
inline constexpr std::string_view format_mark = "+format-2";
// What rowq 0.10 wrote in that place if the table had unique keys.
inline constexpr std::string_view previous_format_mark = "+unique-keys";

// In place of an order: `rowq init` has added the column partition_key, so that column never had one.
// Workers may have used another column as their key, for which the owner still has to choose.
inline constexpr std::string_view new_key_column_mark = "new-key-column";

// One version of the control tables. The last statement records the version.
struct Migration {
    int version = 0;
    std::string_view table; // the table that the step creates or changes
    std::vector<std::string> statements;
};

// Generates the statements for one job table and the control tables of its schema.
class ControlSql {
public:
    // Throws `invalid_config` if `job_table` is not a valid name.
    ControlSql(db::Kind kind, std::string_view job_table);

    // Selects one row: the job table's schema (the default one if the table does not exist), and
    // whether the user may read `control_table` there, which is NULL if that does not exist.
    [[nodiscard]] std::string locate(std::string_view control_table) const;
    // Sets the schema that locate() found. Until then, names are qualified like the job table's.
    void set_schema(std::string schema) { schema_ = std::move(schema); }

    [[nodiscard]] std::vector<Migration> migrations() const; // in ascending order
    // For scripts, which cannot use locate(): a statement that fails if unqualified DDL would create
    // tables in another schema than the job table's. Empty if that cannot happen.
    [[nodiscard]] std::optional<std::string> require_job_table_schema() const;
    // Selects an error message if a publication would include a missing control table, or with
    // `with_job_table` the missing job table. Empty on databases that have no publications.
    [[nodiscard]] std::string select_replication_problem(bool with_job_table) const;
    [[nodiscard]] std::string select_versions() const;
    // Selects the name of each visible table that starts with "rowq", and whether it has its
    // primary key. Only PostgreSQL's restores add that later.
    [[nodiscard]] std::string select_control_tables() const;
    [[nodiscard]] std::string select_nothing_from(std::string_view control_table) const;

    // Selects claim, lock_key and fifo_order.
    [[nodiscard]] std::string select_registration() const;
    // Keeps an existing registration unless `replace` is set.
    [[nodiscard]] std::vector<std::string> write_registration(
        const Registration& settings, bool replace) const;
    // The default lock key of a new registration: "rowq:SCHEMA.TABLE:{id}". MySQL's lock names
    // contain the schema anyway.
    [[nodiscard]] std::string own_lock_key() const;
    // Registers the advisory strategy with that key, unless the job table exists.
    [[nodiscard]] std::string insert_own_lock_key_if_new() const;
    // Records that the jobs of a partition key may overlap, unless a FIFO order is registered.
    [[nodiscard]] std::string register_no_order() const;
    [[nodiscard]] std::string register_new_key_column() const;
    // Gives format_mark to the job table's registration, if an earlier version has written it.
    [[nodiscard]] std::string mark_registration() const;
    // The same for all registrations of the schema. Also marks the job table if it is unregistered, and
    // the unregistered tables that had workers in the last day.
    [[nodiscard]] std::vector<std::string> mark_all_tables() const;
    // Selects a row if mark_all_tables() would change anything.
    [[nodiscard]] std::string select_unmarked_tables() const;
    [[nodiscard]] std::string delete_registration() const;
    [[nodiscard]] std::string delete_registration_if_dropped() const;
    // A new table of the same name numbers its jobs from the start, and must not inherit their results.
    [[nodiscard]] std::vector<std::string> delete_workflows_if_dropped() const;
    [[nodiscard]] std::string grant_reading() const;      // without "TO user"
    [[nodiscard]] std::string grant_shared_state() const; // for workers and operators
    [[nodiscard]] std::string grant_limits() const;

    // The parts from which SharedStateSql builds its statements.
    [[nodiscard]] const Dialect& dialect() const noexcept { return dialect_; }
    [[nodiscard]] std::string pick(
        const char* postgres, const char* mysql, const char* sqlite) const;
    [[nodiscard]] std::string qualified(std::string_view table) const;
    [[nodiscard]] std::string job_table_key() const;
    [[nodiscard]] bool is_mysql() const noexcept;
    [[nodiscard]] std::string epoch_milliseconds() const; // the database's time
    [[nodiscard]] std::string on_duplicate(const std::string& key, const std::string& update) const;
    // Selects a row if the table exists in the job table's schema.
    [[nodiscard]] std::string select_if_exists(std::string_view table) const;

private:
    [[nodiscard]] std::string postgres_schema_name() const; // an expression; see locate()
    [[nodiscard]] std::string mark_registrations() const;
    [[nodiscard]] std::string select_unlisted_tables() const;
    [[nodiscard]] std::string text_or_null(std::string_view text) const;
    [[nodiscard]] std::string create(
        std::string_view table, const std::vector<std::string>& columns) const;
    [[nodiscard]] std::vector<std::string> create_unique_keys(const std::string& table_name) const;
    [[nodiscard]] std::vector<std::string> create_history() const;
    [[nodiscard]] std::vector<std::string> create_indexed(
        std::string_view table, std::vector<std::string> columns,
        const std::vector<IndexParts>& indexes) const;

    db::Kind kind_;
    const Dialect& dialect_;
    std::string schema_;
    std::string relation_;
};

} // namespace rowq::detail::sql

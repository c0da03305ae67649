// A table's names, column expressions and result columns in one dialect.
#pragma once

#include "core/storage/sql/text.hpp"

#include <initializer_list>

namespace rowq::detail::sql {

inline constexpr const char* skip_locked = " FOR UPDATE SKIP LOCKED";

// The input of every function that generates SQL for a table, by convention named `t`.
struct TableSql {
    static const Catalog& no_catalog();

    const Dialect& dialect;
    const TableSpec& table;
    const Catalog& catalog = no_catalog();
    std::string_view dead_letter = {}; // see Dialect::plan()
    std::string valid_id = {}; // a condition that excludes rows with undecodable ids, or empty
    std::string name = dialect.quote_table(table.name());
    std::string id = dialect.quote(table.column(Role::id));
    Sql unique_id = {}; // a condition that raises an error if Parameter::id is ambiguous, or empty

    [[nodiscard]] bool has(Role role) const noexcept { return table.has(role); }
    [[nodiscard]] bool uses(ClaimStrategy strategy) const { return table.strategy() == strategy; }
    [[nodiscard]] std::string column(Role role) const { return dialect.quote(table.column(role)); }
    // The catalog's entry for the column with this role. Null if there is none.
    [[nodiscard]] const CatalogColumn* find(Role role) const {
        return has(role) ? catalog.find(table.column(role)) : nullptr;
    }
    // A placeholder for a time that is compared with, or assigned to, the column with this role.
    [[nodiscard]] Sql time(Role role, Parameter parameter) const {
        return {parameter, table.time(role)};
    }
    [[nodiscard]] Sql lease_time(Parameter parameter) const {
        return time(Role::locked_until, parameter);
    }
    // "column = value", as an assignment or a condition. Empty if the table lacks the role or status.
    [[nodiscard]] Sql equals(Role role, const Sql& value) const {
        return has(role) ? column(role) + " = " + value : Sql();
    }
    // Only a condition if the status has several values.
    [[nodiscard]] std::string status_is(Status status) const;
    // Truncates `text` to the length of the column with this role, if it has one.
    [[nodiscard]] Sql truncated(Role role, const Sql& text) const;
    // An expression for the queue of a row, given the name of the queue column.
    [[nodiscard]] std::string queue_name(std::string_view queue_column) const;
    // Whether the column with this role may be NULL. False if the table has no such column.
    [[nodiscard]] bool nullable(Role role) const;
    // The type marker to put after the placeholder of a list that is compared with this column.
    [[nodiscard]] std::string_view list_suffix(Role role) const;
    [[nodiscard]] std::string as_text(const std::string& expression) const;
    // A column as users see it: a binary id becomes UUID text.
    [[nodiscard]] std::string readable(std::string_view column_name) const;
    // The elements of a list of ids as bytes, for "IN (..)". Only for tables with binary ids.
    [[nodiscard]] Sql binary_ids(Parameter list) const;

    [[nodiscard]] IndexChoice claim_index() const {
        return choose_claim_index(dialect, table, catalog);
    }
    [[nodiscard]] IndexChoice lease_index() const {
        return choose_lease_index(dialect, table, catalog);
    }
    // The table with an index hint, where the dialect uses hints and the index exists.
    [[nodiscard]] std::string hinted(const CatalogIndex* index) const;
    // Like hinted(), but only for tables that keep finished jobs or have a `where`, because the
    // ignored rows mislead the planner, and in strict order, where it might walk the primary key.
    [[nodiscard]] std::string hinted_if_skewed(const IndexChoice& choice) const;
    // True if scans read one priority at a time, to avoid the delayed rows between priorities.
    [[nodiscard]] bool scans_by_priority() const;

    struct SortColumn {
        Role role;
        std::string name;
        Parameter cursor;
    };
    // The sort columns of the claim order that the table has: priority, TableSpec::order_role(), id.
    [[nodiscard]] std::vector<SortColumn> sort_columns() const;
    [[nodiscard]] std::string claim_order() const;
    // The same for a query in which the sort columns have these aliases.
    [[nodiscard]] std::string claim_order(std::vector<std::string> names) const;
    // The operator, with spaces, by which a value of this role is claimed after another.
    [[nodiscard]] const char* follows(Role role) const {
        return table.descends(role) ? " < " : " > ";
    }
    // "priority > ", or the reverse: the start of the condition that a job is less urgent.
    [[nodiscard]] std::string priority_follows() const {
        return column(Role::priority) + follows(Role::priority);
    }
    // The ORDER BY term that puts the most urgent priority first, or last if `reversed`.
    [[nodiscard]] std::string priority_order(bool reversed = false) const {
        return column(Role::priority) + (table.descends(Role::priority) != reversed ? " DESC" : "");
    }
    [[nodiscard]] bool sorts_by_due_time() const { return table.order_role() == Role::due_at; }

    // An expression for the number of the job's next run, counted from 1.
    [[nodiscard]] std::string attempt_number() const;
    // The attempt column plus 1. Treats NULL as a new job and saturates at the type's maximum.
    [[nodiscard]] std::string next_attempt() const;
    [[nodiscard]] std::string set_next_attempt() const;
    // The SET list of a lease claim: writes the lease, worker and status, and increments the attempt.
    [[nodiscard]] Sql set_lease() const;
    [[nodiscard]] Sql set_locked_by() const;
    // The rendered lock key, as a text expression; NULL renders as empty text.
    [[nodiscard]] std::string lock_key() const;

    // Whether a claimed job's row can be replaced by another with the same id, unnoticed. A row
    // lock prevents that, and a lease token reveals it.
    [[nodiscard]] bool needs_incarnation() const;
    // An expression that tells a job from its successors: its creation time, the
    // only column that neither rowq nor a handler has a reason to change. Empty without that column.
    [[nodiscard]] std::string incarnation() const;
    // The condition that incarnation() equals Parameter::incarnation. Empty if incarnation() is, and
    // unless needs_incarnation().
    [[nodiscard]] Sql has_incarnation() const;

    // What an update of the columns with these roles does to the row's unique keys.
    [[nodiscard]] RowChange update_of(std::initializer_list<Role> written) const;
    // The clause that locks rows for `change` and skips those on which it would have to wait. Empty
    // if the database has no row locks.
    [[nodiscard]] std::string lock_or_skip(RowChange change) const;

    // The columns that a claim returns: id, attempt, token if asked for, due time, headers, FIFO group or
    // partition key, JSON columns, then the payload or data columns. If the attempt was already `counted`, the
    // result subtracts it again.
    [[nodiscard]] ResultColumns job_columns(bool counted = false, bool with_token = false) const;
    // The names of the columns whose values make up the size of a job.
    [[nodiscard]] std::vector<std::string> data_columns() const;
    // Adds the sort columns other than the id, so that a later claim can resume after the row.
    [[nodiscard]] ResultColumns with_sort_key(ResultColumns columns) const;
    [[nodiscard]] ResultColumn lease_expired() const;
    // Adds that column, if TableSpec::has_crash_marker().
    [[nodiscard]] ResultColumns with_crash_marker(ResultColumns columns) const;
    // The result column that identifies a row's FIFO group, for claims across all groups.
    [[nodiscard]] ResultColumn group_column() const;

    [[nodiscard]] Statement statement(const Sql& text, std::vector<Output> returned = {}) const {
        Statement built = text.build(dialect, std::move(returned));
        built.token_encoding = table.time(Role::locked_until);
        built.due_at_encoding = table.time(Role::due_at);
        built.created_at_encoding = table.time(Role::created_at);
        built.binary_ids = table.has_binary_ids();
        built.json_columns = table.json_columns();
        return built;
    }
    [[nodiscard]] Statement select(const ResultColumns& columns, const Sql& from) const {
        return statement("SELECT " + expressions(columns) + " FROM " + from, outputs(columns));
    }
};

} // namespace rowq::detail::sql

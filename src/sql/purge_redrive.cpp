#include "sql/purge_redrive.hpp"

#include "sql/job_states.hpp"
#include "sql/predicates.hpp"

#include <algorithm>

namespace rowq::detail::sql {

namespace {

Sql in_bulk_batch(const TableSql& t) {
    const auto syntax = t.dialect.bulk_syntax();
    if (syntax.rows == Parameter::ids && t.table.has_binary_ids())
        return t.id + " IN (" + t.binary_ids(Parameter::ids) + ")";
    return Sql(t.id) + syntax.before + syntax.rows + syntax.after;
}

// Applies `changes`, which lack their WHERE clause, to the rows that meet `condition`. Pages by id,
// which is always indexed, so the table is scanned once however many rows remain.
BulkStatements bulk_change(
    const TableSql& t, const Sql& condition, const std::vector<Sql>& changes) {
    const ResultColumns id{{t.id, Output::id}};
    const auto find = [&](const Sql& range) {
        return t.select(
            id, t.name + where({"true", range, condition}) + " ORDER BY " + t.id + " LIMIT " +
                    Parameter::limit);
    };
    const Sql locked =
        t.name + where({in_bulk_batch(t), condition}) + t.dialect.bulk_syntax().locking;
    BulkStatements statements{
        find(""), find(t.id + " > " + Parameter::cursor_id), t.select(id, locked), {}};
    // A row in another partition may have the same id. IS TRUE keeps this a lookup by id.
    const Sql recheck = condition.empty() ? condition : "(" + condition + ") IS TRUE";
    for (const auto& change : changes)
        statements.change.push_back(t.statement(change + where({in_bulk_batch(t), recheck})));
    return statements;
}

// Rows with an active lease are left alone: a subscription may be consuming the dead letter.
Sql is_redrivable(const TableSql& t) {
    return conjunction({in_queue(t), is_pending(t), has_no_active_lease(t)});
}

// The value that a redrive gives the column with this role. Empty if it keeps its value.
Sql redriven_value(const TableSql& t, Role role) {
    switch (role) {
    case Role::attempt: return std::to_string(t.table.first_attempt());
    case Role::retry_after: return t.time(role, Parameter::now);
    case Role::status: return constant(t.table.value(Status::pending));
    case Role::locked_until:
    case Role::locked_by:
    case Role::processed_at:
    case Role::failed_at: return "NULL";
    default: return {};
    }
}

Sql redrive_update(const TableSql& t, bool moves) {
    std::vector<Sql> assignments;
    if (moves) assignments.push_back(t.equals(Role::queue, Parameter::destination));
    for (const auto& column : t.table.columns()) {
        const Sql value = redriven_value(t, column.role);
        if (!value.empty()) assignments.push_back(t.equals(column.role, value));
    }
    return "UPDATE " + t.name + " SET " + separated(assignments, ", ");
}

Sql is_old_enough(const TableSql& t, Status state) {
    std::vector<Sql> tests;
    for (const Role role : age_roles(t.table, state)) {
        auto encoding = t.table.time(role);
        encoding.offset = {}; // compare locked_at itself, not the end of its lease
        tests.push_back(t.column(role) + " <= " + Sql(Parameter::now, encoding));
    }
    if (tests.empty()) return "false";
    return tests.size() == 1 ? tests.front() : "COALESCE(" + separated(tests, ", ") + ")";
}

} // namespace

std::vector<Role> age_roles(const Table& table, Status state) {
    const Role marker = state == Status::dead ? Role::failed_at : Role::processed_at;
    std::vector<Role> roles;
    if (table.has(marker)) roles.push_back(marker);
    if (!table.has(state)) return roles; // without a status value, the marker is always set
    if (table.has(Role::locked_until) && table.find(Role::locked_until)->is_lease_start)
        roles.push_back(Role::locked_until);
    if (table.has(Role::created_at)) roles.push_back(Role::created_at);
    return roles;
}

BulkStatements purge_statements(
    const Dialect& dialect, const Table& table, bool one_queue, Status state, bool by_age) {
    const TableSql t{dialect, table};
    const Sql condition = conjunction(
        {in_state(t, state == Status::dead ? RowState::dead : RowState::done),
         by_age ? is_old_enough(t, state) : "", one_queue ? in_queue(t) : "", passes_filter(t)});
    return bulk_change(t, condition, {"DELETE FROM " + t.name});
}

BulkStatements redrive_dead_statements(
    const Dialect& dialect, const Table& table, bool one_queue, bool moves) {
    const TableSql t{dialect, table};
    const Sql condition =
        conjunction({in_state(t, RowState::dead), one_queue ? in_queue(t) : "", passes_filter(t)});
    return bulk_change(t, condition, {redrive_update(t, moves)});
}

BulkStatements redrive_statements(const Dialect& dialect, const Table& table) {
    const TableSql t{dialect, table};
    return bulk_change(t, is_redrivable(t), {redrive_update(t, true)});
}

BulkStatements redrive_statements(
    const Dialect& dialect, const Table& from, const Table& to, const Catalog& columns) {
    const TableSql t{dialect, from};
    std::vector<std::string> names;
    std::vector<Sql> values;
    for (const auto& column : columns.columns) {
        if (column.computed) continue;
        const auto described = std::ranges::find(to.columns(), column.name, &TableColumn::name);
        const Role role = described == to.columns().end() ? Role::data : described->role;
        names.push_back(dialect.quote(column.name));
        const Sql value = redriven_value(t, role);
        values.push_back(value.empty() ? names.back() : value);
    }
    const Sql copy = "INSERT INTO " + dialect.quote_table(to.name()) + " (" + joined(names, ", ") +
                     ")" + Sql(dialect.bulk_syntax().override_ids) + " SELECT " +
                     separated(values, ", ") + " FROM " + t.name;
    return bulk_change(t, is_redrivable(t), {copy, "DELETE FROM " + t.name});
}

} // namespace rowq::detail::sql

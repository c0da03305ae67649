#include "sql/purge_redrive.hpp"

#include "sql/predicates.hpp"

#include <algorithm>

namespace rowq::detail::sql {

namespace {

Sql in_bulk_batch(const TableSql& t) {
    const auto syntax = t.dialect.bulk_syntax();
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
    for (const auto& change : changes)
        statements.change.push_back(t.statement(change + " WHERE " + in_bulk_batch(t)));
    return statements;
}

// Rows with an active lease are left alone: a subscription may be consuming the dead letter.
Sql is_redrivable(const TableSql& t) {
    return conjunction({in_queue(t), is_pending(t), has_no_active_lease(t)});
}

// The value that a redrive gives the column.
Sql redriven_value(Role role, const std::string& column) {
    if (role == Role::attempt) return "1";
    if (role == Role::retry_after) return Parameter::now;
    return role == Role::locked_until ? "NULL" : column;
}

} // namespace

BulkStatements purge_statements(const Dialect& dialect, const Table& table, bool one_queue) {
    const TableSql t{dialect, table};
    const Sql old = t.column(Role::processed_at) + " <= " + Parameter::now;
    return bulk_change(
        t, conjunction({old, one_queue ? in_queue(t) : ""}), {"DELETE FROM " + t.name});
}

BulkStatements redrive_statements(const Dialect& dialect, const Table& table) {
    const TableSql t{dialect, table};
    Sql update =
        "UPDATE " + t.name + " SET " + t.column(Role::queue) + " = " + Parameter::destination;
    for (const Role role : {Role::attempt, Role::retry_after, Role::locked_until}) {
        if (t.has(role)) update << ", " << t.column(role) << " = " << redriven_value(role, "");
    }
    return bulk_change(t, is_redrivable(t), {update});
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
        values.push_back(redriven_value(role, names.back()));
    }
    const Sql copy = "INSERT INTO " + dialect.quote_table(to.name()) + " (" + joined(names, ", ") +
                     ")" + Sql(dialect.bulk_syntax().override_ids) + " SELECT " +
                     separated(values, ", ") + " FROM " + t.name;
    return bulk_change(t, is_redrivable(t), {copy, "DELETE FROM " + t.name});
}

} // namespace rowq::detail::sql

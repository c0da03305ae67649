// PostgreSQL: lists the privileges that a subscription needs, and builds GRANTs for missing ones.
#include "sql/postgres/privileges.hpp"

#include "sql/text.hpp"

namespace rowq::detail::sql {

namespace {

// Collects VALUES rows of (table, privilege, column). A NULL column means that the privilege on the
// table or on any of its columns is enough.
class Needed {
public:
    Needed(const Dialect& dialect, std::string_view table)
        : table_(literal(dialect.quote_table(table))) {}

    void add(std::string_view privilege, std::string_view column = {}) {
        const std::string name = column.empty() ? "NULL" : literal(column);
        rows.push_back("(" + table_ + ", " + literal(privilege) + ", " + name + ")");
    }

    std::vector<std::string> rows;

private:
    std::string table_;
};

std::vector<std::string> privileges_on_queue(
    const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter) {
    Needed needed(dialect, table.name());
    for (const auto& column : table.columns()) needed.add("SELECT", column.name);
    for (const auto& part : table.lock_key()) {
        if (part.is_column) needed.add("SELECT", part.text);
    }
    if (table.row_json()) {
        for (const auto& column : catalog.columns) needed.add("SELECT", column.name);
    }
    bool updates = false;
    const auto update = [&](Role role) {
        if (!table.has(role)) return;
        needed.add("UPDATE", table.column(role));
        updates = true;
    };
    for (const Role role :
         {Role::retry_after, Role::attempt, Role::locked_until, Role::processed_at, Role::status,
          Role::locked_by, Role::failed_at, Role::last_error, Role::errors, Role::unique_slot})
        update(role);
    if (!dead_letter.empty()) update(Role::queue);
    if (!updates) needed.add("UPDATE"); // required to lock rows
    const bool moves = !dead_letter.empty() && !table.has(Role::queue);
    if (moves || !table.keeps_done_jobs()) needed.add("DELETE");
    return std::move(needed.rows);
}

// A dead-letter move copies every writable column, so it needs privileges on all of them.
std::vector<std::string> privileges_to_move(
    const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view destination) {
    Needed from(dialect, table.name());
    Needed to(dialect, destination);
    for (const auto& column : catalog.columns) {
        if (column.computed) continue;
        from.add("SELECT", column.name);
        to.add("INSERT", column.name);
    }
    from.rows.insert(from.rows.end(), to.rows.begin(), to.rows.end());
    return std::move(from.rows);
}

} // namespace

// A GRANT lists columns only if the user already has that privilege on other columns of the table.
Statement postgres_missing_privileges(
    const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter) {
    auto needed = privileges_on_queue(dialect, table, catalog, dead_letter);
    if (!dead_letter.empty() && !table.has(Role::queue)) {
        const auto more = privileges_to_move(dialect, table, catalog, dead_letter);
        needed.insert(needed.end(), more.begin(), more.end());
    }
    Sql text;
    text << "SELECT concat('GRANT ', string_agg(rowq_right, ', ' ORDER BY rowq_right), ' ON ',"
            " rowq_table, ' TO ', quote_ident(current_user)) FROM (SELECT rowq_table,"
            " rowq_privilege || CASE WHEN bool_or(rowq_column IS NULL) THEN ''"
            " WHEN has_any_column_privilege(rowq_table, rowq_privilege) THEN"
            " ' (' || string_agg(DISTINCT quote_ident(rowq_column), ', ') || ')'"
            " ELSE '' END AS rowq_right FROM (VALUES "
         << joined(needed, ", ")
         << ") AS rowq_needed(rowq_table, rowq_privilege, rowq_column) WHERE NOT"
            " CASE WHEN rowq_privilege = 'DELETE' THEN has_table_privilege(rowq_table, 'DELETE')"
            " WHEN rowq_column IS NULL THEN has_any_column_privilege(rowq_table, rowq_privilege)"
            " ELSE has_column_privilege(rowq_table, rowq_column, rowq_privilege) END"
            " GROUP BY rowq_table, rowq_privilege) AS rowq_missing GROUP BY rowq_table"
            " ORDER BY rowq_table";
    return text.build(dialect);
}

} // namespace rowq::detail::sql

// PostgreSQL: FIFO claims. A group's lock is a transaction-level advisory lock on a hash of the
// group name and the table's OID.
#include "sql/postgres/fifo.hpp"

namespace rowq::detail::sql {

namespace {

constexpr std::string_view group_taken = " AND current_setting('rowq.group_taken') = 'true'";

// Writes a call that tries to lock `group`, which is a Parameter or an SQL expression.
template <class Group>
void try_group(Writer& text, const SqlBuilder& builder, Group group) {
    text << "pg_try_advisory_xact_lock(hashtextextended(";
    if (builder.has_queue()) text << "CAST(" << Parameter::queue << " AS text) || ' ' || ";
    text << "CAST(" << group << " AS text), CAST(CAST(" << literal(builder.table())
         << " AS regclass) AS bigint)))";
}

// Writes a subquery for the first group that has unfinished jobs and, if `comparison` is given,
// satisfies "group <comparison> <to>".
template <class Group>
void first_group(
    Writer& text, const SqlBuilder& builder, std::string_view comparison = "", Group to = {}) {
    const std::string group = builder.column(Role::queue);
    text << "(SELECT " << group << " FROM " << builder.table() << " WHERE " << builder.unfinished();
    builder.in_queue(text, " AND ");
    if (!comparison.empty()) text << " AND " << group << comparison << to;
    text << " ORDER BY " << group << " LIMIT 1)";
}

enum class Look : std::uint8_t { from_the_first, behind_one, at_one };

// Visits the groups with one index lookup each, until it has locked `limit` with a claimable head.
Statement free_groups(
    const Dialect& dialect, const SqlBuilder& builder, std::string_view dead_letter, Look look) {
    Writer text(dialect);
    text << "WITH RECURSIVE rowq_groups(rowq_group) AS (";
    if (look == Look::from_the_first)
        first_group<std::string_view>(text, builder);
    else
        first_group(text, builder, look == Look::at_one ? " = " : " > ", Parameter::group);
    if (look != Look::at_one) {
        text << " UNION ALL SELECT ";
        first_group(text, builder, " > ", std::string_view("rowq_group"));
        text << " FROM rowq_groups WHERE rowq_group IS NOT NULL";
    }
    text << "), rowq_free AS MATERIALIZED (SELECT"
            " rowq_group FROM rowq_groups WHERE ";
    if (!dead_letter.empty() && !builder.ordered_by_key())
        text << "rowq_group <> " << Parameter::destination << " AND ";
    text << "CASE WHEN ";
    builder.of_group("rowq_group").free_head(text, "");
    text << " THEN ";
    try_group(text, builder, std::string_view("rowq_group"));
    text << " END LIMIT " << Parameter::limit
         << ") SELECT rowq_group FROM rowq_free WHERE (SELECT set_config('rowq.groups',"
            " CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL";
    return text.returns({Output::group}).done();
}

// Clears expired leases. Skips locked rows, because their holder is settling or renewing them.
Statement clear_ended(
    const Dialect& dialect, const SqlBuilder& builder, std::string_view further_condition) {
    const std::string id = builder.column(Role::id);
    Writer text(dialect);
    text << "UPDATE " << builder.table() << " SET " << builder.column(Role::locked_until)
         << " = NULL WHERE " << id << " IN (SELECT " << id << " FROM " << builder.table();
    builder.lease_ended(text, " WHERE ");
    text << further_condition << " FOR UPDATE SKIP LOCKED)";
    return text.done();
}

// Writes a SELECT that returns the group's head if it is claimable.
void due_head(Writer& text, const SqlBuilder& builder, std::string_view columns) {
    text << "SELECT " << columns << " FROM " << builder.table() << " WHERE "
         << builder.column(Role::id) << " = ";
    builder.head(text, "");
    builder.due(text, " AND ");
    // An expired lease blocks the group too: if it could not be cleared, it is being renewed.
    builder.none_leased(text, " AND ");
}

} // namespace

Statement postgres_take_group(const Dialect& dialect, const SqlBuilder& builder) {
    Writer text(dialect);
    text << "SELECT set_config('rowq.group_taken', CAST(";
    try_group(text, builder, Parameter::group);
    text << " AS text), true)";
    return text.done();
}

Statement postgres_clear_ended(const Dialect& dialect, const SqlBuilder& builder) {
    return clear_ended(dialect, builder, group_taken);
}

void postgres_due_head(
    Writer& text, const SqlBuilder& builder, std::string_view columns, std::string_view locking) {
    due_head(text, builder, columns);
    text << group_taken << locking;
}

void add_postgres_groups(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter) {
    const SqlBuilder builder(dialect, table, catalog, false);
    statements.free_groups = free_groups(dialect, builder, dead_letter, Look::from_the_first);
    statements.free_groups_behind = free_groups(dialect, builder, dead_letter, Look::behind_one);
    statements.free_group = free_groups(dialect, builder, dead_letter, Look::at_one);
    statements.claims_found_groups = true;
}

std::string postgres_any_length(const CatalogColumn* column) {
    if (column == nullptr) return "text";
    std::string type = column->type; // such as "timestamp(3) with time zone"
    if (const auto open = type.find('('); open != std::string::npos)
        type.erase(open, type.find(')') + 1 - open);
    if (type == "character") return "bpchar";
    return type == "smallint" || type == "integer" ? "bigint" : type;
}

// NULLIF is needed because the setting reads as '' once an earlier transaction has set it.
PostgresFoundGroups::PostgresFoundGroups(const Table& table, const Catalog& catalog) {
    list_ = "CAST(NULLIF(current_setting('rowq.groups', true), '') AS " +
            postgres_any_length(catalog.find(table.column(Role::queue))) + "[])";
}

Statement PostgresFoundGroups::clear_ended(
    const Dialect& dialect, const SqlBuilder& builder) const {
    return sql::clear_ended(dialect, builder.of_group("ANY(" + list_ + ")"), "");
}

void PostgresFoundGroups::due_heads(
    Writer& text, const SqlBuilder& builder, std::string_view columns,
    std::string_view locking) const {
    text << "SELECT rowq_head.* FROM unnest(" << list_
         << ") AS rowq_listed(rowq_group) CROSS JOIN LATERAL (";
    due_head(text, builder.of_group("rowq_group"), columns);
    text << locking << ") AS rowq_head";
}

} // namespace rowq::detail::sql

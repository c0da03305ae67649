// MySQL and MariaDB: statements that claim jobs, renew leases and ack in bulk. The placeholder for
// a list of ids is written "?1...".
#include "sql/mysql/claim.hpp"

#include "sql/mysql/advisory_claim.hpp"
#include "sql/mysql/catalog.hpp"
#include "sql/sql_builder.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::sql {

namespace {

// The condition that the FIFO group's lock is held. A subscription to all groups needs none,
// because Statements::free_groups has already locked the group.
std::string_view group_taken(const Table& table) {
    return table.all_groups() ? "" : " AND @rowq_group_taken = 1";
}

// The columns that a handler needs. `counted`: the claim has already incremented the attempt.
std::vector<ResultColumn> content(const Table& table, const SqlBuilder& builder, bool counted) {
    auto columns = builder.results(counted && table.has(Role::attempt) ? 1 : 0);
    std::erase_if(columns, [](const auto& c) { return c.output == Output::token; });
    return columns;
}

// The columns of the locking read: the job data and the sort key. Lease claims read the job data
// later, because large rows can take seconds to read and the locks would block settlements.
std::vector<ResultColumn> claimed_columns(const Table& table, const SqlBuilder& builder) {
    auto columns = content(table, builder, false);
    if (table.strategy() == ClaimStrategy::lease)
        std::erase_if(columns, [](const auto& c) { return c.output != Output::id; });
    if (table.has(Role::priority))
        columns.push_back({builder.column(Role::priority), Output::priority});
    if (table.has(Role::retry_after))
        columns.push_back({builder.column(Role::retry_after), Output::retry_after});
    if (table.has_crash_marker()) columns.push_back(builder.crashed_attempt());
    return columns;
}

// Returns the table with an index hint for lookups by id. Without the hint, the server may scan a
// small table in full and wait for every row that other sessions have locked.
std::string rows_by_id(const Table& table, const Catalog& catalog, const SqlBuilder& builder) {
    const CatalogIndex* best = nullptr;
    for (const auto& index : catalog.indexes) {
        const bool by_id = !index.columns.empty() && index.columns[0] == table.column(Role::id);
        if (by_id && (best == nullptr || index.name == "PRIMARY")) best = &index;
    }
    return builder.table_by(best);
}

enum class From : std::uint8_t { head, place };

// Writes the condition "after the cursor" column by column, because neither server uses an index
// for a row comparison.
void behind_place(Writer& text, const Table& table, const SqlBuilder& builder) {
    std::string end;
    text << " WHERE ";
    for (const auto& [role, place] :
         {std::pair(Role::priority, Parameter::behind_priority),
          std::pair(Role::retry_after, Parameter::behind_retry_after)}) {
        if (!table.has(role)) continue;
        const auto column = builder.column(role);
        text << "(" << column << " > " << place << " OR " << column << " = " << place << " AND ";
        end += ")";
    }
    text << builder.column(Role::id) << " > " << Parameter::behind_id << end;
}

// True if claims can resume after a cursor, which requires that no sort column is nullable. The
// answer must not depend on indexes, which can change while the subscription runs.
bool has_places(const Table& table, const Catalog& catalog, const SqlBuilder& builder) {
    if (table.fifo() || builder.undated()) return false;
    if (!table.has(Role::priority)) return true;
    const auto* priority = catalog.find(table.column(Role::priority));
    return priority != nullptr && !priority->nullable;
}

// Finds due rows without locks, then locks each by id. A locking read in claim order would keep
// skipped rows locked until the transaction ends on MariaDB, and would lock all candidates on both
// servers if no index serves the order. The index hint avoids reading and sorting all due rows.
Statement due_rows(
    const Dialect& dialect, const Table& table, const Catalog& catalog, const SqlBuilder& builder,
    From from = From::head) {
    const auto columns = claimed_columns(table, builder);
    const auto ordering = builder.ordering();
    std::vector<std::string> order; // the subquery's aliases for the sort columns; id is last
    std::vector<std::string> found;
    for (const auto& column : ordering) {
        order.push_back("rowq_" + std::to_string(order.size() + 1));
        found.push_back(column + " AS " + order.back());
    }
    Writer text(dialect);
    text << "SELECT " << expressions(columns) << " FROM (SELECT " << joined(found, ", ") << " FROM "
         << builder.table_in_claim_order();
    if (table.fifo()) {
        builder.unfinished_rows(text, " WHERE ");
        builder.not_skipped(text);
        text << " ORDER BY " << builder.claim_order() << " LIMIT 1";
    } else {
        if (from == From::place) behind_place(text, table, builder);
        builder.due(text, from == From::place ? " AND " : " WHERE ");
    }
    text << ") AS rowq_due STRAIGHT_JOIN " << rows_by_id(table, catalog, builder) << " ON "
         << ordering.back() << " = " << order.back();
    builder.due(text, " WHERE ");
    if (table.fifo()) {
        text << group_taken(table);
        builder.none_leased(text, " AND ");
    }
    text << " ORDER BY " << joined(order, ", ") << " LIMIT " << Parameter::limit << mysql_skipping;
    return text.returns(outputs(columns)).done();
}

Statement lock_found(const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    const auto columns = claimed_columns(table, builder);
    Writer text(dialect);
    text << "SELECT " << expressions(columns) << " FROM " << builder.table() << " WHERE "
         << builder.column(Role::id) << " = " << Parameter::id;
    builder.due(text, " AND ");
    text << mysql_skipping;
    return text.returns(outputs(columns)).done();
}

// Returns an expression that tries to lock the FIFO group `rowq_group`. WEIGHT_STRING maps names
// that are equal under the column's collation to the same lock.
std::string lock_group(const Table& table) {
    return "GET_LOCK(SHA2(CONCAT('rowq group ', " + mysql_database(table) + ", " +
           literal("." + lower(table.relation()) + " ") +
           (table.queue_column() != nullptr ? ", HEX(WEIGHT_STRING(RTRIM(rowq_queue))), ' '" : "") +
           ", HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0)";
}

// Tries to lock the FIFO group for the transaction, as every claim on the group does. This is a
// separate statement so that the claim sees what the previous lock holder committed. COALESCE with
// an arbitrary row gives the name the column's collation. For an empty table, MAX yields NULL.
Statement take_group(const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    Writer text(dialect);
    text << "SELECT MAX(" << lock_group(table) << ") INTO @rowq_group_taken FROM (SELECT COALESCE("
         << Parameter::group << ", " << builder.column(Role::queue) << ") AS rowq_group";
    if (const auto* queue = table.queue_column())
        text << ", COALESCE(" << Parameter::queue << ", " << dialect.quote(*queue)
             << ") AS rowq_queue";
    text << " FROM " << builder.table() << " LIMIT 1) AS rowq_named";
    auto statement = text.done();
    statement.locks_names = true;
    return statement;
}

// Selects the next page of FIFO groups after Parameter::group, with one index lookup each. Pages
// are small because the server reads the whole page before it tries the first group.
void next_groups(
    Writer& text, const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    const std::string group = builder.column(Role::queue);
    // Finished rows distort the statistics, and the server then reads each group to its end instead
    // of skipping to the next. So a page is a limited number of unfinished rows, not of groups.
    const bool by_rows = builder.claims_skip_finished();
    text << "(SELECT DISTINCT " << (by_rows ? "* FROM (SELECT " : "") << group << " AS rowq_group";
    if (const auto* queue = table.queue_column())
        text << ", " << dialect.quote(*queue) << " AS rowq_queue";
    text << " FROM " << builder.table_in_claim_order();
    text << " WHERE (" << Parameter::group << " IS NULL OR " << group << " > " << Parameter::group
         << ")";
    builder.in_queue(text, " AND ");
    if (by_rows)
        text << " AND " << builder.unfinished() << " AND " << group << " IS NOT NULL ORDER BY "
             << group << " LIMIT 200) AS rowq_page";
    const bool many = table.strategy() == ClaimStrategy::lease; // a row lock claim takes one group
    text << " ORDER BY " << (by_rows ? "rowq_group" : group) << " LIMIT " << (many ? "100" : "20")
         << ") AS rowq_groups";
}

// Writes the condition that the group `rowq_group` has no active lease or, with `ended_too`, no
// lease at all. It reads only the latest lease, the group's last index entry, because a filter
// would scan every entry. Falls back to NOT EXISTS if finished rows could be in the way.
void no_lease(Writer& text, const SqlBuilder& own, bool ended_too) {
    if (own.leases_among_finished())
        return ended_too ? own.none_leased(text, " AND ") : own.none_in_flight(text, " AND ");
    const std::string lease = own.column(Role::locked_until);
    text << (ended_too ? " AND " : " AND COALESCE(") << "(SELECT " << lease << " FROM "
         << own.leased_rows();
    own.unfinished_rows(text, " WHERE ");
    text << " ORDER BY " << own.column(Role::queue) << " DESC, " << lease << " DESC LIMIT 1)";
    if (ended_too)
        text << " IS NULL";
    else
        text << " <= " << Parameter::lease_cutoff << ", true)";
}

// Locks by id the heads of the groups that `free_groups` found. Must be given the same
// Parameter::group cursor as `free_groups`.
Statement due_heads(
    const Dialect& dialect, const Table& table, const Catalog& catalog, const SqlBuilder& builder) {
    const auto own = builder.of_group("rowq_group");
    const auto columns = claimed_columns(table, builder);
    Writer text(dialect);
    text << "SELECT " << expressions(columns) << " FROM (SELECT rowq_group, ";
    own.head(text, "");
    text << " AS rowq_head FROM ";
    next_groups(text, dialect, table, builder);
    const auto* group = catalog.find(table.column(Role::queue));
    text << " WHERE rowq_group IN (" << Parameter::ids
         << dialect.list_suffix(group == nullptr ? "" : group->type)
         << "...)) AS rowq_heads STRAIGHT_JOIN " << rows_by_id(table, catalog, builder) << " ON "
         << builder.column(Role::id) << " = rowq_head";
    own.due(text, " WHERE ");
    no_lease(text, own, true);
    text << mysql_skipping;
    return text.returns(outputs(columns)).done();
}

void add_groups(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog,
    const SqlBuilder& builder, std::string_view dead_letter) {
    Writer free(dialect), last(dialect);
    free << "SELECT rowq_group FROM ";
    next_groups(free, dialect, table, builder);
    free << " WHERE ";
    if (!dead_letter.empty() && !table.ordered_by_key())
        free << "rowq_group <> " << Parameter::destination << " AND ";
    free << "CASE WHEN ";
    const auto own = builder.of_group("rowq_group");
    own.due_head(free, "");
    if (table.strategy() == ClaimStrategy::lease) {
        no_lease(free, own, false);
        statements.due_heads = due_heads(dialect, table, catalog, builder);
    }
    free << " THEN " << lock_group(table) << " = 1 END LIMIT " << Parameter::limit;
    statements.free_groups = free.returns({Output::group}).done();
    statements.free_groups.locks_names = true;
    last << "SELECT rowq_group FROM ";
    next_groups(last, dialect, table, builder);
    last << " ORDER BY rowq_group DESC LIMIT 1";
    statements.last_group = last.returns({Output::group}).done();
}

// Clears expired leases. A locked row keeps its lease, so the claim finds nothing: its holder may
// be stalled in a renewal. LIMIT makes the server select the rows before it updates any.
Statement clear_ended(
    const Dialect& dialect, const Table& table, const Catalog& catalog, const SqlBuilder& builder) {
    Writer text(dialect);
    text << "UPDATE (SELECT " << builder.column(Role::id) << " AS rowq_id FROM "
         << builder.leased_rows();
    builder.lease_ended(text, " WHERE ");
    text << group_taken(table) << " LIMIT 1000" << mysql_skipping
         << ") AS rowq_ended STRAIGHT_JOIN " << rows_by_id(table, catalog, builder) << " ON "
         << builder.column(Role::id) << " = rowq_id SET " << builder.column(Role::locked_until)
         << " = NULL";
    return text.done();
}

void where_listed(Writer& text, const SqlBuilder& builder) {
    text << " WHERE " << builder.column(Role::id) << " IN (" << Parameter::ids
         << builder.id_list_suffix() << "...)";
}

// Matches rows by id and token. The placeholder for a list of such pairs is written "?1(...)".
void where_in_place(Writer& text, const SqlBuilder& builder) {
    where_listed(text, builder);
    text << " AND (" << builder.column(Role::id) << ", " << builder.column(Role::locked_until)
         << ") IN (" << Parameter::tokens << builder.id_list_suffix() << "(...))";
}

Statement take_leases(const Dialect& dialect, const SqlBuilder& builder, std::string_view rows) {
    Writer text(dialect);
    builder.set_lease(text << "UPDATE " << rows << " SET ");
    where_listed(text, builder);
    return text.done();
}

Statement set_expiry(const Dialect& dialect, const SqlBuilder& builder, std::string_view rows) {
    Writer text(dialect);
    text << "UPDATE " << rows << " SET " << builder.column(Role::locked_until) << " = "
         << Parameter::expiry;
    where_listed(text, builder);
    return text.done();
}

Statement taken(
    const Dialect& dialect, const Table& table, const SqlBuilder& builder, std::string_view rows) {
    const auto columns = content(table, builder, true);
    Writer text(dialect);
    text << "SELECT " << expressions(columns) << " FROM " << rows;
    where_listed(text, builder);
    text << " AND " << builder.column(Role::locked_until) << " = " << Parameter::expiry;
    return text.returns(outputs(columns)).done();
}

enum class Listed : std::uint8_t { all, in_place };

Statement tokens(
    const Dialect& dialect, const SqlBuilder& builder, std::string_view rows, Listed which,
    std::string_view locking) {
    Writer text(dialect);
    text << "SELECT " << builder.column(Role::id) << ", " << builder.column(Role::locked_until)
         << " FROM " << rows;
    which == Listed::all ? where_listed(text, builder) : where_in_place(text, builder);
    text << locking;
    return text.returns({Output::id, Output::token}).done();
}

Statement ack_found(
    const Dialect& dialect, const Table& table, const SqlBuilder& builder, std::string_view rows) {
    Writer text(dialect);
    if (table.has(Role::processed_at))
        text << "UPDATE " << rows << " SET " << builder.column(Role::processed_at) << " = "
             << Parameter::now << ", " << builder.column(Role::locked_until) << " = NULL";
    else // only the multi-table DELETE syntax accepts an index hint
        text << "DELETE " << builder.table() << " FROM " << rows;
    where_in_place(text, builder);
    return text.done();
}

} // namespace

void add_mysql_claims(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter, bool from_a_place) {
    const SqlBuilder builder(dialect, table, catalog, true);
    if (table.fifo()) {
        if (!table.all_groups())
            statements.before_claim.push_back(take_group(dialect, table, builder));
        if (table.strategy() == ClaimStrategy::lease)
            statements.before_claim.push_back(clear_ended(dialect, table, catalog, builder));
    }
    if (table.all_groups()) add_groups(statements, dialect, table, catalog, builder, dead_letter);
    if (table.strategy() == ClaimStrategy::row_lock)
        statements.claim = due_rows(dialect, table, catalog, builder);
    if (table.strategy() == ClaimStrategy::row_lock && from_a_place &&
        has_places(table, catalog, builder))
        statements.claim_behind = due_rows(dialect, table, catalog, builder, From::place);
    if (table.locks_separately()) statements.claim_found = lock_found(dialect, table, builder);
    if (table.strategy() == ClaimStrategy::advisory)
        add_mysql_key_claims(statements, dialect, table, builder);
    if (table.strategy() != ClaimStrategy::lease) return;
    const std::string rows = rows_by_id(table, catalog, builder);
    statements.candidates = due_rows(dialect, table, catalog, builder);
    if (has_places(table, catalog, builder))
        statements.candidates_behind = due_rows(dialect, table, catalog, builder, From::place);
    statements.take = take_leases(dialect, builder, rows);
    statements.taken = taken(dialect, table, builder, rows);
    statements.ack_many = tokens(dialect, builder, rows, Listed::in_place, " FOR UPDATE");
    statements.ack_found = ack_found(dialect, table, builder, rows);
    statements.renewable = tokens(dialect, builder, rows, Listed::all, mysql_skipping);
    statements.renew = set_expiry(dialect, builder, rows);
    statements.tokens = tokens(dialect, builder, rows, Listed::all, "");
}

} // namespace rowq::detail::sql

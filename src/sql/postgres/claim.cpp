// PostgreSQL: statements that claim jobs, renew leases and ack in bulk. Aliases start with rowq_ to
// avoid collisions with the user's table and column names.
#include "sql/postgres/claim.hpp"

#include "sql/custom_sql.hpp"
#include "sql/postgres/due_rows.hpp"
#include "sql/postgres/fifo.hpp"

#include <rowq/error.hpp>

#include <functional>
#include <utility>

namespace rowq::detail::sql {

namespace {

// Aliases a subquery's columns as c0, c1, .., because a column such as the id may appear twice.
std::string aliased(const std::vector<std::string>& expressions, std::string_view letter) {
    std::vector<std::string> items;
    for (std::size_t i = 0; i < expressions.size(); ++i)
        items.push_back(
            std::string(expressions[i]).append(" AS ").append(letter) += std::to_string(i));
    return joined(items, ", ");
}

std::string aliases(std::size_t count, std::string_view letter) {
    std::vector<std::string> items;
    for (std::size_t i = 0; i < count; ++i)
        items.push_back(std::string(letter) += std::to_string(i));
    return joined(items, ", ");
}

std::string aliased(const std::vector<ResultColumn>& columns) {
    std::vector<std::string> texts;
    for (const auto& column : columns) texts.push_back(column.expression);
    return aliased(texts, "c");
}

// Writes the SELECT of a claim's candidates, from the start of the queue or after a cursor.
using Select = std::function<void(Writer&, std::string_view columns, std::string_view locking)>;

// Adds the row's sort key to the result, so that a later claim can resume after it.
void add_place(std::vector<ResultColumn>& columns, const Table& table, const SqlBuilder& builder) {
    if (table.has(Role::priority))
        columns.push_back({builder.column(Role::priority), Output::priority});
    if (table.has(Role::retry_after))
        columns.push_back({builder.column(Role::retry_after), Output::retry_after});
}

std::vector<ResultColumn> row_and_place(const Table& table, const SqlBuilder& builder) {
    auto columns = builder.results(0);
    add_place(columns, table, builder);
    if (table.locks_separately()) columns.push_back({"CAST(ctid AS text)", Output::version});
    return columns;
}

// Locks a previously found row by id and ctid, and saves the ctid in a setting for the settlement.
Statement claim_found(const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    auto columns = row_and_place(table, builder);
    columns.back() = postgres_keep_row;
    Writer text(dialect);
    text << "SELECT " << expressions(columns) << " FROM " << builder.table() << " WHERE "
         << builder.column(Role::id) << " = " << Parameter::id << " AND ctid = CAST(CAST("
         << Parameter::version << " AS text) AS tid)";
    builder.due(text, " AND ");
    text << " FOR UPDATE SKIP LOCKED";
    return text.returns(outputs(columns)).done();
}

Statement claim_rows(
    const Dialect& dialect, const Table& table, const SqlBuilder& builder,
    const Select& select_due) {
    const auto columns = row_and_place(table, builder);
    Writer text(dialect);
    select_due(text, expressions(columns), " FOR UPDATE SKIP LOCKED");
    return text.returns(outputs(columns)).done();
}

// Selects only the sort keys of due rows, so that a claim can skip past a row that it cannot take.
Statement due_places(
    const Dialect& dialect, const Table& table, const SqlBuilder& builder,
    const Select& select_due) {
    std::vector<ResultColumn> columns{{builder.column(Role::id), Output::id}};
    add_place(columns, table, builder);
    Writer text(dialect);
    select_due(text, expressions(columns), " FOR UPDATE SKIP LOCKED");
    return text.returns(outputs(columns)).done();
}

// The due rows are materialised before the update. A plan that ran the subquery once per row would
// claim more rows than the limit.
Statement claim_leases(
    const Dialect& dialect, const Table& table, const SqlBuilder& builder,
    const Select& select_due) {
    auto columns = builder.results(1);
    add_place(columns, table, builder);
    const auto order = builder.ordering();
    Writer text(dialect);
    text << "WITH rowq_due AS MATERIALIZED (";
    std::string selected = builder.column(Role::id) + " AS rowq_id";
    if (table.has_crash_marker()) {
        selected += ", " + builder.crashed_attempt().expression + " AS rowq_crashed";
        columns.push_back({"rowq_crashed", Output::crashed_attempt});
    }
    select_due(text, selected, " FOR UPDATE SKIP LOCKED");
    text << "), rowq_taken AS (UPDATE " << builder.table() << " SET ";
    builder.set_lease(text);
    text << " FROM rowq_due WHERE " << builder.column(Role::id) << " = rowq_id RETURNING "
         << aliased(columns) << ", " << aliased(order, "o") << ") SELECT "
         << aliases(columns.size(), "c") << " FROM rowq_taken ORDER BY "
         << aliases(order.size(), "o");
    return text.returns(outputs(columns)).done();
}

std::string key_hash(const SqlBuilder& builder) {
    return "hashtextextended(" + builder.lock_key() + ", 0)";
}

// Writes a condition that tries the advisory lock and then locks the row. The row's latest version
// must still be due and have the same key, because the snapshot may predate the commit of the key's
// previous holder. If the row is unavailable, the advisory lock is released immediately.
// CASE fixes the evaluation order. IS TRUE makes the planner look the row up by id only.
void try_key(Writer& text, const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    const auto& [lock, unlock] = table.key_lock();
    text << "CASE WHEN "
         << custom_lock(dialect, lock, "rowq_lock", "pg_try_advisory_lock(rowq_lock)")
         << " THEN COALESCE((SELECT true FROM " << builder.table() << " WHERE "
         << builder.column(Role::id) << " = rowq_id AND (" << key_hash(builder) << " = rowq_lock";
    builder.due(text, " AND ");
    text << ") IS TRUE FOR UPDATE SKIP LOCKED), "
         << unlock_in_claim(dialect, unlock, "pg_advisory_unlock(rowq_lock)") << ") END";
}

// take_row() and read_row() use UPDATE and FOR UPDATE to see the row's latest version. A plain
// SELECT would see the statement's snapshot.
void take_row(Writer& text, const SqlBuilder& builder, const std::vector<ResultColumn>& columns) {
    text << "UPDATE " << builder.table() << " SET " << builder.next_attempt()
         << " FROM rowq_tried WHERE " << builder.column(Role::id) << " = rowq_id RETURNING "
         << aliased(columns);
}

void read_row(Writer& text, const SqlBuilder& builder, const std::vector<ResultColumn>& columns) {
    text << "SELECT " << aliased(columns) << " FROM " << builder.table()
         << " AS rowq_row JOIN rowq_tried ON rowq_row." << builder.column(Role::id)
         << " = rowq_id FOR UPDATE OF rowq_row";
}

// Returns " AS type[])" to end a list's CAST. Uses the column's type, or `otherwise` if unknown.
std::string list_type(
    const Table& table, const Catalog& catalog, Role role, std::string_view otherwise) {
    const auto* column = catalog.find(table.column(role));
    return " AS " + (column == nullptr ? std::string(otherwise) : postgres_any_length(column)) +
           "[])";
}

// Writes Output::awaited: the locks held by this subscription for which the claim skipped jobs.
void awaited(Writer& text, const Table& table, const Catalog& catalog) {
    text << "(SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id,"
            " rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), "
         << Parameter::limit << ")) AS rowq_passed WHERE rowq_lock = ANY(CAST(" << Parameter::locks
         << " AS bigint[])) AND rowq_id <> ALL(CAST(" << Parameter::ids
         << list_type(table, catalog, Role::id, "text") << "))";
}

// The advisory claim. It stops at the first row that it can take, and counts the candidates only if
// it takes none. It commits asynchronously: a server crash releases the lock anyway, and losing the
// attempt increment is acceptable.
Statement claim_key(
    const Dialect& dialect, const Table& table, const Catalog& catalog, const SqlBuilder& builder,
    const Select& select_due, bool lock_only = false) {
    const bool counts = table.has(Role::attempt) && !lock_only;
    auto columns = builder.results(counts ? 1 : 0);
    add_place(columns, table, builder);
    Writer text(dialect);
    text << "WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (";
    select_due(
        text, builder.column(Role::id) + " AS rowq_id, " + key_hash(builder) + " AS rowq_lock", "");
    text << ") AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE ";
    try_key(text, dialect, table, builder);
    text << " LIMIT 1), rowq_taken AS (";
    if (counts)
        take_row(text, builder, columns);
    else
        read_row(text, builder, columns);
    text << ") SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due)"
            " END, ";
    awaited(text, table, catalog);
    text << ", " << aliases(columns.size(), "c")
         << " FROM (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one"
            " LEFT JOIN rowq_tried ON true LEFT JOIN rowq_taken ON true";
    auto meanings = outputs(columns);
    meanings.insert(meanings.begin(), {Output::lock, Output::seen, Output::awaited});
    return text.returns(std::move(meanings)).done();
}

} // namespace

void add_postgres_claims(
    Statements& statements, const Dialect& dialect, const Table& table, const Catalog& catalog) {
    const SqlBuilder builder(dialect, table, catalog, false);
    const PostgresDueRows due(dialect, table, catalog);
    const auto claim = [&](const Select& select_due) {
        switch (table.strategy()) {
        case ClaimStrategy::row_lock: return claim_rows(dialect, table, builder, select_due);
        case ClaimStrategy::lease: return claim_leases(dialect, table, builder, select_due);
        case ClaimStrategy::advisory:
            return claim_key(dialect, table, catalog, builder, select_due);
        }
        throw Error(ErrorCode::invalid_config, "internal error: unknown claim strategy");
    };
    if (table.all_groups()) {
        const PostgresFoundGroups found(table, catalog);
        if (table.strategy() == ClaimStrategy::lease)
            statements.before_claim.push_back(found.clear_ended(dialect, builder));
        statements.claim =
            claim([&](Writer& text, auto&&... what) { found.due_heads(text, builder, what...); });
        return;
    }
    if (table.fifo()) {
        statements.before_claim.push_back(postgres_take_group(dialect, builder));
        if (table.strategy() == ClaimStrategy::lease)
            statements.before_claim.push_back(postgres_clear_ended(dialect, builder));
        statements.claim =
            claim([&](Writer& text, auto&&... what) { postgres_due_head(text, builder, what...); });
        return;
    }
    statements.claim = claim([&](auto&&... what) { due.first(what...); });
    if (table.locks_separately()) statements.claim_found = claim_found(dialect, table, builder);
    if (table.strategy() == ClaimStrategy::advisory && table.has(Role::attempt)) {
        statements.lock_next.push_back(claim_key(
            dialect, table, catalog, builder, [&](auto&&... what) { due.first(what...); }, true));
        statements.take = builder.count_attempt();
    }
    if (table.strategy() == ClaimStrategy::lease)
        statements.candidates =
            due_places(dialect, table, builder, [&](auto&&... what) { due.first(what...); });
    if (!due.has_places() || table.keyed()) return;
    const Select behind = [&](auto&&... what) { due.behind(what...); };
    statements.claim_behind = claim(behind);
    if (table.strategy() != ClaimStrategy::lease) return;
    statements.candidates_behind = due_places(dialect, table, builder, behind);
}

Statement postgres_due_groups(
    const Dialect& dialect, const Table& table, const Catalog& catalog,
    std::string_view dead_letter) {
    Writer groups(dialect);
    groups << "SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST(" << Parameter::ids
           << " AS " << postgres_any_length(catalog.find(table.named_column()))
           << "[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)";
    return SqlBuilder(dialect, table, catalog, false)
        .of_subscription(dead_letter)
        .due_groups(std::move(groups), "");
}

namespace {

// Writes "unnest(..) AS rowq_asked(rowq_id, rowq_token)", which pairs each id with its token.
void asked(Writer& text, const Table& table, const Catalog& catalog) {
    text << "unnest(CAST(" << Parameter::ids << list_type(table, catalog, Role::id, "text")
         << ", CAST(" << Parameter::tokens
         << list_type(table, catalog, Role::locked_until, "timestamp with time zone")
         << ") AS rowq_asked(rowq_id, rowq_token)";
}

} // namespace

Statement postgres_renewable(const Dialect& dialect, const Table& table, const Catalog& catalog) {
    const SqlBuilder builder(dialect, table);
    const std::string id = builder.column(Role::id);
    Writer text(dialect);
    text << "SELECT " << id << ", " << builder.column(Role::locked_until) << " FROM "
         << builder.table() << " WHERE " << id << " = ANY(CAST(" << Parameter::ids
         << list_type(table, catalog, Role::id, "text") << ") FOR UPDATE SKIP LOCKED";
    return text.returns({Output::id, Output::token}).done();
}

// Skips rows locked by other sessions so that they do not delay the other renewals. Skipped rows
// are returned with their old token.
Statement postgres_renew(const Dialect& dialect, const Table& table, const Catalog& catalog) {
    const SqlBuilder builder(dialect, table);
    const std::string id = builder.column(Role::id), lease = builder.column(Role::locked_until);
    const std::string in_place = " ON " + id + " = rowq_id AND " + lease +
                                 std::string(dialect.token_equals()) + "rowq_token";
    Writer text(dialect);
    text << "WITH rowq_asked AS MATERIALIZED (SELECT * FROM ";
    asked(text, table, catalog);
    text
        << "), rowq_free AS MATERIALIZED (SELECT rowq_id FROM " << builder.table()
        << " AS rowq_row JOIN rowq_asked" << in_place
        << " FOR UPDATE OF rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE " << builder.table()
        << " SET " << lease << " = " << Parameter::expiry << " FROM rowq_free WHERE " << id
        << " = rowq_id RETURNING rowq_id, " << lease
        << " AS rowq_token) SELECT rowq_id, rowq_token FROM rowq_renewed UNION ALL SELECT rowq_id, "
           "rowq_token FROM rowq_asked JOIN "
        << builder.table() << in_place
        << " WHERE rowq_id NOT IN (SELECT rowq_id FROM rowq_renewed)";
    return text.returns({Output::id, Output::token}).done();
}

// Returns one row of NULLs if every token matched, otherwise the id and token of each acked job.
Statement postgres_ack_many(const Dialect& dialect, const Table& table, const Catalog& catalog) {
    const SqlBuilder builder(dialect, table);
    const std::string lease = builder.column(Role::locked_until);
    Writer text(dialect);
    text << "WITH rowq_done AS (";
    if (table.has(Role::processed_at))
        text << "UPDATE " << builder.table() << " SET " << builder.column(Role::processed_at)
             << " = " << Parameter::now << ", " << lease << " = NULL FROM ";
    else
        text << "DELETE FROM " << builder.table() << " USING ";
    asked(text, table, catalog);
    text
        << " WHERE " << builder.column(Role::id) << " = rowq_id AND " << lease
        << dialect.token_equals()
        << "rowq_token RETURNING rowq_id, rowq_token), rowq_all AS (SELECT count(*) = cardinality(CAST("
        << Parameter::ids << list_type(table, catalog, Role::id, "text")
        << ") AS rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM rowq_done WHERE NOT (SELECT "
           "rowq_is FROM rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all WHERE rowq_is";
    return text.returns({Output::id, Output::token}).done();
}

} // namespace rowq::detail::sql

#include "core/storage/sql/postgres/settle_and_renew.hpp"

#include "core/storage/sql/claims/fifo.hpp"
#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/claims/settlement.hpp"
#include "core/storage/sql/states/state_changes.hpp"

#include <algorithm>

namespace rowq::detail::sql {

namespace {

// The number of the advisory lock that guards a row's lease.
std::string guard_number(const TableSql& t) {
    return "hashtextextended('lease ' || CAST(" + t.id + " AS text), CAST(CAST(" + literal(t.name) +
           " AS regclass) AS bigint))";
}

// Casts a list parameter to an array of the column's type.
Sql typed_list(const TableSql& t, Parameter list, Role role) {
    return "CAST(" + list + " AS " + postgres_widest_type(t.catalog.find(t.table.column(role))) +
           "[])";
}

// A table that pairs each listed id with its token, and the condition that joins it with the jobs.
Sql listed_leases(const TableSql& t) {
    return postgres_lookup_list(
        "unnest(" + postgres_id_list(t) + ", " +
        typed_list(t, Parameter::tokens, Role::locked_until) +
        ") AS rowq_asked(rowq_id, rowq_token)");
}

Sql has_listed_id(const TableSql& t) { return t.id + postgres_is_listed; }

Sql has_listed_lease(const TableSql& t) {
    return has_listed_id(t) + " AND " + t.column(Role::locked_until) +
           Sql(t.dialect.token_equals()) + "rowq_token";
}

// The start of an ack, up to the table that lists its jobs.
Sql ack_joined_with(const TableSql& t) {
    return t.table.keeps_done_jobs()
               ? "UPDATE " + t.name + " SET " + set_finished(t, Status::done) + " FROM "
               : "DELETE FROM " + t.name + " USING ";
}

// Plain SQL cannot raise an error, so the statement casts the error message to integer.
Statement require_all_listed(const TableSql& t, const Sql& rows) {
    return t.statement(
        "WITH rowq_held AS (" + rows + ") SELECT CAST(CASE WHEN count(*) <> " + Parameter::limit +
        " THEN 'rowq: a job is locked or has lost its lease, so the settlement is repeated' END AS integer) FROM rowq_held");
}

SettlementPlan::ByList settle_by_list(const TableSql& t) {
    const ResultColumns lease{{t.id, Output::id}, {t.column(Role::locked_until), Output::token}};
    const Sql ack =
        "WITH rowq_done AS (" + ack_joined_with(t) + listed_leases(t) + " WHERE " +
        has_listed_lease(t) +
        " RETURNING rowq_id, rowq_token), rowq_all AS (SELECT count(*) = cardinality(" +
        postgres_id_list(t) +
        ") AS rowq_is FROM rowq_done) SELECT rowq_id, rowq_token FROM rowq_done WHERE NOT (SELECT "
        "rowq_is FROM rowq_all) UNION ALL SELECT NULL, NULL FROM rowq_all WHERE rowq_is";
    const Sql listed = t.name + where({t.id + " = ANY(" + postgres_id_list(t) + ")"});
    const auto effect = t.table.keeps_done_jobs()
                            ? t.update_of({Role::status, Role::processed_at, Role::locked_until})
                            : RowChange::removes_key;
    SettlementPlan::ByList plan{
        {t.statement(ack, outputs(lease))},
        t.select(lease, listed + t.lock_or_skip(effect)),
        require_all_listed(
            t, ack_joined_with(t) + listed_leases(t) + " WHERE " + has_listed_lease(t) +
                   " RETURNING 1"),
        require_all_listed(
            t, "SELECT 1 FROM " + t.name + " AS rowq_row JOIN " + listed_leases(t) + " ON " +
                   has_listed_lease(t) + t.dialect.row_lock(RowChange::keeps_keys) +
                   " OF rowq_row SKIP LOCKED")};
    if (t.table.has_ordered_batches())
        plan.ack.push_back(
            require_finished(t, t.name + ", " + listed_leases(t) + " WHERE " + has_listed_id(t)));
    return plan;
}

// If the move would lose data, the statement fails, which rolls back the delete. Plain SQL cannot
// raise an error, so the statement casts the error message to integer.
Statement move_to_dead_letter_table(const TableSql& t) {
    const auto moved = moved_columns(t);
    const std::string destination = t.dialect.quote_table(t.dead_letter);
    return t.statement(
        "WITH rowq_gone AS (DELETE FROM " + t.name + where_claimed_row(t) + " RETURNING " +
        moved.names + "), rowq_moved AS (INSERT INTO " + destination + " (" + moved.names +
        ") OVERRIDING SYSTEM VALUE SELECT " + moved.values +
        " FROM rowq_gone RETURNING 1) SELECT CASE WHEN NOT " + moved.unchanged +
        " THEN CAST(concat('rowq: ', " + literal(t.name) +
        ", ' changed its columns during the move') AS integer)"
        " WHEN NOT EXISTS (SELECT 1 FROM rowq_moved) THEN CAST(concat('rowq: ', " +
        literal(destination) +
        ", ' did not store the moved row; check its triggers and rules') AS integer) END"
        " FROM rowq_gone");
}

} // namespace

Sql postgres_lookup_list(const Sql& rows) {
    return "(SELECT * FROM " + rows +
           ", generate_series(1, (SELECT 1)) AS rowq_once OFFSET 0) AS rowq_list";
}

Sql postgres_id_list(const TableSql& t) {
    if (t.table.has_binary_ids()) return "ARRAY(" + t.binary_ids(Parameter::ids) + ")";
    return typed_list(t, Parameter::ids, Role::id);
}

// Skips rows locked by other sessions so that they do not delay the other renewals. Skipped rows
// are returned with their old token.
Statement postgres_renew(const TableSql& t) {
    const std::string lease = t.column(Role::locked_until);
    const Sql held = "SELECT rowq_id, rowq_token FROM " + t.name + " AS rowq_row JOIN " +
                     listed_leases(t) + " ON " + has_listed_lease(t);
    const Sql is_free = t.catalog.ids_may_repeat ? has_listed_lease(t) : has_listed_id(t);
    return t.statement(
        "WITH rowq_free AS MATERIALIZED (" + held +
            t.dialect.row_lock(t.update_of({Role::locked_until})) +
            " OF rowq_row SKIP LOCKED), rowq_renewed AS (UPDATE " + t.name + " SET " + lease +
            " = " + t.lease_time(Parameter::expiry) + " FROM " + postgres_lookup_list("rowq_free") +
            " WHERE " + is_free + " RETURNING rowq_id, " + lease +
            ") TABLE rowq_renewed UNION ALL " + held +
            " WHERE rowq_id <> ALL(ARRAY(SELECT rowq_id FROM rowq_renewed))",
        {Output::id, Output::token});
}

SettlementPlan postgres_settlement_plan(const TableSql& t) {
    auto plan = settlement_plan(t);
    if (t.uses(ClaimStrategy::lease)) plan.batching = settle_by_list(t);
    if (t.uses(ClaimStrategy::row_lock) && t.table.has_ordered_batches() &&
        !t.catalog.ids_may_repeat && !t.has(Role::started_at))
        plan.ack_locked = t.statement(
            ack_joined_with(t) +
            postgres_lookup_list("unnest(" + postgres_id_list(t) + ") AS rowq_asked(rowq_id)") +
            " WHERE " + has_listed_id(t));
    if (!t.dead_letter.empty() && !t.table.moves_dead_letters_to_queue())
        plan.dead_letter = {move_to_dead_letter_table(t)};
    return plan;
}

Statement postgres_update_expired(const TableSql& t, const Sql& assignments, const Sql& condition) {
    const Sql recheck = t.catalog.ids_may_repeat ? " AND (" + condition + ") IS TRUE" : Sql();
    return t.statement(
        "UPDATE " + t.name + " SET " + assignments + " WHERE " + t.id + " = ANY(ARRAY(SELECT " +
        t.id + " FROM " + t.name + where({condition, postgres_is_unguarded(t)}) +
        t.lock_or_skip(t.update_of({Role::locked_until, Role::locked_by, Role::status})) + "))" +
        recheck);
}

// The test takes the lock in shared mode, so that concurrent claims do not see each other as guards.
// Freeing it at once keeps a claim of many expired leases from filling the server's lock table.
Sql postgres_is_unguarded(const TableSql& t) {
    if (!t.table.guards_leases()) return {};
    return "CASE WHEN " + t.column(Role::locked_until) +
           " IS NULL THEN true WHEN pg_try_advisory_lock_shared(" + guard_number(t) +
           ") THEN pg_advisory_unlock_shared(" + guard_number(t) + ") ELSE false END";
}

LeasePlan::Guard postgres_lease_guard(const TableSql& t) {
    const std::string lock =
        "CASE WHEN pg_try_advisory_lock(" + guard_number(t) + ") THEN " + guard_number(t) + " END";
    return {
        .lock = t.select(
            {{lock, Output::lock}}, t.name + " WHERE " + t.id + " = " + Parameter::id + " LIMIT 1"),
        .unlock = t.statement("SELECT pg_advisory_unlock(" + Parameter::lock + ")"),
        .limit_idle_time = t.statement(
            "SELECT set_config('idle_in_transaction_session_timeout', '" +
            std::to_string(std::min<std::int64_t>(t.table.lease().count(), INT32_MAX)) +
            "', true)"),
        .pooled = LeasePlan::Guard::Pooled{
            t.select(
                {{guard_number(t), Output::lock}},
                t.name + " WHERE " + t.id + " = " + Parameter::id + " LIMIT 1"),
            t.statement("SELECT 1 WHERE pg_try_advisory_xact_lock(" + Parameter::lock + ")"),
            t.statement("SELECT 1 FROM pg_advisory_lock(" + Parameter::lock + ")")}};
}

std::string postgres_widest_type(const CatalogColumn* column) {
    if (column == nullptr) return "text";
    std::string type = column->type; // such as "timestamp(3) with time zone"
    if (const auto open = type.find('('); open != std::string::npos)
        type.erase(open, type.find(')') + 1 - open);
    if (type == "character") return "bpchar";
    return type == "smallint" || type == "integer" ? "bigint" : type;
}

} // namespace rowq::detail::sql

#include "operations/sql/explain.hpp"

#include "core/storage/sql/claims/fifo.hpp"
#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/states/job_view.hpp"

namespace rowq::detail::sql {

namespace {

// 1 if the condition is true or empty, and 0 if it is false or NULL.
Sql condition_as_flag(const Sql& condition) {
    return condition.empty() ? "1" : "CASE WHEN " + condition + " THEN 1 ELSE 0 END";
}

std::string column_if_present(const TableSql& t, Role role) {
    return t.has(role) ? t.column(role) : "NULL";
}

std::string lock_and_partition_key(const TableSql& t) {
    return (t.uses(ClaimStrategy::advisory) ? t.lock_key() : "NULL") + ", " +
           column_if_present(t, Role::partition_key);
}

} // namespace

Statement select_claim_columns(const TableSql& t) {
    const auto queue = t.has(Role::queue) ? t.queue_name(t.table.column(Role::queue)) : "NULL";
    return t.statement(
        "SELECT " + condition_as_flag(passes_filter(t)) + ", " + queue + ", " +
        column_if_present(t, Role::status) + ", " + column_if_present(t, Role::locked_until) +
        ", " + lock_and_partition_key(t) + ", " + column_if_present(t, Role::priority) + " FROM " +
        t.name + where({t.id + " = " + Parameter::id}) + " LIMIT 1");
}

std::optional<Statement> select_mistyped_id(const TableSql& t) {
    if (!t.dialect.capabilities().dynamic_types) return std::nullopt;
    return t.statement(
        "SELECT " + t.id + " FROM " + t.name + " WHERE " + t.id + " IN (" + Parameter::lock +
        ", CAST(" + Parameter::lock + " AS BLOB)) LIMIT 1");
}

Statement select_keys(const TableSql& t, std::span<const Id> ids) {
    return t.statement(
        "SELECT " + t.id + ", " + lock_and_partition_key(t) + " FROM " + t.name + " WHERE " +
        id_among(t, ids));
}

Statement select_due_times(const TableSql& t, std::span<const Id> ids) {
    return t.statement(
        "SELECT " + t.id + ", " + queue_of_job(t) + ", " + column_if_present(t, Role::due_at) +
        ", " + column_if_present(t, Role::created_at) + " FROM " + t.name + " WHERE " +
        id_among(t, ids));
}

Statement count_rows_up_to_limit(const TableSql& t) {
    return t.statement(
        "SELECT count(*) FROM (SELECT 1 FROM " + t.name + " LIMIT " + Parameter::limit +
        ") AS rowq_rows");
}

Statement select_front_of_queue(const TableSql& t, bool after_priority) {
    const auto scan = ordered_scan(t);
    const Sql after = after_priority ? t.priority_follows() + Parameter::cursor_priority : Sql();
    return t.statement(
        "SELECT " + t.id + ", " + condition_as_flag(in_state(t, RowState::due)) + ", " +
        column_if_present(t, Role::priority) + " FROM " + t.hinted(t.claim_index().index) +
        where({scan.filter, after, t.table.strict_order() ? may_be_head(t) : is_pending(t)}) +
        scan.order_by + " LIMIT " + Parameter::limit);
}

Statement select_leased_in_group(const TableSql& t) {
    const Sql active = t.column(Role::locked_until) + " > " + t.lease_time(Parameter::now);
    return t.statement(
        "SELECT " + t.id + " FROM " + t.hinted(t.lease_index().index) +
        where({in_queue(t), may_be_leased(t), active}) + " LIMIT 1");
}

std::optional<Statement> select_blocking_dead_status(const TableSql& t) {
    const Sql unblocked = follows_no_dead_job(t);
    if (unblocked.empty()) return std::nullopt;
    TableSql first = t;
    first.name += " AS rowq_first";
    return t.statement(
        "SELECT (SELECT " + t.id + " FROM " +
        first.hinted(choose_status_index(t.dialect, t.table, t.catalog).index) +
        where({t.status_is(Status::dead), in_queue(t), passes_filter(t)}) + " ORDER BY " +
        t.claim_order() + " LIMIT 1) FROM " + t.name + " WHERE " + t.id + " = " + Parameter::id +
        " AND NOT (" + unblocked + ")");
}

} // namespace rowq::detail::sql

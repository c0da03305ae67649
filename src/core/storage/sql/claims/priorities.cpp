#include "core/storage/sql/claims/priorities.hpp"

#include "core/storage/sql/schema/column_types.hpp"

namespace rowq::detail::sql {

namespace {

bool walks_priorities(const TableSql& t) {
    return t.dialect.index_features().recursive_skip_scan && t.scans_by_priority() &&
           !t.table.fifo();
}

// Does not depend on the indexes, because a statement keeps its parameters when they change.
bool lists_priorities(const TableSql& t) {
    const auto* priority = t.find(Role::priority);
    return !t.dialect.index_features().recursive_skip_scan && priority != nullptr &&
           is_integer(*priority) && !t.nullable(Role::priority) && t.sorts_by_due_time() &&
           !t.table.fifo();
}

Sql listed_priorities() { return "(" + Parameter::priorities + "...)"; }

Sql has_unlisted_priority(const TableSql& t) {
    return t.column(Role::priority) + " NOT IN " + listed_priorities() + " OR COALESCE" +
           listed_priorities() + " IS NULL";
}

} // namespace

Sql with_priorities(const TableSql& t, const Sql& queue) {
    const auto first = [&](const Sql& condition) {
        return "(SELECT " + t.column(Role::priority) + " FROM " + t.name +
               where({condition, queue, is_pending(t)}) + " ORDER BY " + t.priority_order() +
               " LIMIT 1)";
    };
    return "WITH RECURSIVE rowq_priorities(rowq_priority, rowq_number) AS (SELECT " + first("") +
           ", 1 UNION ALL SELECT " + first(t.priority_follows() + "rowq_priority") +
           ", rowq_number + 1 FROM rowq_priorities WHERE rowq_priority IS NOT NULL" +
           " AND rowq_number < " + std::to_string(max_priorities) + ") ";
}

// "due_at IS NULL OR due_at <= now" is not one range of an index.
Sql has_due_job(const TableSql& t, const Sql& queue) {
    const auto exists = [&](const Sql& range, DueTime time) {
        return "EXISTS (SELECT 1 FROM " + t.name +
               where({queue, range, is_due(t, time, t.valid_id)}) + ")";
    };
    if (!walks_priorities(t)) return exists({}, DueTime::past_or_null);
    const Sql within = t.column(Role::priority) + " = rowq_priority";
    Sql found = exists(within, DueTime::past);
    if (t.nullable(Role::due_at)) found << " OR " << exists(within, DueTime::null);
    return "EXISTS (" + with_priorities(t, queue) +
           "SELECT 1 FROM rowq_priorities WHERE CASE WHEN rowq_priority IS NULL THEN false WHEN " +
           found + " THEN true WHEN rowq_number = " + std::to_string(max_priorities) + " THEN " +
           exists(t.priority_follows() + "rowq_priority", DueTime::past_or_null) + " END)";
}

Sql skips_listed_priorities(const TableSql& t) {
    if (!lists_priorities(t)) return {};
    return "(" + t.column(Role::priority) + " IN " + listed_priorities() + " AND " +
           has_due_time(t) + " OR " + has_unlisted_priority(t) + ")";
}

Sql skips_delayed_jobs(const TableSql& t) {
    if (!walks_priorities(t)) return skips_listed_priorities(t);
    const Sql all = with_priorities(t, in_queue(t)) + "SELECT rowq_priority FROM rowq_priorities";
    return t.column(Role::priority) + (t.dialect.index_features().may_filter_keys
                                           ? " = ANY(ARRAY(" + all + "))"
                                           : " IN (" + all + ")");
}

// A range of its own costs about as much as reading 20 entries.
std::optional<Statement> select_crowded_priorities(const TableSql& t) {
    if (!lists_priorities(t)) return std::nullopt;
    const auto& named = t.table.filter_column();
    const Sql queues =
        named.empty() ? Sql() : t.queue_name(named) + " IN (" + Parameter::ids + "...)";
    return t.statement(
        "SELECT rowq_priority FROM (SELECT " + t.column(Role::priority) +
        " AS rowq_priority FROM " + t.hinted(t.claim_index().index) +
        where({queues, is_pending(t), "(" + has_unlisted_priority(t) + ")"}) +
        " LIMIT 1000) AS rowq_sample GROUP BY rowq_priority HAVING count(*) >= 20");
}

} // namespace rowq::detail::sql

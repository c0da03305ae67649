// The SQL for FIFO groups that all dialects share.
#include "core/storage/sql/claims/fifo.hpp"

#include "core/storage/sql/states/unique_slots.hpp"

namespace rowq::detail::sql {

namespace {

Sql first_of_group(
    const TableSql& t, std::string_view group, const Sql& column, const Sql& condition) {
    const auto scan = ordered_scan(t, group);
    return "(SELECT " + column + " FROM " + t.hinted_if_skewed(t.claim_index()) +
           where({scan.filter, condition, t.valid_id}) + scan.order_by + " LIMIT 1)";
}

Sql select_with_dead_status(const TableSql& t, std::string_view group, const Sql& condition) {
    TableSql aliased = t;
    aliased.name += " AS rowq_dead";
    return "SELECT " + t.id + " FROM " +
           aliased.hinted(choose_status_index(t.dialect, t.table, t.catalog).index) +
           where({t.status_is(Status::dead), in_queue(t, group), passes_filter(t), condition});
}

// The `group` argument for conditions on a row of subscribed_fifo_groups().
std::string_view subscribed_fifo_group(const TableSql& t) {
    return t.table.all_fifo_groups() ? scanned_fifo_group : "";
}

// A table with one row for each group that the subscription reads.
Sql subscribed_fifo_groups(const TableSql& t) {
    if (!t.table.all_fifo_groups()) return "(SELECT '' AS rowq_group) AS rowq_subscribed";
    if (t.dialect.index_features().loose_scan)
        return "(SELECT DISTINCT " + t.column(Role::queue) + " AS rowq_group FROM " +
               t.hinted(t.claim_index().index) +
               where({in_subscription(t), may_be_head(t, DueTime::any)}) + ") AS rowq_subscribed";
    return "(WITH RECURSIVE rowq_groups(rowq_group) AS (SELECT " + first_group(t, " IS NOT NULL") +
           union_later_groups(t) + ") SELECT rowq_group FROM rowq_groups" +
           where({is_not_dead_letter(t, scanned_fifo_group)}) + ") AS rowq_subscribed";
}

// Whether the group's head is alive and meets `extra`. NULL if the group is empty.
Sql head_is_alive(const TableSql& t, const Sql& extra = {}) {
    const auto group = subscribed_fifo_group(t);
    return "(SELECT " + conjunction({"true", is_pending(t), follows_no_dead_job(t, group), extra}) +
           " FROM " + t.name + " WHERE " + t.id + " = " + head_id(t, group) + " LIMIT 1)";
}

} // namespace

// A search for the first due row would read all of a group's delayed rows, of which there may be
// millions. But within a priority the due rows come first, so if the group's first row is delayed,
// only the later priorities remain. MySQL cannot start a correlated scan there, so it first checks
// that there are any.
Sql head_id(const TableSql& t, std::string_view group) {
    // A statement with hints is regenerated when its index is dropped, and must keep its parameters.
    const bool hints = t.dialect.index_features().hints;
    const bool by_priority =
        hints ? t.has(Role::priority) && t.sorts_by_due_time() && !t.nullable(Role::priority)
              : t.scans_by_priority();
    if (t.table.strict_order() || !by_priority || t.nullable(Role::due_at))
        return first_of_group(t, group, t.id, may_be_head(t));
    const std::string priority = t.column(Role::priority);
    const auto first_due_after = [&](const TableSql& source, const std::string& first) {
        const std::string is_later = t.priority_follows() + first + "." + priority;
        return first_of_group(source, group, t.id, conjunction({is_later, may_be_head(t)}));
    };
    const Sql has_place = conjunction({is_pending(t), is_not_deferred(t)});
    Sql head = "CASE WHEN " + has_due_time(t) + " THEN " + t.id;
    if (!hints) {
        // With this expression in the scan's own select list, PostgreSQL may sort the group.
        const std::string columns = t.id + ", " + priority + ", " + t.column(Role::due_at);
        return "(SELECT " + head + " ELSE " + first_due_after(t, "rowq_first") + " END FROM " +
               first_of_group(t, group, columns, has_place) + " AS rowq_first)";
    }
    // MariaDB has no correlated derived tables.
    TableSql later = t;
    later.name += " AS rowq_later";
    head << " WHEN " << priority << " = (SELECT " << priority << " FROM "
         << later.hinted(t.claim_index().index) << where({in_queue(t, group), is_pending(t)})
         << " ORDER BY " << t.column(Role::queue) << " DESC, " << t.priority_order(true)
         << " LIMIT 1) THEN NULL ELSE " << first_due_after(later, t.name) << " END";
    return first_of_group(t, group, head, has_place);
}

Sql has_due_head(const TableSql& t, std::string_view group) {
    return "EXISTS (SELECT 1 FROM " + t.name +
           where(
               {t.id + " = " + head_id(t, group), is_due(t), is_no_skipped_suspect(t),
                is_not_held(t), follows_no_dead_job(t, group)}) +
           ")";
}

Sql is_claimable_head(const TableSql& t, std::string_view group) {
    return conjunction(
        {t.id + " = " + head_id(t, group), in_queue(t, group), is_claimable(t),
         group_has_no(t, Leases::active_or_expired, group), follows_no_dead_job(t, group)});
}

Sql ended_by(const TableSql& t, Leases leases) {
    return t.lease_time(
        leases == Leases::active ? Parameter::lease_cutoff : Parameter::first_lease);
}

Sql group_has_no(const TableSql& t, Leases leases, std::string_view group) {
    if (!t.uses(ClaimStrategy::lease)) return {};
    const Sql test = " > " + ended_by(t, leases);
    const std::string source = t.hinted_if_skewed(t.lease_index());
    // MySQL 8.0.19 turns the subquery into an antijoin, which ignores the last column of the forced
    // index and reads the group's whole backlog.
    const std::string hint = source != t.name && group.empty() ? "/*+ NO_SEMIJOIN() */ " : "";
    return "NOT EXISTS (SELECT " + hint + "1 FROM " + source +
           where({in_queue(t, group), may_be_leased(t), t.column(Role::locked_until) + test}) + ")";
}

Sql has_expired_lease(const TableSql& t, std::string_view group) {
    return conjunction({in_queue(t, group), is_abandoned(t), has_lease(t)});
}

Sql first_group(const TableSql& t, const Sql& comparison) {
    const std::string group = t.column(Role::queue);
    const Sql unfinished = is_pending(t).empty() ? "true" : is_pending(t);
    const Sql matches = comparison.empty() ? Sql() : group + comparison;
    return "(SELECT " + group + " FROM " + t.name +
           where({unfinished, in_subscription_queue(t), matches}) + " ORDER BY " + group +
           " LIMIT 1)";
}

Sql union_later_groups(const TableSql& t) {
    return " UNION ALL SELECT " + first_group(t, " > rowq_group") +
           " FROM rowq_groups WHERE rowq_group IS NOT NULL";
}

// With priorities, a search for more due jobs could read all delayed ones. So the places begin with
// the head's priority and include delayed jobs, the first of which ends the sequence.
FirstJobs first_jobs(const TableSql& t) {
    std::vector<std::string> selected, order;
    for (const auto& column : t.sort_columns()) {
        order.push_back("rowq_" + std::to_string(order.size() + 1));
        selected.push_back(column.name + " AS " + order.back());
    }
    Sql has_place = may_be_head(t);
    if (t.table.sorts_by_priority() && t.sorts_by_due_time() && !t.nullable(Role::priority) &&
        !t.nullable(Role::due_at)) {
        const std::string priority = t.column(Role::priority);
        has_place = conjunction(
            {may_be_head(t, DueTime::any),
             priority + (t.table.descends(Role::priority) ? " <= " : " >= ") + "(SELECT " +
                 priority + " FROM " + t.name + " WHERE " + t.id + " = " + head_id(t) +
                 " LIMIT 1)"});
    }
    const auto scan = ordered_scan(t);
    // IS TRUE makes the planner look each job up by its id only.
    return {
        "(SELECT " + joined(selected, ", ") + " FROM " + t.hinted(t.claim_index().index) +
            where({scan.filter, has_place, t.valid_id}) + scan.order_by + " LIMIT " +
            Parameter::limit + ") AS rowq_places",
        t.id + " = " + order.back() + " AND (" +
            conjunction(
                {in_queue(t), is_claimable(t), group_has_no(t, Leases::active_or_expired),
                 follows_no_dead_job(t)}) +
            ") IS TRUE",
        " ORDER BY " + t.claim_order(order)};
}

Statement require_finished(const TableSql& t, const Sql& rows) {
    const Sql unfinished = is_pending(t).empty()
                               ? Sql()
                               : "(" + is_pending(t) + " OR " + may_be_leased(t) + ") IS TRUE";
    return t.statement(
        "SELECT (SELECT 1 FROM (SELECT 1 UNION ALL SELECT 2) AS rowq_twice, " +
        conjunction({rows, unfinished}) + ")");
}

// A job that failed_at marks as dead stays in the claim index and remains the head of its group.
// One with a dead status is in another range of that index, which takes a second lookup.

// COALESCE blocks the row if a NULL leaves the order open. It also keeps planners from scanning the
// primary key up to the row, through all finished jobs.
Sql follows_no_dead_job(const TableSql& t, std::string_view group, std::string_view alias) {
    if (!t.table.dead_head_blocks() || !t.table.has(Status::dead)) return {};
    std::vector<std::string> place;
    for (const auto& column : t.sort_columns())
        place.push_back((alias.empty() ? t.name : std::string(alias)) + "." + column.name);
    const Sql precedes =
        "COALESCE((" + t.claim_order() + ") < (" + joined(place, ", ") + "), true)";
    return "(" + select_with_dead_status(t, group, precedes) + " LIMIT 1) IS NULL";
}

Sql unblocked_groups(const TableSql& t) {
    const Sql can_run = conjunction({is_not_skipped(t), has_handler(t)});
    Sql unblocked = head_is_alive(t, can_run);
    // In relaxed order, a group has no head while all its jobs are delayed.
    if (!t.table.strict_order())
        unblocked =
            "COALESCE(" + unblocked + ", " +
            first_of_group(
                t, subscribed_fifo_group(t), "true", conjunction({is_pending(t), can_run})) +
            ")";
    return subscribed_fifo_groups(t) + " WHERE " + unblocked;
}

std::optional<Statement> select_dead_heads(const TableSql& t) {
    if (!t.table.dead_head_blocks()) return std::nullopt;
    const auto group = subscribed_fifo_group(t);
    Sql dead = head_id(t, group);
    if (t.table.has(Status::dead))
        dead = "COALESCE((" + select_with_dead_status(t, group, {}) + " LIMIT 1), " + dead + ")";
    return t.statement(
        "SELECT " + dead + ", rowq_group FROM " + subscribed_fifo_groups(t) + " WHERE NOT " +
            head_is_alive(t) + " LIMIT 100",
        {Output::id, Output::queue});
}

} // namespace rowq::detail::sql

// A job that failed_at marks as dead stays in the claim index and remains the head of its group.
// One with a dead status is in another range of that index, which takes a second lookup.
#include "sql/strict_fifo.hpp"

#include "sql/fifo.hpp"

namespace rowq::detail::sql {

namespace {

Sql select_with_dead_status(const TableSql& t, std::string_view group, const Sql& condition) {
    TableSql aliased = t;
    aliased.name += " AS rowq_dead";
    return "SELECT " + t.id + " FROM " +
           aliased.hinted(choose_status_index(t.dialect, t.table, t.catalog).index) +
           where({t.status_is(Status::dead), in_queue(t, group), passes_filter(t), condition});
}

// The `group` argument for conditions on a row of subscribed_groups().
std::string_view subscribed_group(const TableSql& t) {
    return t.table.all_groups() ? scanned_group : "";
}

// A table with one row for each group that the subscription reads.
Sql subscribed_groups(const TableSql& t) {
    if (!t.table.all_groups()) return "(SELECT '' AS rowq_group) AS rowq_subscribed";
    if (t.dialect.index_features().loose_scan)
        return "(SELECT DISTINCT " + t.column(Role::queue) + " AS rowq_group FROM " +
               t.hinted(t.claim_index().index) + where({in_subscription(t), may_be_head(t)}) +
               ") AS rowq_subscribed";
    return "(WITH RECURSIVE rowq_groups(rowq_group) AS (SELECT " + first_group(t, " IS NOT NULL") +
           union_later_groups(t) + ") SELECT rowq_group FROM rowq_groups" +
           where({is_not_dead_letter(t, scanned_group)}) + ") AS rowq_subscribed";
}

// Whether the group's head is alive and meets `extra`. NULL if the group is empty.
Sql head_is_alive(const TableSql& t, const Sql& extra = {}) {
    const auto group = subscribed_group(t);
    return "(SELECT " + conjunction({"true", is_pending(t), follows_no_dead_job(t, group), extra}) +
           " FROM " + t.name + " WHERE " + t.id + " = " + head_id(t, group) + " LIMIT 1)";
}

} // namespace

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
    return subscribed_groups(t) + " WHERE " + head_is_alive(t, is_not_skipped(t));
}

std::optional<Statement> select_dead_heads(const TableSql& t) {
    if (!t.table.dead_head_blocks()) return std::nullopt;
    const auto group = subscribed_group(t);
    Sql dead = head_id(t, group);
    if (t.table.has(Status::dead))
        dead = "COALESCE((" + select_with_dead_status(t, group, {}) + " LIMIT 1), " + dead + ")";
    return t.statement(
        "SELECT " + dead + ", rowq_group FROM " + subscribed_groups(t) + " WHERE NOT " +
            head_is_alive(t) + " LIMIT 100",
        {Output::id, Output::queue});
}

} // namespace rowq::detail::sql

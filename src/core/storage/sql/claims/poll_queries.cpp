// The inspection statements that all dialects share.
#include "core/storage/sql/claims/poll_queries.hpp"

#include "core/storage/sql/claims/fifo.hpp"
#include "core/storage/sql/claims/priorities.hpp"

namespace rowq::detail::sql {

namespace {

std::optional<Statement> select_unknown_kinds(const TableSql& t) {
    if (t.table.claimed_kinds().empty()) return std::nullopt;
    // One key that waits may have millions of due jobs, so this looks only at the first.
    return t.select(
        {{t.as_text(t.column(Role::kind)), Output::kind}},
        "(SELECT " + t.column(Role::kind) + " FROM " + t.hinted_if_skewed(t.claim_index()) +
            where({in_subscription(t), is_pending(t), has_due_time(t), skips_delayed_jobs(t)}) +
            " LIMIT 1000) AS rowq_due WHERE NOT " + has_handler(t) + " LIMIT 100");
}

std::optional<Statement> due_queues_of_any_kind(const TableSql& t, const DueQueues& due_queues) {
    if (t.table.claimed_kinds().empty()) return std::nullopt;
    TableSpec table = t.table;
    table.claim_any_kind();
    return t.statement(
        due_queues({t.dialect, table, t.catalog, t.dead_letter, t.valid_id}), {Output::seen});
}

} // namespace

InspectionPlan inspection_plan(
    const TableSql& t, const DueQueues& due_queues, ResultColumns row_columns) {
    row_columns.insert(row_columns.begin(), {t.id, Output::id});
    if (t.uses(ClaimStrategy::lease))
        row_columns.push_back({t.column(Role::locked_until), Output::token});
    Sql unfinished =
        t.hinted_if_skewed(t.claim_index()) + where(
                                                  {"true", in_subscription(t), is_pending(t),
                                                   is_not_skipped(t), has_handler(t), t.valid_id});
    if (t.table.strict_order() || (t.table.fifo() && !has_handler(t).empty()))
        unfinished = unblocked_groups(t);
    if (t.table.writes_running()) {
        const Sql running =
            t.hinted(t.lease_index().index) + where(
                                                  {in_subscription(t), may_be_leased(t),
                                                   t.column(Role::locked_until) + " IS NOT NULL"});
        unfinished = "(SELECT 1) AS rowq_one WHERE EXISTS (SELECT 1 FROM " + unfinished +
                     ") OR EXISTS (SELECT 1 FROM " + running + ")";
    }
    return {
        .find_row = t.select(
            row_columns, t.name + where({t.id + " = " + Parameter::id, t.has_incarnation()})),
        .due_queues = t.statement(due_queues(t), {Output::seen}),
        .unfinished = t.select({{"1", Output::seen}}, unfinished + " LIMIT 1"),
        .dead_heads = select_dead_heads(t),
        .unknown_kinds = select_unknown_kinds(t),
        .due_queues_of_any_kind = due_queues_of_any_kind(t, due_queues),
        .crowded_priorities = select_crowded_priorities(t)};
}

// The order only leads the planner to the claim index. It would mislead planners that need hints.
Statement select_due_ids(const TableSql& t) {
    const auto scan = t.table.all_fifo_groups()
                          ? OrderedScan{in_subscription(t), " ORDER BY " + t.column(Role::queue)}
                          : ordered_scan(t);
    const Sql limit = " LIMIT " + Parameter::limit;
    const std::string select = "SELECT " + t.id + " FROM " + t.name;
    Sql due = select + where({scan.filter, is_claimable(t), skips_listed_priorities(t)}) +
              (t.dialect.index_features().hints ? "" : scan.order_by) + limit;
    if (t.table.writes_running())
        due = "SELECT * FROM (" + due + ") AS rowq_due UNION ALL " + select +
              where({in_subscription(t), is_abandoned(t)}) + limit;
    return t.statement(due, {Output::id});
}

Statement select_next_due_time(const TableSql& t) {
    const std::string due = t.column(Role::due_at);
    const Sql is_later = due + " > " + t.time(Role::due_at, Parameter::now);
    return t.select(
        {{due, Output::due_at}}, t.name + where({in_subscription(t), is_pending(t), is_later}) +
                                     " ORDER BY " + due + " LIMIT 1");
}

Sql select_due_queues(const TableSql& t, const Sql& numbered) {
    const auto& named = t.table.filter_column();
    const Sql queue = named.empty() ? in_subscription(t) : t.queue_name(named) + " = rowq_group";
    Sql has_work = has_due_job(t, queue);
    if (t.table.writes_running())
        has_work << " OR EXISTS (SELECT 1 FROM " << t.name << where({queue, is_abandoned(t)})
                 << ")";
    return "SELECT rowq_number FROM (" + numbered + ") AS rowq_groups WHERE " + has_work;
}

} // namespace rowq::detail::sql

// The inspection statements that all dialects share.
#include "sql/poll_queries.hpp"

namespace rowq::detail::sql {

InspectionPlan inspection_plan(
    const TableSql& t, const Sql& due_queues, ResultColumns row_columns) {
    row_columns.insert(row_columns.begin(), {t.id, Output::id});
    if (t.uses(ClaimStrategy::lease))
        row_columns.push_back({t.column(Role::locked_until), Output::token});
    const Sql unfinished =
        t.hinted_if_skewed(t.claim_index()) +
        where({"true", in_subscription(t), is_unfinished(t), is_not_skipped(t), t.valid_id});
    return {
        .find_row = t.select(row_columns, t.name + " WHERE " + t.id + " = " + Parameter::id),
        .due_queues = t.statement(due_queues, {Output::seen}),
        .unfinished = t.select({{"1", Output::seen}}, unfinished + " LIMIT 1")};
}

Sql select_due_queues(const TableSql& t, const Sql& numbered) {
    const auto& named = t.table.filter_column();
    const Sql queue = named.empty() ? in_subscription(t) : t.dialect.quote(named) + " = rowq_group";
    return "SELECT rowq_number FROM (" + numbered +
           ") AS rowq_groups WHERE EXISTS (SELECT 1 FROM " + t.name +
           where({queue, is_due(t, DueTime::past_or_null, t.valid_id)}) + ")";
}

} // namespace rowq::detail::sql

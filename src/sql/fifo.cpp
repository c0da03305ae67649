// The SQL for FIFO groups that all dialects share.
#include "sql/fifo.hpp"

#include "sql/strict_fifo.hpp"

namespace rowq::detail::sql {

Sql head_id(const TableSql& t, std::string_view group) {
    const auto scan = ordered_scan(t, group);
    return "(SELECT " + t.id + " FROM " + t.hinted_if_skewed(t.claim_index()) +
           where({scan.filter, may_be_head(t), t.valid_id}) + scan.order_by + " LIMIT 1)";
}

Sql has_due_head(const TableSql& t, std::string_view group) {
    return "EXISTS (SELECT 1 FROM " + t.name +
           where({t.id + " = " + head_id(t, group), is_due(t), follows_no_dead_job(t, group)}) +
           ")";
}

Sql is_claimable_head(const TableSql& t, std::string_view group) {
    return conjunction(
        {t.id + " = " + head_id(t, group), in_queue(t, group), is_claimable(t),
         group_has_no(t, Leases::active_or_expired, group), follows_no_dead_job(t, group)});
}

Sql group_has_no(const TableSql& t, Leases leases, std::string_view group) {
    if (!t.uses(ClaimStrategy::lease)) return {};
    const Sql test =
        leases == Leases::active ? " > " + t.lease_time(Parameter::lease_cutoff) : " IS NOT NULL";
    const std::string source = t.hinted_if_skewed(t.lease_index());
    // MySQL 8.0.19 turns the subquery into an antijoin, which ignores the last column of the forced
    // index and reads the group's whole backlog.
    const std::string hint = source != t.name && group.empty() ? "/*+ NO_SEMIJOIN() */ " : "";
    return "NOT EXISTS (SELECT " + hint + "1 FROM " + source +
           where({in_queue(t, group), may_be_leased(t), t.column(Role::locked_until) + test}) + ")";
}

Sql has_expired_lease(const TableSql& t, std::string_view group) {
    return conjunction({in_queue(t, group), is_abandoned(t)});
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

} // namespace rowq::detail::sql

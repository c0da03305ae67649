// PostgreSQL: FIFO claims. A group's lock is a transaction-level advisory lock on a hash of the
// group name and the table's OID. Settings tell the claim which groups are locked, because it must
// be a separate statement: it needs a new snapshot to see what the previous lock holder committed.
#include "sql/postgres/fifo.hpp"

#include "sql/fifo.hpp"
#include "sql/postgres/lists.hpp"
#include "sql/postgres/partitions.hpp"
#include "sql/postgres/settle_and_renew.hpp"
#include "sql/settlement.hpp"

namespace rowq::detail::sql {

namespace {

constexpr const char* group_is_locked = "current_setting('rowq.group_taken') = 'true'";

// NULLIF is needed because the setting reads as '' once an earlier transaction has set it.
std::string locked_groups(const TableSql& t) {
    return "CAST(NULLIF(current_setting('rowq.groups', true), '') AS " +
           postgres_widest_type(t.catalog.find(t.table.column(Role::queue))) + "[])";
}

Sql try_group_xact_lock(const TableSql& t, const Sql& group) {
    Sql text = "pg_try_advisory_xact_lock(hashtextextended(";
    if (t.table.queue_column() != nullptr)
        text << "CAST(" << Parameter::subscription_queue << " AS text) || ' ' || ";
    return text + "CAST(" + group + " AS text), CAST(CAST(" + literal(t.name) +
           " AS regclass) AS bigint)))";
}

// Scans the FIFO `groups` and locks up to `limit` of those whose first job can be claimed.
Statement lock_free_groups(const TableSql& t, const Sql& groups) {
    const Sql free = conjunction(
        {has_due_head(t, scanned_group), group_has_no(t, Leases::active, scanned_group)});
    const Sql locked =
        "CASE WHEN " + free + " THEN " + try_group_xact_lock(t, scanned_group) + " END";
    return t.statement(
        "WITH RECURSIVE rowq_groups(rowq_group) AS (" + groups +
            "), rowq_free AS MATERIALIZED (SELECT rowq_group FROM rowq_groups" +
            where({is_not_dead_letter(t, scanned_group), locked}) + " LIMIT " + Parameter::limit +
            ") SELECT rowq_group FROM rowq_free WHERE (SELECT set_config('rowq.groups',"
            " CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL",
        {Output::queue});
}

} // namespace

std::vector<Statement> postgres_fifo_setup(const TableSql& t) {
    std::vector<Statement> setup;
    if (!t.table.all_groups())
        setup.push_back(t.statement(
            "SELECT set_config('rowq.group_taken', CAST(" +
            try_group_xact_lock(t, Parameter::queue) + " AS text), true)"));
    if (!t.uses(ClaimStrategy::lease)) return setup;
    const Sql expired = t.table.all_groups() ? has_expired_lease(t, "ANY(" + locked_groups(t) + ")")
                                             : conjunction({has_expired_lease(t), group_is_locked});
    // Locked rows are skipped, because their holder is settling or renewing them.
    setup.push_back(postgres_update_expired(t, clear_lease(t), expired));
    return setup;
}

Sql postgres_due_heads(const TableSql& t, const Sql& columns, const Sql& locking) {
    const Sql select = "SELECT " + columns + " FROM " + t.name;
    if (!t.table.all_groups())
        return select + where({is_claimable_head(t), group_is_locked}) + locking;
    return "SELECT rowq_head.* FROM unnest(" + locked_groups(t) +
           ") AS rowq_listed(rowq_group) CROSS JOIN LATERAL (" + select +
           where({is_claimable_head(t, scanned_group)}) + locking + ") AS rowq_head";
}

GroupScan postgres_group_scan(const TableSql& t) {
    return RecursiveGroupScan{
        lock_free_groups(t, first_group(t, "") + union_later_groups(t)),
        lock_free_groups(t, first_group(t, " > " + Parameter::queue) + union_later_groups(t))};
}

Statement postgres_check_group(const TableSql& t) {
    return lock_free_groups(t, first_group(t, " = " + Parameter::queue));
}

SequencePlan postgres_sequence_plan(const TableSql& t, const Sql& locking) {
    const auto first = first_jobs(t);
    const auto columns = t.job_columns();
    const bool scans = t.table.all_groups();
    SequencePlan plan{
        postgres_fifo_setup(t),
        t.statement(
            "SELECT rowq_job.* FROM " + first.places + " LEFT JOIN LATERAL (SELECT " +
                expressions(columns) + " FROM " + t.name +
                where({first.is_claimable, scans ? "" : group_is_locked}) + " LIMIT 1" + locking +
                ") AS rowq_job ON true" + first.order_by,
            outputs(columns))};
    if (!t.uses(ClaimStrategy::lease)) return plan;
    if (scans) plan.setup = {postgres_update_expired(t, clear_lease(t), has_expired_lease(t))};
    plan.lease = t.statement(
        "UPDATE " + t.name + " SET " + t.set_lease() + " FROM " +
        postgres_lookup_list("unnest(" + postgres_id_list(t) + ") AS rowq_asked(rowq_id)") +
        where({t.id + postgres_is_listed, postgres_require_unique_id(t, "rowq_id")}));
    return plan;
}

} // namespace rowq::detail::sql

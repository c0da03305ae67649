// SQLite: statements that claim jobs and renew leases. Claims read due rows as ranges of the claim
// index, to avoid scanning delayed rows and rows before the cursor.
#include "core/storage/sql/sqlite/claim_plan.hpp"

#include "core/storage/sql/claims/fifo.hpp"
#include "core/storage/sql/claims/key_survey.hpp"
#include "core/storage/sql/claims/poll_queries.hpp"
#include "core/storage/sql/claims/settlement.hpp"

#include <algorithm>

namespace rowq::detail::sql {

namespace { namespace sqlite {

// Lease claims do not reread their candidates, so they select the job data here.
ResultColumns candidate_columns(const TableSql& t) {
    const ResultColumns only_id{{t.id, Output::id}};
    auto columns = t.uses(ClaimStrategy::lease) ? t.job_columns() : only_id;
    if (t.uses(ClaimStrategy::advisory)) columns.push_back({t.lock_key(), Output::key});
    if (t.table.all_fifo_groups() && t.uses(ClaimStrategy::row_lock))
        columns.push_back(t.group_column());
    return t.with_crash_marker(t.with_sort_key(columns));
}

// -9e999 replaces a NULL cursor value: like NULL, it sorts before values of every type.
Sql after_nullable(Parameter cursor) { return " > COALESCE(" + cursor + ", -9e999)"; }

// In descending order NULL comes last. If the column cannot be NULL, a NULL cursor is the start,
// for which a blob stands: it sorts above all numbers and texts.
Sql after_priority(const TableSql& t) {
    const std::string priority = t.column(Role::priority);
    constexpr auto cursor = Parameter::cursor_priority;
    if (!t.table.descends(Role::priority)) return priority + after_nullable(cursor);
    if (!t.nullable(Role::priority)) return priority + " < COALESCE(" + cursor + ", x'ff')";
    return "COALESCE(" + priority + ", -9e999) < " + cursor;
}

// Selects an index range: the rows that match the cursor in the first `equal` sort columns and, if
// `after`, exceed it in the next.
Sql select_range(const TableSql& t, std::size_t equal, bool after, DueTime time) {
    const auto order = t.sort_columns();
    std::vector<Sql> range;
    for (std::size_t i = 0; i < equal; ++i)
        range.push_back(order[i].name + " IS " + order[i].cursor);
    const auto& [role, name, cursor] = order[equal];
    const bool not_null = role == Role::id || !t.nullable(role);
    if (after && role == Role::priority)
        range.push_back(after_priority(t));
    else if (after)
        range.push_back(name + (not_null ? " > " + cursor : after_nullable(cursor)));
    return "SELECT " + expressions(candidate_columns(t)) + " FROM " + t.name +
           where({conjunction(range), in_queue(t), is_claimable(t, time, t.valid_id)}) +
           " ORDER BY " + t.claim_order() + " LIMIT " + Parameter::limit;
}

Statement union_of(const TableSql& t, const std::vector<Sql>& ranges) {
    const Sql all = "SELECT * FROM (" + separated(ranges, ") UNION ALL SELECT * FROM (") +
                    ") LIMIT " + Parameter::limit;
    return t.statement(ranges.size() == 1 ? ranges.front() : all, outputs(candidate_columns(t)));
}

// The id that an element of json_each() stands for.
std::string listed_id(const TableSql& t, const std::string& element = "value") {
    return t.table.has_binary_ids() ? "rowq_uuid_bytes(" + element + ")" : element;
}

// GROUP BY merges different spellings of an id. File-lock claims read all chosen rows, because any
// number of them may be locked.
Statement select_chosen(const TableSql& t) {
    return t.select(
        candidate_columns(t),
        "(SELECT key AS rowq_rank, " + listed_id(t) + " AS rowq_id FROM json_each(" +
            Parameter::chosen_ids + ")) CROSS JOIN " + t.name +
            where({t.id + " = rowq_id", in_queue(t), is_claimable(t), t.valid_id}) + " GROUP BY " +
            t.id + " ORDER BY min(rowq_rank)" +
            (t.uses(ClaimStrategy::lease) ? " LIMIT " + Parameter::limit : Sql()));
}

CandidateScan candidates(const TableSql& t) {
    if (t.table.has_custom_claim()) return {select_chosen(t)};
    if (t.table.fifo())
        return {t.select(candidate_columns(t), t.name + where({is_claimable_head(t)}))};
    const auto order = t.sort_columns();
    const auto due_time = [&](std::size_t equal) {
        if (!t.sorts_by_due_time()) return DueTime::past_or_null;
        if (order[equal].role == Role::id) return DueTime::any;
        return order[equal].role == Role::priority ? DueTime::past_or_null : DueTime::past;
    };
    const std::size_t fixed = t.scans_by_priority() ? 1 : 0;
    std::vector<Sql> from_head, after_cursor;
    if (order[fixed].role == Role::due_at && t.nullable(Role::due_at))
        from_head.push_back(select_range(t, fixed, false, DueTime::null));
    from_head.push_back(select_range(t, fixed, false, due_time(fixed)));
    for (std::size_t equal = order.size(); equal-- > fixed;)
        after_cursor.push_back(select_range(t, equal, true, due_time(equal)));
    CandidateScan scan{union_of(t, from_head), union_of(t, after_cursor)};
    if (fixed == 0) return scan;
    const std::string priority = t.column(Role::priority);
    const Sql later = where({after_priority(t), in_queue(t), is_pending(t)});
    scan.next_priority = t.select(
        {{priority, Output::priority}},
        t.name + later + " ORDER BY " + t.priority_order() + " LIMIT 1");
    return scan;
}

// CROSS JOIN fixes the join order, so SQLite does one lookup by id per list element.
Statement recheck(const TableSql& t) {
    auto columns = t.job_columns();
    if (t.uses(ClaimStrategy::advisory)) columns.push_back({t.lock_key(), Output::key});
    const std::string group = t.table.all_fifo_groups() ? "rowq_row." + t.column(Role::queue) : "";
    const Sql is_head = t.table.fifo() ? t.id + " = " + head_id(t, group) : Sql();
    return t.select(
        columns, "(SELECT " + listed_id(t) + " AS rowq_id FROM json_each(" + Parameter::ids +
                     ")) CROSS JOIN " + t.name + (group.empty() ? "" : " AS rowq_row") +
                     where(
                         {t.id + " = rowq_id", in_queue(t, group), is_claimable(t), is_head,
                          follows_no_dead_job(t, group, group.empty() ? "" : "rowq_row")}));
}

Statement update_listed(const TableSql& t, const Sql& assignments) {
    return t.statement(
        "UPDATE " + t.name + " SET " + assignments + " WHERE " + t.id + " IN (SELECT " +
        listed_id(t) + " FROM json_each(" + Parameter::ids + "))");
}

// Takes no locks: SQLite has a single writer, and file locks are acquired later.
std::optional<FifoGroupScan> fifo_group_scan(const TableSql& t) {
    if (!t.table.all_fifo_groups()) return std::nullopt;
    const Sql free = where(
        {is_not_dead_letter(t, scanned_fifo_group), has_due_head(t, scanned_fifo_group),
         group_has_no(t, Leases::active, scanned_fifo_group)});
    const auto scan = [&](const Sql& start) {
        return t.statement(
            "WITH RECURSIVE rowq_groups(rowq_group) AS (SELECT " + first_group(t, start) +
                union_later_groups(t) + ") SELECT rowq_group FROM rowq_groups" + free + " LIMIT " +
                Parameter::limit,
            {Output::queue});
    };
    return RecursiveFifoGroupScan{
        scan(" IS NOT NULL"), scan(" > " + Parameter::queue),
        t.statement(
            "SELECT rowq_group FROM (" + select_listed_keys(t, Role::queue, scanned_fifo_group) +
                ")" + free + " LIMIT " + Parameter::limit,
            {Output::queue})};
}

// The lists are materialised, or one would be parsed again for each element of the other.
Statement renew(const TableSql& t) {
    const std::string lease = t.column(Role::locked_until);
    return t.statement(
        "WITH rowq_ids AS MATERIALIZED (SELECT key, value FROM json_each(" + Parameter::ids +
            ")), rowq_tokens AS MATERIALIZED (SELECT key, value FROM json_each(" +
            Parameter::tokens + ")) UPDATE " + t.name + " SET " + lease + " = " +
            t.lease_time(Parameter::expiry) + " WHERE (" + t.id + ", " + lease + ") IN (SELECT " +
            listed_id(t, "i.value") + ", t.value FROM rowq_ids AS i JOIN rowq_tokens AS t" +
            " ON t.key = i.key) RETURNING " + t.id + ", " + lease,
        {Output::id, Output::token});
}

std::vector<Statement> claim_setup(const TableSql& t) {
    if (!t.table.fifo() || !t.uses(ClaimStrategy::lease)) return {};
    return {t.statement(
        "UPDATE " + t.name + " SET " + end_expired_lease(t) + where({has_expired_lease(t)}))};
}

SequencePlan sequence_plan(const TableSql& t) {
    const auto first = first_jobs(t);
    SequencePlan plan{
        claim_setup(t),
        t.select(
            t.with_crash_marker(t.job_columns()),
            first.places + " LEFT JOIN " + t.name + " ON " + first.is_claimable + first.order_by)};
    if (t.uses(ClaimStrategy::lease)) plan.lease = update_listed(t, t.set_lease());
    return plan;
}

ClaimPlan claim_plan(const TableSql& t) {
    if (t.uses(ClaimStrategy::lease)) {
        const LeasePlan::SelectUpdate method{claim_setup(t), update_listed(t, t.set_lease())};
        LeasePlan plan{
            method, candidates(t), fifo_group_scan(t), LeasePlan::RenewReturning{renew(t)}};
        if (t.table.writes_running())
            plan.requeue_expired = t.statement(
                "UPDATE " + t.name + " SET " + set_requeued(t) +
                where({in_subscription(t), is_abandoned(t)}));
        if (t.table.strict_order())
            plan.clear_expired = t.statement(
                "UPDATE " + t.name + " SET " + clear_lease(t) + where({is_abandoned_job(t)}));
        return plan;
    }
    FileLockPlan plan{candidates(t), fifo_group_scan(t), recheck(t), std::nullopt};
    if (t.uses(ClaimStrategy::advisory) && t.has(Role::attempt))
        plan.count_attempts = update_listed(t, t.set_next_attempt());
    return plan;
}

}} // namespace ::sqlite

QueuePlan sqlite_plan(TableSql t) {
    // The catalog lists the rowid order as a pseudo-index. An id that is the rowid is always valid.
    const auto rowid = std::ranges::find(t.catalog.indexes, "(rowid)", &CatalogIndex::name);
    const bool has_rowid = rowid != t.catalog.indexes.end();
    if (t.table.has_binary_ids())
        t.valid_id = "(typeof(" + t.id + ") = 'blob' AND length(" + t.id + ") > 0)";
    else if (!has_rowid || rowid->columns.front() != t.table.column(Role::id))
        t.valid_id = "rowq_is_id(" + t.id + ")";
    const Sql queues =
        "SELECT key AS rowq_number, value AS rowq_group FROM json_each(" + Parameter::ids + ")";
    auto inspection =
        inspection_plan(t, [&](const TableSql& of) { return select_due_queues(of, queues); });
    if (!t.valid_id.empty()) {
        const Sql invalid = is_claimable(t, DueTime::past_or_null, "NOT " + t.valid_id);
        inspection.invalid_ids = t.statement(
            "SELECT count(*) OVER (), " + Sql(has_rowid ? "rowid" : "NULL") + " FROM " + t.name +
            where({in_subscription(t), invalid}) + " LIMIT 5");
    }
    QueuePlan plan{sqlite::claim_plan(t), settlement_plan(t), std::move(inspection)};
    if (t.table.has_ordered_batches()) plan.sequences = sqlite::sequence_plan(t);
    return plan;
}

} // namespace rowq::detail::sql

// PostgreSQL: statements that claim jobs. Aliases start with rowq_ to avoid collisions with the
// user's table and column names.
#include "core/storage/sql/postgres/claim_plan.hpp"

#include "core/storage/sql/claims/custom_sql.hpp"
#include "core/storage/sql/claims/fifo.hpp"
#include "core/storage/sql/claims/key_survey.hpp"
#include "core/storage/sql/claims/poll_queries.hpp"
#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/claims/priorities.hpp"
#include "core/storage/sql/claims/settlement.hpp"
#include "core/storage/sql/postgres/partitions.hpp"
#include "core/storage/sql/postgres/settle_and_renew.hpp"
#include "core/storage/sql/schema/column_types.hpp"

#include <algorithm>
#include <functional>

namespace rowq::detail::sql {

namespace { namespace postgres {

struct DueRange {
    Sql condition;
    DueTime time = DueTime::past_or_null;
};

// One SELECT per range, combined with UNION ALL.
Sql select_due_ranges(
    const TableSql& t, const Sql& columns, const Sql& locking,
    const std::vector<DueRange>& ranges) {
    const auto scan = ordered_scan(t);
    std::vector<Sql> parts;
    for (const auto& [condition, time] : ranges) {
        Sql select =
            "SELECT " + columns + " FROM " + t.name +
            where({condition, scan.filter, is_claimable(t, time), postgres_is_unguarded(t)}) +
            scan.order_by + " LIMIT " + Parameter::limit + locking;
        if (ranges.size() == 1) return select;
        parts.push_back(
            "SELECT * FROM (" + select + ") AS rowq_range" + std::to_string(parts.size() + 1));
    }
    return separated(parts, " UNION ALL ") + " LIMIT " + Parameter::limit;
}

// Limits `ranges` to the cursor's priority, and adds one for the less urgent priorities.
std::vector<DueRange> within_and_after_priority(const TableSql& t, std::vector<DueRange> ranges) {
    if (!t.has(Role::priority)) return ranges;
    for (auto& range : ranges)
        range.condition =
            t.equals(Role::priority, Parameter::cursor_priority) + " AND " + range.condition;
    ranges.push_back({t.priority_follows() + Parameter::cursor_priority});
    return ranges;
}

// A NULL due_at sorts last but never compares as greater, so such rows need their own ranges:
// one for a cursor that is among them, and one for a cursor that is before them.
std::vector<DueRange> ranges_after_nullable_cursor(const TableSql& t) {
    const auto cast = [&](Parameter parameter, Role role) {
        return "CAST(" + parameter + " AS " +
               postgres_widest_type(t.catalog.find(t.table.column(role))) + ")";
    };
    const Sql time = cast(Parameter::cursor_order, Role::due_at);
    const Sql later = "(" + t.column(Role::due_at) + ", " + t.id + ") > (" +
                      Parameter::cursor_order + ", " + Parameter::cursor_id + ")";
    const Sql among_nulls = t.id + " > CASE WHEN " + time + " IS NULL THEN " +
                            cast(Parameter::cursor_id, Role::id) + " END";
    return within_and_after_priority(
        t, {{later, DueTime::past},
            {among_nulls, DueTime::null},
            {time + " IS NOT NULL", DueTime::null}});
}

// Looks up the chosen ids one by one. GROUP BY merges different spellings of an id, and IS TRUE
// makes the planner look each row up by id only.
Sql select_chosen_rows(const TableSql& t, const Sql& columns, const Sql& locking) {
    const Sql list = t.table.has_binary_ids() ? "ARRAY(" + t.binary_ids(Parameter::chosen_ids) + ")"
                                              : "CAST(" + Parameter::chosen_ids + " AS " +
                                                    postgres_widest_type(t.find(Role::id)) + "[])";
    return "SELECT rowq_row.* FROM (SELECT rowq_choice FROM unnest(" + list +
           ") WITH ORDINALITY AS rowq_list(rowq_choice, rowq_rank) GROUP BY rowq_choice" +
           " ORDER BY min(rowq_rank)) AS rowq_chosen CROSS JOIN LATERAL (SELECT " + columns +
           " FROM " + t.name + " WHERE " + t.id + " = rowq_choice AND (" +
           conjunction({in_queue(t), is_claimable(t), postgres_is_unguarded(t)}) +
           ") IS TRUE LIMIT 1" + locking + ") AS rowq_row LIMIT " + Parameter::limit;
}

// Selects `columns` of the first `limit` due rows, if possible without reading delayed ones.
// "due_at IS NULL OR due_at <= now" is not one index range, so the query reads the two
// ranges separately. Across several priorities, the condition filters an ordered scan instead.
Sql due_rows(const TableSql& t, const Sql& columns, const Sql& locking) {
    if (t.table.has_custom_claim()) return select_chosen_rows(t, columns, locking);
    const auto select = [&](const Sql& condition, DueTime time) {
        return select_due_ranges(t, columns, locking, {{condition, time}});
    };
    // The key is matched as a range, so a narrower scan would still read to the end of the key.
    if (t.table.reads_by_key()) return select("", DueTime::past_or_null);
    const bool nullable = t.sorts_by_due_time() && t.nullable(Role::due_at);
    if (!t.scans_by_priority()) {
        if (!nullable || t.has(Role::priority)) return select("", DueTime::past_or_null);
        return "SELECT * FROM (" + select("", DueTime::past) +
               ") AS rowq_first UNION ALL SELECT * FROM (" + select("", DueTime::null) +
               ") AS rowq_second LIMIT " + Parameter::limit;
    }
    const std::string priority = t.column(Role::priority);
    std::vector<DueRange> ranges{{priority + " = rowq_priority", DueTime::past}};
    if (nullable) ranges.push_back({priority + " = rowq_priority", DueTime::null});
    const Sql rest = t.priority_follows() +
                     "(SELECT rowq_priority FROM rowq_priorities WHERE rowq_number = " +
                     std::to_string(max_priorities) + ")";
    return with_priorities(t, in_queue(t)) +
           "SELECT * FROM (SELECT rowq_row.* FROM rowq_priorities CROSS JOIN LATERAL (" +
           select_due_ranges(t, columns, locking, ranges) +
           ") AS rowq_row) AS rowq_first UNION ALL SELECT * FROM (" +
           select(rest, DueTime::past_or_null) + ") AS rowq_rest LIMIT " + Parameter::limit;
}

Sql due_rows_after(const TableSql& t, const Sql& columns, const Sql& locking) {
    if (t.sorts_by_due_time() && t.nullable(Role::due_at))
        return select_due_ranges(t, columns, locking, ranges_after_nullable_cursor(t));
    // A row comparison has one direction, so it cannot include a descending priority.
    std::vector<Sql> names, cursor;
    for (const auto& column : t.sort_columns()) {
        if (t.table.descends(column.role)) continue;
        names.emplace_back(column.name);
        cursor.emplace_back(column.cursor);
    }
    std::vector<DueRange> ranges{
        {"(" + separated(names, ", ") + ") > (" + separated(cursor, ", ") + ")"}};
    if (t.table.descends(Role::priority)) ranges = within_and_after_priority(t, std::move(ranges));
    return select_due_ranges(t, columns, locking, ranges);
}

// A FIFO group's lock is a transaction-level advisory lock on a hash of the
// group name and the table's OID. Settings tell the claim which groups are locked, because it must
// be a separate statement: it needs a new snapshot to see what the previous lock holder committed.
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
        {has_due_head(t, scanned_fifo_group), group_has_no(t, Leases::active, scanned_fifo_group)});
    const Sql locked =
        "CASE WHEN " + free + " THEN " + try_group_xact_lock(t, scanned_fifo_group) + " END";
    return t.statement(
        "WITH RECURSIVE rowq_groups(rowq_group) AS (" + groups +
            "), rowq_free AS MATERIALIZED (SELECT rowq_group FROM rowq_groups" +
            where({is_not_dead_letter(t, scanned_fifo_group), locked}) + " LIMIT " +
            Parameter::limit +
            ") SELECT rowq_group FROM rowq_free WHERE (SELECT set_config('rowq.groups',"
            " CAST(array_agg(rowq_group) AS text), true) FROM rowq_free) IS NOT NULL",
        {Output::queue});
}

// Before a FIFO claim: locks the group, unless a group scan does, and ends any expired leases.
std::vector<Statement> fifo_setup(const TableSql& t) {
    std::vector<Statement> setup;
    if (!t.table.all_fifo_groups())
        setup.push_back(t.statement(
            "SELECT set_config('rowq.group_taken', CAST(" +
            try_group_xact_lock(t, Parameter::queue) + " AS text), true)"));
    if (!t.uses(ClaimStrategy::lease)) return setup;
    const Sql expired = t.table.all_fifo_groups()
                            ? has_expired_lease(t, "ANY(" + locked_groups(t) + ")")
                            : conjunction({has_expired_lease(t), group_is_locked});
    // Locked rows are skipped, because their holder is settling or renewing them.
    setup.push_back(postgres_update_expired(t, end_expired_lease(t), expired));
    return setup;
}

// Selects the claimable head of each group that the setup or the group scan has locked.
Sql due_heads(const TableSql& t, const Sql& columns, const Sql& locking) {
    const Sql select = "SELECT " + columns + " FROM " + t.name;
    if (!t.table.all_fifo_groups())
        return select + where({is_claimable_head(t), group_is_locked}) + locking;
    return "SELECT rowq_head.* FROM unnest(" + locked_groups(t) +
           ") AS rowq_listed(rowq_group) CROSS JOIN LATERAL (" + select +
           where({is_claimable_head(t, scanned_fifo_group)}) + locking + ") AS rowq_head";
}

FifoGroupScan fifo_group_scan(const TableSql& t) {
    return RecursiveFifoGroupScan{
        lock_free_groups(t, first_group(t, "") + union_later_groups(t)),
        lock_free_groups(t, first_group(t, " > " + Parameter::queue) + union_later_groups(t)),
        lock_free_groups(t, select_listed_keys(t, Role::queue, scanned_fifo_group))};
}

SequencePlan sequence_plan(const TableSql& t, const Sql& locking) {
    const auto first = first_jobs(t);
    const auto columns = t.with_crash_marker(t.job_columns());
    const bool scans = t.table.all_fifo_groups();
    SequencePlan plan{
        fifo_setup(t), t.statement(
                           "SELECT rowq_job.* FROM " + first.places +
                               " LEFT JOIN LATERAL (SELECT " + expressions(columns) + " FROM " +
                               t.name + where({first.is_claimable, scans ? "" : group_is_locked}) +
                               " LIMIT 1" + locking + ") AS rowq_job ON true" + first.order_by,
                           outputs(columns))};
    if (!t.uses(ClaimStrategy::lease)) return plan;
    if (scans)
        plan.setup = {postgres_update_expired(t, end_expired_lease(t), has_expired_lease(t))};
    plan.lease = t.statement(
        "UPDATE " + t.name + " SET " + t.set_lease() + " FROM " +
        postgres_lookup_list("unnest(" + postgres_id_list(t) + ") AS rowq_asked(rowq_id)") +
        where({t.id + postgres_is_listed, postgres_require_unique_id(t, "rowq_id")}));
    return plan;
}

// A subquery's columns aliased as c0, c1, .., because a column such as the id may appear twice.
struct Aliased {
    std::string definitions;
    std::string names;
    std::vector<std::string> each_name;
};

template <class Column>
Aliased aliased(const std::vector<Column>& columns, std::string Column::*expression, char letter) {
    std::vector<std::string> definitions, names;
    for (const auto& column : columns) {
        names.push_back(letter + std::to_string(names.size()));
        definitions.push_back(column.*expression + " AS " + names.back());
    }
    return {joined(definitions, ", "), joined(names, ", "), names};
}

// Saves the selected row's ctid in a transaction-local setting, for postgres_saved_ctid.
ResultColumn save_ctid() {
    return {"set_config('rowq.row', CAST(ctid AS text), true)", Output::version};
}

// A row-lock claim changes nothing, so a handler may refer to its job from another connection.
RowChange change_by_claim(const TableSql& t) {
    if (t.uses(ClaimStrategy::row_lock)) return RowChange::keeps_keys;
    if (t.uses(ClaimStrategy::advisory)) return t.update_of({Role::attempt});
    return t.update_of({Role::attempt, Role::locked_until, Role::locked_by, Role::status});
}

// Returns the SELECT of a claim's candidates.
using SelectDue = Sql (*)(const TableSql&, const Sql& columns, const Sql& locking);

bool can_resume(const TableSql& t) {
    return !t.table.fifo() && !t.nullable(Role::priority) && !t.nullable(Role::order_by) &&
           !t.table.reads_by_key() && !t.table.has_custom_claim();
}

ProbePlan probe_plan(const TableSql& t) {
    const auto columns = t.with_sort_key({{t.id, Output::id}});
    const std::string table = "CAST(" + literal(t.name) + " AS regclass)";
    return {
        t.statement(due_rows(t, expressions(columns), ""), outputs(columns)),
        t.statement(
            "SELECT CAST(sum(pg_stat_get_xact_tuples_returned(indexrelid)) AS bigint) FROM pg_index WHERE indrelid = ANY(ARRAY(SELECT relid FROM pg_partition_tree(" +
            table + ")) || " + table + ")")};
}

// Calls `claim` to build a claim from the queue's head and, if possible, one from a cursor.
ClaimQuery claim_query(const TableSql& t, const std::function<Statement(SelectDue)>& claim) {
    if (t.table.fifo()) return {fifo_setup(t), claim(due_heads)};
    if (!can_resume(t)) return {{}, claim(due_rows)};
    return {{}, claim(due_rows), claim(due_rows_after)};
}

ClaimQuery lock_due_rows(const TableSql& t, const ResultColumns& columns) {
    return claim_query(t, [&](SelectDue select) {
        return t.statement(
            select(t, expressions(columns), t.lock_or_skip(change_by_claim(t))), outputs(columns));
    });
}

RowLockPlan row_lock_plan(const TableSql& t) {
    auto columns = t.with_sort_key(t.job_columns());
    if (t.table.locks_separately()) columns.push_back({"CAST(ctid AS text)", Output::version});
    RowLockPlan plan{lock_due_rows(t, columns)};
    if (t.table.all_fifo_groups()) {
        plan.method = RowLockPlan::FifoGroupWithHead{};
        plan.fifo_groups = fifo_group_scan(t);
    } else if (t.table.locks_separately()) {
        columns.back() = save_ctid();
        const Sql row = where(
            {t.id + " = " + Parameter::id,
             "ctid = CAST(CAST(" + Parameter::version + " AS text) AS tid)", in_queue(t),
             is_claimable(t)});
        plan.method = RowLockPlan::FindThenLock{
            t.select(columns, t.name + row + t.lock_or_skip(change_by_claim(t)))};
    }
    return plan;
}

// The size of a text or of bytes is known without reading them. A value of another type, such as jsonb, may be
// compressed, and has to be converted. Small ones count as nothing, which saves that for most jobs.
std::string job_size(const TableSql& t) {
    std::string size = "0";
    for (const auto& name : t.data_columns()) {
        const auto* found = t.catalog.find(name);
        const std::string column = t.dialect.quote(name);
        const bool is_bytes = found != nullptr && found->type == "bytea";
        const std::string bytes = "octet_length(" + (is_bytes ? column : t.as_text(column)) + ")";
        size += is_bytes || (found != nullptr && is_text(*found))
                    ? " + COALESCE(" + bytes + ", 0)"
                    : " + CASE WHEN pg_column_size(" + column + ") > 1024 THEN " + bytes +
                          " ELSE 0 END";
    }
    return size;
}

// A claim has one statement for each partition key, and these share Parameter::max_bytes through a setting of
// their transaction. Citus does not allow that.
bool shares_max_bytes(const TableSql& t) {
    return t.table.reads_by_key() && !t.table.is_distributed();
}

constexpr const char* bytes_taken =
    "CAST(COALESCE(NULLIF(current_setting('rowq.bytes', true), ''), '0') AS bigint)";

// The first of `rows`, up to the one whose rowq_size reaches Parameter::max_bytes.
Sql rows_that_fit(const TableSql& t, const Sql& rows) {
    const Sql taken = shares_max_bytes(t) ? Sql(" + (SELECT ") + bytes_taken + ")" : Sql();
    return "SELECT * FROM (SELECT *, sum(rowq_size) OVER (ROWS UNBOUNDED PRECEDING)" + taken +
           " AS rowq_total FROM (" + rows +
           ") AS rowq_row) AS rowq_sized WHERE rowq_total - rowq_size < CAST(" +
           Parameter::max_bytes + " AS bigint)";
}

// The due rows are materialised before the update. A plan that ran the subquery once per row would
// claim more rows than the limit.
Statement claim_leases(const TableSql& t, SelectDue select) {
    auto columns = t.with_sort_key(t.job_columns(true, true));
    std::string selected = t.id + " AS rowq_id, " + job_size(t) + " AS rowq_size";
    if (t.table.has_crash_marker()) {
        selected += ", " + t.lease_expired().expression + " AS rowq_expired";
        columns.push_back({"rowq_expired", Output::lease_expired});
    }
    // Citus allows only immutable functions in RETURNING, so the outer query computes the incarnation.
    const auto incarnation = static_cast<std::size_t>(
        std::ranges::find(columns, Output::incarnation, &ResultColumn::output) - columns.begin());
    const bool has_incarnation = incarnation < columns.size();
    if (has_incarnation) columns[incarnation].expression = t.column(Role::created_at);
    const auto job = aliased(columns, &ResultColumn::expression, 'c');
    auto results = job.each_name;
    if (has_incarnation) results[incarnation] = t.dialect.stable_text(results[incarnation]);
    const auto order = aliased(t.sort_columns(), &TableSql::SortColumn::name, 'o');
    const Sql counts_bytes = shares_max_bytes(t)
                                 ? " WHERE (SELECT set_config('rowq.bytes', CAST(max(rowq_total)"
                                   " AS text), true) FROM rowq_due HAVING count(*) > 0) IS NOT NULL"
                                 : "";
    return t.statement(
        "WITH rowq_due AS MATERIALIZED (" +
            rows_that_fit(t, select(t, selected, t.lock_or_skip(change_by_claim(t)))) +
            "), rowq_taken AS (UPDATE " + t.name + " SET " + t.set_lease() + " FROM " +
            postgres_lookup_list("rowq_due") +
            where({t.id + postgres_is_listed, postgres_require_unique_id(t, "rowq_id")}) +
            " RETURNING " + job.definitions + ", " + order.definitions + ") SELECT " +
            joined(results, ", ") + " FROM rowq_taken" + counts_bytes + " ORDER BY " +
            t.claim_order(order.each_name),
        outputs(columns));
}

LeasePlan lease_plan(const TableSql& t) {
    const auto claim = claim_query(t, [&](SelectDue select) { return claim_leases(t, select); });
    LeasePlan plan{
        LeasePlan::UpdateReturning{claim}, {}, {}, LeasePlan::RenewReturning{postgres_renew(t)}};
    if (t.table.all_fifo_groups()) plan.fifo_groups = fifo_group_scan(t);
    if (t.table.writes_running())
        plan.requeue_expired = postgres_update_expired(
            t, set_requeued(t), conjunction({in_subscription(t), is_abandoned(t)}));
    if (t.table.guards_leases()) plan.guard = postgres_lease_guard(t);
    if (t.table.strict_order())
        plan.clear_expired = postgres_update_expired(t, clear_lease(t), is_abandoned_job(t));
    if (!t.table.fifo()) {
        const auto sort_keys = lock_due_rows(t, t.with_sort_key({{t.id, Output::id}}));
        plan.candidates = CandidateScan{sort_keys.from_head, sort_keys.after_cursor};
    }
    return plan;
}

// A condition that tries the advisory lock and then locks the row. The row's latest version
// must still be due and have the same key, because the snapshot may predate the commit of the key's
// previous holder. If the row is unavailable, the advisory lock is released immediately.
// CASE fixes the evaluation order. IS TRUE makes the planner look the row up by id only.
Sql try_key(const TableSql& t) {
    const auto& [lock, unlock] = t.table.key_lock();
    return "CASE WHEN " +
           custom_lock(t.dialect, lock, "rowq_lock", "pg_try_advisory_lock(rowq_lock)") +
           " THEN COALESCE((SELECT true FROM " + t.name + " WHERE " + t.id + " = rowq_id AND (" +
           conjunction({postgres_key_hash(t) + " = rowq_lock", in_queue(t), is_claimable(t)}) +
           ") IS TRUE" + (t.catalog.ids_may_repeat ? " LIMIT 1" : "") +
           t.lock_or_skip(change_by_claim(t)) + "), " +
           unlock_in_claim(t.dialect, unlock, "pg_advisory_unlock(rowq_lock)") + ") END";
}

// Selects the advisory locks that this subscription holds and that other due jobs are waiting for.
Sql awaited_locks(const TableSql& t) {
    return "(SELECT string_agg(DISTINCT CAST(rowq_lock AS text), ',') FROM (SELECT rowq_id,"
           " rowq_lock FROM rowq_due LIMIT COALESCE((SELECT rowq_place FROM rowq_tried), " +
           Parameter::limit + ")) AS rowq_passed WHERE rowq_lock = ANY(CAST(" + Parameter::locks +
           " AS bigint[])) AND rowq_id <> ALL(" + postgres_id_list(t) + "))";
}

// The advisory claim. It stops at the first row that it can take, and counts the candidates only if
// it takes none. It commits asynchronously: a server crash releases the lock anyway, and losing the
// attempt increment is acceptable.
Statement claim_key(const TableSql& t, SelectDue select, bool counts) {
    const auto columns = t.with_sort_key(t.job_columns(counts));
    const auto job = aliased(columns, &ResultColumn::expression, 'c');
    const Sql only_due = t.catalog.ids_may_repeat
                             ? " AND (" + conjunction({in_queue(t), is_claimable(t)}) + ") IS TRUE"
                             : Sql();
    // An UPDATE and a locking read see the row's latest version. A plain SELECT would see the snapshot.
    const Sql read =
        counts ? "UPDATE " + t.name + " SET " + t.set_next_attempt() + " FROM rowq_tried" +
                     where(
                         {t.id + " = rowq_id", is_not_last_attempt(t),
                          postgres_require_unique_id(t, "rowq_id")}) +
                     " RETURNING " + job.definitions
               : "SELECT " + job.definitions + " FROM " + t.name +
                     " AS rowq_row JOIN rowq_tried ON rowq_row." + t.id + " = rowq_id" + only_due +
                     t.dialect.row_lock(RowChange::keeps_keys) + " OF rowq_row";
    auto returned = outputs(columns);
    returned.insert(returned.begin(), {Output::lock, Output::seen, Output::awaited});
    return t.statement(
        "WITH rowq_due AS MATERIALIZED (SELECT *, row_number() OVER () AS rowq_place FROM (" +
            select(t, t.id + " AS rowq_id, " + postgres_key_hash(t) + " AS rowq_lock", "") +
            ") AS rowq_row), rowq_tried AS MATERIALIZED (SELECT * FROM rowq_due WHERE " +
            try_key(t) + " LIMIT 1), rowq_taken AS (" + read +
            ") SELECT rowq_lock, CASE WHEN rowq_lock IS NULL THEN (SELECT count(*) FROM rowq_due)" +
            " END, " + awaited_locks(t) + ", " + job.names +
            " FROM (SELECT set_config('synchronous_commit', 'off', true)) AS rowq_one"
            " LEFT JOIN rowq_tried ON true LEFT JOIN rowq_taken ON true",
        std::move(returned));
}

AdvisoryPlan advisory_plan(const TableSql& t) {
    const bool counts = t.has(Role::attempt);
    const auto& custom = t.table.key_lock().unlock;
    AdvisoryPlan plan{
        .claim = claim_query(t, [&](SelectDue select) { return claim_key(t, select, counts); }),
        .method = AdvisoryPlan::TryEachKey{},
        .unlock = custom.empty() ? t.statement("SELECT pg_advisory_unlock(" + Parameter::lock + ")")
                                 : custom_unlock(t.dialect, custom, "bigint")};
    plan.rows_can_move = t.catalog.kind == TableKind::partitioned;
    if (plan.rows_can_move && custom.empty())
        plan.unlock_all = t.statement("SELECT 1 FROM pg_advisory_unlock_all()");
    if (counts)
        plan.two_steps = AdvisoryPlan::TwoSteps{
            {{}, claim_key(t, due_rows, false)}, update_claimed_row(t, {t.set_next_attempt()})};
    return plan;
}

ClaimPlan claim_plan(const TableSql& t) {
    if (t.uses(ClaimStrategy::lease)) return lease_plan(t);
    if (t.uses(ClaimStrategy::advisory)) return advisory_plan(t);
    return row_lock_plan(t);
}

}} // namespace ::postgres

std::string postgres_key_hash(const TableSql& t) {
    return "hashtextextended(" + t.lock_key() + ", 0)";
}

QueuePlan postgres_plan(TableSql t) {
    // A lease token identifies the row. A ctid does not, because it is unique only in its partition.
    if (!t.uses(ClaimStrategy::lease))
        t.unique_id = postgres_require_unique_id(
            t, Sql(Parameter::id) + (t.table.locks_separately() ? postgres_saved_ctid : ""));
    const Sql queues = "SELECT rowq_place - 1 AS rowq_number, rowq_group FROM unnest(CAST(" +
                       Parameter::ids + " AS " +
                       postgres_widest_type(t.catalog.find(t.table.filter_column())) +
                       "[])) WITH ORDINALITY AS rowq_listed(rowq_group, rowq_place)";
    ResultColumns row_columns;
    if (t.table.locks_separately()) row_columns.push_back(postgres::save_ctid());
    if (t.table.locks_separately() && t.catalog.ids_may_repeat) // or it might save the wrong ctid
        row_columns.push_back(
            {"(SELECT 1 FROM " + t.name + " AS rowq_same WHERE " + t.id + " = " + t.name + "." +
                 t.id + ")",
             Output::seen});
    QueuePlan plan{
        postgres::claim_plan(t), postgres_settlement_plan(t),
        inspection_plan(
            t, [&](const TableSql& of) { return select_due_queues(of, queues); }, row_columns)};
    if (postgres::can_resume(t)) plan.probe = postgres::probe_plan(t);
    if (t.table.has_ordered_batches())
        plan.sequences = postgres::sequence_plan(t, t.lock_or_skip(postgres::change_by_claim(t)));
    return plan;
}

} // namespace rowq::detail::sql

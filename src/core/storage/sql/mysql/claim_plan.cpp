// MySQL and MariaDB: statements that claim jobs, renew leases and ack in bulk. The placeholder for
// a list of ids is written "?1...".
#include "core/storage/sql/mysql/claim_plan.hpp"

#include "core/storage/sql/claims/custom_sql.hpp"
#include "core/storage/sql/claims/fifo.hpp"
#include "core/storage/sql/claims/key_survey.hpp"
#include "core/storage/sql/claims/poll_queries.hpp"
#include "core/storage/sql/claims/priorities.hpp"
#include "core/storage/sql/claims/settlement.hpp"
#include "core/storage/sql/mysql/catalog.hpp"
#include "core/storage/sql/states/state_changes.hpp"

namespace rowq::detail::sql {

namespace { namespace mysql {

// The condition that the FIFO group's lock is held. A subscription to all groups needs none,
// because its group scan has already locked the group.
Sql holds_fifo_group(const TableSql& t) {
    return t.table.all_fifo_groups() ? "" : "@rowq_group_taken = 1";
}

// The columns of the locking read: the job data and the sort key. Lease claims read the job data
// later, because large rows can take seconds to read and the locks would block settlements.
ResultColumns locked_columns(const TableSql& t) {
    const ResultColumns only_id{{t.id, Output::id}};
    auto columns = t.with_sort_key(t.uses(ClaimStrategy::lease) ? only_id : t.job_columns());
    if (!t.uses(ClaimStrategy::lease)) return columns;
    std::string size = "0";
    for (const auto& name : t.data_columns())
        size += " + COALESCE(LENGTH(" + t.dialect.quote(name) + "), 0)";
    columns.push_back({size, Output::size});
    return t.with_crash_marker(columns);
}

// Returns the table with an index hint for lookups by id. Without the hint, the server may scan a
// small table in full and wait for every row that other sessions have locked.
std::string rows_by_id(const TableSql& t) {
    const CatalogIndex* best = nullptr;
    for (const auto& index : t.catalog.indexes) {
        const bool by_id = !index.columns.empty() && index.columns[0] == t.table.column(Role::id);
        if (by_id && (best == nullptr || index.name == "PRIMARY")) best = &index;
    }
    return t.hinted(best);
}

// The name of the advisory lock that guards a row's lease.
std::string guard_name(const TableSql& t) {
    return "SHA2(CONCAT('rowq lease ', " + mysql_database(t.table) + ", " +
           literal("." + lower(t.table.relation()) + " ") + ", HEX(" + t.id + ")), 256)";
}

// The condition that no worker guards the row's lease. Empty unless TableSpec::guards_leases().
Sql is_unguarded(const TableSql& t) {
    if (!t.table.guards_leases()) return {};
    return "(" + t.column(Role::locked_until) + " IS NULL OR IS_FREE_LOCK(" + guard_name(t) + "))";
}

LeasePlan::Guard lease_guard(const TableSql& t) {
    const std::string lock =
        "CASE WHEN GET_LOCK(" + guard_name(t) + ", 0) = 1 THEN " + guard_name(t) + " END";
    const auto seconds = std::chrono::ceil<std::chrono::seconds>(t.table.lease()).count();
    return {
        .lock = t.select({{lock, Output::lock}}, t.name + " WHERE " + t.id + " = " + Parameter::id),
        .unlock = t.statement("DO RELEASE_LOCK(" + Parameter::lock + ")"),
        .limit_idle_time = t.statement("SET SESSION wait_timeout = " + std::to_string(seconds))};
}

struct ChosenRows {
    Sql from; // the table, and a WHERE clause for the chosen rows that are claimable
    Sql rank; // a row's position in the query's result
};

ChosenRows chosen_rows(const TableSql& t) {
    const Sql list = Sql(Parameter::chosen_ids) + t.list_suffix(Role::id) + "...";
    return {
        t.name + where({t.id + " IN (" + list + ")", in_queue(t), is_claimable(t)}),
        "FIELD(" + t.id + ", " + list + ")"};
}

// Like lock_due_rows(), for the rows that a custom claim query has chosen.
Statement lock_chosen_rows(const TableSql& t) {
    const auto chosen = chosen_rows(t);
    return t.select(
        locked_columns(t),
        "(SELECT " + t.id + " AS rowq_id, " + chosen.rank + " AS rowq_rank FROM " + chosen.from +
            ") AS rowq_due STRAIGHT_JOIN " + rows_by_id(t) + " ON " + t.id + " = rowq_id" +
            where({in_queue(t), is_claimable(t), is_unguarded(t)}) + " ORDER BY rowq_rank LIMIT " +
            Parameter::limit + skip_locked);
}

// Finds due rows without locks, then locks each by id. A locking read in claim order would keep
// skipped rows locked until the transaction ends on MariaDB, and would lock all candidates on both
// servers if no index serves the order. The index hint avoids reading and sorting all due rows.
Statement lock_due_rows(const TableSql& t, const Sql& range = {}) {
    if (t.table.has_custom_claim()) return lock_chosen_rows(t);
    std::vector<std::string> order; // the subquery's aliases for the sort columns; id is last
    std::vector<std::string> selected;
    for (const auto& column : t.sort_columns()) {
        order.push_back("rowq_" + std::to_string(order.size() + 1));
        selected.push_back(column.name + " AS " + order.back());
    }
    Sql recheck = conjunction({in_queue(t), is_claimable(t)});
    Sql search =
        t.hinted(t.claim_index().index) + where({range, skips_listed_priorities(t), recheck});
    if (t.table.fifo()) {
        search = rows_by_id(t) + " WHERE " + t.id + " = " + head_id(t) + " LIMIT 1";
        recheck = conjunction(
            {recheck, holds_fifo_group(t), group_has_no(t, Leases::active_or_expired),
             follows_no_dead_job(t)});
    } else if (!t.table.excludes_keys()) {
        recheck = conjunction({in_queue(t), is_still_due(t)});
        if (recheck.empty()) recheck = "true";
    }
    if (!t.table.fifo()) recheck = conjunction({recheck, is_unguarded(t)});
    return t.select(
        locked_columns(t), "(SELECT " + joined(selected, ", ") + " FROM " + search +
                               ") AS rowq_due STRAIGHT_JOIN " + rows_by_id(t) + " ON " + t.id +
                               " = " + order.back() + " WHERE " + recheck + " ORDER BY " +
                               t.claim_order(order) + " LIMIT " + Parameter::limit + skip_locked);
}

// Empty if claims cannot start after a cursor. Compares column by column, because MySQL and MariaDB
// use no index for a row comparison. Built even without a suitable index, since one may be added later.
Sql is_after_cursor(const TableSql& t) {
    if (t.table.has_custom_claim()) return {};
    if (t.table.fifo() || t.nullable(t.table.order_role()) || t.nullable(Role::priority)) return {};
    Sql after;
    for (auto order = t.sort_columns(); !order.empty(); order.pop_back()) {
        const auto& [role, name, cursor] = order.back();
        const Sql greater = name + t.follows(role) + cursor;
        after = role == Role::id
                    ? greater
                    : "(" + greater + " OR " + name + " = " + cursor + " AND " + after + ")";
    }
    return after;
}

std::optional<Statement> lock_after_cursor(const TableSql& t) {
    const Sql after = is_after_cursor(t);
    return after.empty() ? std::nullopt : std::optional(lock_due_rows(t, after));
}

// Returns an expression that tries to lock the FIFO group `rowq_group`. WEIGHT_STRING maps names
// that are equal under the column's collation to the same lock.
std::string try_group_lock(const TableSpec& table) {
    return "GET_LOCK(SHA2(CONCAT('rowq group ', " + mysql_database(table) + ", " +
           literal("." + lower(table.relation()) + " ") +
           (table.queue_column() != nullptr ? ", HEX(WEIGHT_STRING(RTRIM(rowq_queue))), ' '" : "") +
           ", HEX(WEIGHT_STRING(RTRIM(rowq_group)))), 256), 0)";
}

// Tries to lock the FIFO group for the transaction, as every claim on the group does. This is a
// separate statement so that the claim sees what the previous lock holder committed. COALESCE with
// an arbitrary row gives the name the column's collation. For an empty table, MAX yields NULL.
Statement lock_group(const TableSql& t) {
    Sql text = "SELECT MAX(" + try_group_lock(t.table) +
               ") INTO @rowq_group_taken FROM (SELECT COALESCE(" + Parameter::queue + ", " +
               t.column(Role::queue) + ") AS rowq_group FROM " + t.name + " LIMIT 1) AS rowq_named";
    auto statement = t.statement(text);
    statement.takes_named_locks = true;
    return statement;
}

// Updates expired leases. A locked row keeps its lease, so the claim finds nothing: its holder may
// be stalled in a renewal. LIMIT makes the server select the rows before it updates any.
Statement update_expired(
    const TableSql& t, const Sql& assignments, const std::vector<Sql>& conditions) {
    return t.statement(
        "UPDATE (SELECT " + t.id + " AS rowq_id FROM " + t.hinted_if_skewed(t.lease_index()) +
        where({conjunction(conditions), is_unguarded(t)}) + " LIMIT 1000" + skip_locked +
        ") AS rowq_ended STRAIGHT_JOIN " + rows_by_id(t) + " ON " + t.id + " = rowq_id SET " +
        assignments);
}

std::vector<Statement> claim_setup(const TableSql& t) {
    std::vector<Statement> setup;
    if (t.table.fifo() && !t.table.all_fifo_groups()) setup.push_back(lock_group(t));
    if (t.table.fifo() && t.uses(ClaimStrategy::lease))
        setup.push_back(
            update_expired(t, end_expired_lease(t), {has_expired_lease(t), holds_fifo_group(t)}));
    return setup;
}

// Selects the next page of FIFO groups after Parameter::queue, with one index lookup each. Pages
// are small because the server reads the whole page before it tries the first group.
Sql group_page(const TableSql& t) {
    const std::string group = t.column(Role::queue);
    Sql rows = group + " AS rowq_group";
    if (const auto* queue = t.table.queue_column())
        rows << ", " << t.dialect.quote(*queue) << " AS rowq_queue";
    const Sql after =
        "(" + Parameter::queue + " IS NULL OR " + group + " > " + Parameter::queue + ")";
    rows << " FROM " << t.hinted(t.claim_index().index) << where({after, in_subscription_queue(t)});
    // Finished rows distort the statistics, and the server then reads each group to its end instead
    // of skipping to the next. So a page is a limited number of unfinished rows, not of groups.
    const bool by_rows = !t.table.finish_markers().empty() && t.claim_index().skips_finished;
    if (by_rows)
        rows = "* FROM (SELECT " + rows + " AND " + is_pending(t) + " AND " + group +
               " IS NOT NULL ORDER BY " + group + " LIMIT 200) AS rowq_page";
    const bool many = t.uses(ClaimStrategy::lease); // a row lock claim takes one group
    return "(SELECT DISTINCT " + rows + " ORDER BY " + (by_rows ? scanned_fifo_group : group) +
           " LIMIT " + (many ? "100" : "20") + ") AS rowq_groups";
}

// Condition: the FIFO group being scanned has no lease of the given kind. For speed it reads only
// the group's latest lease from the index, unless that lease could belong to a finished row.
Sql scanned_fifo_group_has_no(const TableSql& t, Leases leases) {
    if (!t.uses(ClaimStrategy::lease) || !t.table.condition().empty() || t.table.writes_running() ||
        (!t.table.finish_markers().empty() && !t.lease_index().skips_finished))
        return group_has_no(t, leases, scanned_fifo_group);
    const std::string lease = t.column(Role::locked_until);
    const Sql latest = "(SELECT " + lease + " FROM " + t.hinted_if_skewed(t.lease_index()) +
                       where({in_queue(t, scanned_fifo_group), is_pending(t)}) + " ORDER BY " +
                       t.column(Role::queue) + " DESC, " + lease + " DESC LIMIT 1)";
    return "COALESCE(" + latest + " <= " + ended_by(t, leases) + ", true)";
}

// Locks the first due job of each listed partition key, for a tenth of the cost of a statement per
// key. Each key gets a result row: without an id if it has no due job, or if that job is locked.
Statement lock_first_of_keys(const TableSql& one_key) {
    const TableSpec table = one_key.table.with_key_access(KeyAccess::each_key);
    const TableSql t{one_key.dialect, table, one_key.catalog};
    const std::string key = t.column(Role::partition_key);
    const Sql due = conjunction({in_queue(t), is_claimable(t), is_unguarded(t)});
    auto columns = locked_columns(t);
    columns.push_back({"rowq_key", Output::key});
    columns.push_back({"rowq_first IS NOT NULL", Output::seen});
    return t.select(
        columns, "(SELECT rowq_key, (SELECT " + t.id + " FROM " + t.hinted(t.claim_index().index) +
                     where({key + " = rowq_key", due}) + " ORDER BY " + key + ", " +
                     t.claim_order() + " LIMIT 1) AS rowq_first FROM (" +
                     select_listed_keys(t, Role::partition_key, "rowq_key") +
                     ") AS rowq_keys LIMIT " + Parameter::limit + ") AS rowq_firsts LEFT JOIN " +
                     rows_by_id(t) + " ON " +
                     conjunction({t.id + " = rowq_first", key + " = rowq_key", due}) + skip_locked);
}

// Locks the first unfinished job of each FIFO group that `groups` has.
Statement lock_heads_of(const TableSql& t, const Sql& groups) {
    const Sql claimable = where(
        {in_queue(t, scanned_fifo_group), is_claimable(t),
         scanned_fifo_group_has_no(t, Leases::active_or_expired),
         follows_no_dead_job(t, scanned_fifo_group)});
    return t.select(
        locked_columns(t), "(SELECT rowq_group, " + head_id(t, scanned_fifo_group) +
                               " AS rowq_head FROM " + groups + ") AS rowq_heads STRAIGHT_JOIN " +
                               rows_by_id(t) + " ON " + t.id + " = rowq_head" + claimable +
                               skip_locked);
}

// Bind Parameter::queue to the same page cursor as in the scan that found the groups.
std::optional<Statement> lock_heads(const TableSql& t) {
    if (t.table.key_access() == KeyAccess::one_key) return lock_first_of_keys(t);
    if (!t.table.all_fifo_groups()) return std::nullopt;
    return lock_heads_of(
        t, group_page(t) + " WHERE rowq_group IN (" + Parameter::ids + t.list_suffix(Role::queue) +
               "...)");
}

// Takes the place of group_page(). See lock_group() for the queue's collation.
Sql listed_groups(const TableSql& t) {
    Sql groups = "(" + select_listed_keys(t, Role::queue, scanned_fifo_group) + ") AS rowq_groups";
    if (const auto* queue = t.table.queue_column())
        groups << " JOIN (SELECT COALESCE(" << Parameter::subscription_queue << ", "
               << t.dialect.quote(*queue) << ") AS rowq_queue FROM " << t.name
               << " LIMIT 1) AS rowq_named";
    return groups;
}

std::optional<Statement> lock_listed_heads(const TableSql& t) {
    if (!t.table.all_fifo_groups()) return std::nullopt;
    return lock_heads_of(
        t, "(" + select_listed_keys(t, Role::queue, scanned_fifo_group) +
               ") AS rowq_groups LIMIT " + Parameter::limit);
}

FifoGroupScan fifo_group_scan(const TableSql& t) {
    const ResultColumns group{{scanned_fifo_group, Output::queue}};
    const Sql free = conjunction(
        {has_due_head(t, scanned_fifo_group), scanned_fifo_group_has_no(t, Leases::active)});
    const Sql locked = "CASE WHEN " + free + " THEN " + try_group_lock(t.table) + " = 1 END";
    const auto lock_free = [&](const Sql& groups) {
        auto scan = t.select(
            group, groups + where({is_not_dead_letter(t, scanned_fifo_group), locked}) + " LIMIT " +
                       Parameter::limit);
        scan.takes_named_locks = true;
        return scan;
    };
    const std::string name = t.column(Role::queue);
    const Sql last =
        "(SELECT " + name + " FROM " + t.hinted(t.claim_index().index) +
        where({in_subscription_queue(t), t.claim_index().skips_finished ? is_pending(t) : Sql()}) +
        " ORDER BY " + name + " DESC LIMIT 1)";
    return PagedFifoGroupScan{
        lock_free(group_page(t)),
        t.select(
            group, "(SELECT rowq_group FROM " + group_page(t) +
                       " ORDER BY rowq_group DESC LIMIT 1) AS rowq_last WHERE rowq_group < " +
                       last),
        lock_free(listed_groups(t))};
}

Sql where_listed(const TableSql& t) {
    return " WHERE " + t.id + " IN (" + Parameter::ids + t.list_suffix(Role::id) + "...)";
}

Statement select_tokens(const TableSql& t, const Sql& clauses) {
    return t.select(
        {{t.id, Output::id}, {t.column(Role::locked_until), Output::token}},
        rows_by_id(t) + clauses);
}

Statement lease_listed(const TableSql& t) {
    return t.statement("UPDATE " + rows_by_id(t) + " SET " + t.set_lease() + where_listed(t));
}

LeasePlan lease_plan(const TableSql& t) {
    const Sql listed = where_listed(t);
    const Sql update = "UPDATE " + rows_by_id(t) + " SET ";
    const Sql expiry = t.column(Role::locked_until) + " = " + t.lease_time(Parameter::expiry);
    const LeasePlan::SelectUpdateRead method{
        {claim_setup(t), lease_listed(t)},
        t.select(t.job_columns(true), rows_by_id(t) + listed + " AND " + expiry),
        lock_heads(t),
        lock_listed_heads(t)};
    const LeasePlan::LockThenRenew renewal{
        .lock_rows = select_tokens(t, listed + skip_locked),
        .update = t.statement(update + expiry + listed),
        .read_tokens = select_tokens(t, listed)};
    LeasePlan plan{method, CandidateScan{lock_due_rows(t), lock_after_cursor(t)}, {}, renewal};
    if (t.table.all_fifo_groups()) plan.fifo_groups = fifo_group_scan(t);
    if (t.table.guards_leases()) plan.guard = lease_guard(t);
    if (t.table.strict_order())
        plan.clear_expired = update_expired(t, clear_lease(t), {is_abandoned_job(t)});
    if (t.table.writes_running())
        plan.requeue_expired =
            update_expired(t, set_requeued(t), {in_subscription(t), is_abandoned(t)});
    return plan;
}

// The placeholder for a list of (id, token) pairs is written "?1(...)". Only the multi-table DELETE
// syntax accepts an index hint.
SettlementPlan::ByList settle_by_list(const TableSql& t) {
    const Sql held = where_listed(t) + " AND (" + t.id + ", " + t.column(Role::locked_until) +
                     ") IN (" + Parameter::tokens + t.list_suffix(Role::id) + "(...))";
    const Sql ack = t.table.keeps_done_jobs()
                        ? "UPDATE " + rows_by_id(t) + " SET " + set_finished(t, Status::done)
                        : "DELETE " + t.name + " FROM " + rows_by_id(t);
    // A scalar subquery fails if it has a second row.
    const auto lock_or_fail = t.statement(
        "SELECT (SELECT NULL UNION ALL SELECT NULL FROM DUAL WHERE (SELECT count(*) FROM " +
        rows_by_id(t) + held + skip_locked + ") <> " + Parameter::limit + ")");
    SettlementPlan::ByList plan{
        .ack = {select_tokens(t, held + " FOR UPDATE"), t.statement(ack + held)},
        .lock_rows = select_tokens(t, where_listed(t) + skip_locked),
        .ack_or_fail = lock_or_fail,
        .lock_or_fail = lock_or_fail};
    if (t.table.has_ordered_batches())
        plan.ack.push_back(require_finished(t, rows_by_id(t) + where_listed(t)));
    return plan;
}

SequencePlan sequence_plan(const TableSql& t) {
    const auto first = first_jobs(t);
    SequencePlan plan{
        claim_setup(t), t.select(
                            t.with_crash_marker(t.job_columns()),
                            first.places + " LEFT JOIN " + rows_by_id(t) + " ON " +
                                conjunction({first.is_claimable, holds_fifo_group(t)}) +
                                first.order_by + skip_locked)};
    if (t.uses(ClaimStrategy::lease)) plan.lease = lease_listed(t);
    return plan;
}

// Condition: a claim may take the row. For scans of the claim index.
Sql is_candidate(const TableSql& t) {
    return conjunction({in_queue(t), skips_listed_priorities(t), is_claimable(t)});
}

// Selects due rows whose advisory lock is free, with their lock names. The limit should be small,
// because the server reads all of these rows before it tries the first lock.
Sql select_free_keys(const TableSql& t, const Sql& range) {
    Sql from = t.hinted(t.claim_index().index) + where({range, is_candidate(t)});
    Sql order = t.claim_order();
    if (t.table.has_custom_claim()) {
        const auto chosen = chosen_rows(t);
        from = chosen.from;
        order = chosen.rank;
    }
    return "SELECT " + t.id + " AS rowq_id, " + t.lock_key() + " AS rowq_key, " +
           mysql_lock_name(t) + " AS rowq_lock FROM " + from +
           " HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY " + order + " LIMIT " +
           Parameter::limit;
}

// Finds the first row whose advisory lock and row lock can both be taken, and that is then still
// due under the same key. If the row is unavailable, its advisory lock is released immediately.
// Uses SELECT .. INTO because SET would lock every row that it reads.
Statement lock_first_free_key(const TableSql& t, const Sql& range) {
    const auto& custom = t.table.key_lock();
    const Sql same_key = "CAST(" + t.lock_key() + " AS binary) = rowq_key";
    return t.statement(
        "SELECT rowq_id, rowq_lock FROM (" + select_free_keys(t, range) +
        ") AS rowq_due WHERE CASE WHEN " +
        custom_lock(t.dialect, custom.lock, "rowq_lock", "GET_LOCK(rowq_lock, 0) = 1") +
        " THEN COALESCE((SELECT 1 FROM " + t.name +
        where({t.id + " = rowq_id", same_key, in_queue(t), is_claimable(t)}) + skip_locked + "), " +
        unlock_in_claim(t.dialect, custom.unlock, "RELEASE_LOCK(rowq_lock)") +
        ") END LIMIT 1 INTO @rowq_id, @rowq_lock");
}

// Claims the first due job whose advisory lock is free. Always returns one row: even if the update
// made the job disappear from a view, the caller needs the lock name to release it.
ClaimQuery claim_free_key(const TableSql& t, bool counts, const Sql& range = {}) {
    std::string found = t.id + " = @rowq_id";
    std::vector setup{Statement("SET @rowq_id = NULL"), lock_first_free_key(t, range)};
    if (counts) {
        const Sql guard = is_not_last_attempt(t);
        setup.push_back(t.statement(
            "UPDATE " + t.name + " SET " + t.set_next_attempt() + where({found, guard})));
        if (!guard.empty()) found += " AND ROW_COUNT() = 1";
    }
    auto columns = t.with_sort_key(t.job_columns(counts));
    columns.insert(
        columns.begin(), {"CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END", Output::lock});
    return {
        setup, t.select(columns, "(SELECT 1) AS rowq_one LEFT JOIN " + t.name + " ON " + found)};
}

// Explains an empty claim. Selects `limit` if due jobs with free lock keys remain, so the claim
// lost a race and should be retried; 1 if all due jobs have locked keys; 0 if no job is due.
Statement count_key_candidates(const TableSql& t, const Sql& range = {}) {
    return t.statement(
        "SELECT CASE WHEN EXISTS (" + select_free_keys(t, range) + ") THEN " + Parameter::limit +
            " ELSE EXISTS (SELECT 1 FROM " + t.hinted_if_skewed(t.claim_index()) +
            where({range, is_candidate(t)}) + ") END",
        {Output::seen});
}

AdvisoryPlan advisory_plan(const TableSql& t) {
    const auto& custom = t.table.key_lock().unlock;
    AdvisoryPlan::FilterFreeKeys method{count_key_candidates(t)};
    if (const Sql after = is_after_cursor(t); !after.empty()) {
        method.claim_after = claim_free_key(t, t.has(Role::attempt), after);
        method.count_after = count_key_candidates(t, after);
    }
    AdvisoryPlan plan{
        .claim = claim_free_key(t, t.has(Role::attempt)),
        .method = method,
        .unlock = custom.empty() ? t.statement("DO RELEASE_LOCK(" + Parameter::lock + ")")
                                 : custom_unlock(t.dialect, custom)};
    if (t.has(Role::attempt))
        plan.two_steps = AdvisoryPlan::TwoSteps{
            claim_free_key(t, false), update_claimed_row(t, {t.set_next_attempt()})};
    return plan;
}

ClaimPlan claim_plan(const TableSql& t, bool row_lock_cursor) {
    if (t.uses(ClaimStrategy::lease)) return lease_plan(t);
    if (t.uses(ClaimStrategy::advisory)) return advisory_plan(t);
    RowLockPlan plan{{claim_setup(t), lock_due_rows(t)}};
    if (row_lock_cursor) plan.claim.after_cursor = lock_after_cursor(t);
    if (t.table.all_fifo_groups()) {
        plan.method = RowLockPlan::FifoGroupThenHead{};
        plan.fifo_groups = fifo_group_scan(t);
    } else if (t.table.locks_separately()) {
        const Sql row = where({t.id + " = " + Parameter::id, in_queue(t), is_claimable(t)});
        plan.method =
            RowLockPlan::FindThenLock{t.select(locked_columns(t), t.name + row + skip_locked)};
    }
    return plan;
}

Sql queues_with(const TableSql& t, const IndexChoice& index, const Sql& condition) {
    const std::string rows = t.hinted_if_skewed(index);
    if (t.table.filter_column().empty())
        return "SELECT 0 FROM " + rows + where({in_subscription(t), condition}) + " LIMIT 1";
    const std::string queue = t.queue_name(t.table.filter_column());
    return "SELECT DISTINCT FIELD(" + queue + ", " + Parameter::ids + "...) - 1 FROM " + rows +
           where({queue + " IN (" + Parameter::ids + "...)", condition}) + " LIMIT " +
           Parameter::limit; // the number of queues
}

Sql due_queues(const TableSql& t) {
    const Sql has_work = t.table.filter_column().empty() ? is_claimable(t) : is_due(t);
    Sql due = queues_with(t, t.claim_index(), conjunction({skips_listed_priorities(t), has_work}));
    if (!t.table.writes_running()) return due;
    return "(" + due + ") UNION (" + queues_with(t, t.lease_index(), is_abandoned(t)) + ")";
}

}} // namespace ::mysql

QueuePlan mysql_plan(const TableSql& t, bool row_lock_cursor) {
    QueuePlan plan{
        mysql::claim_plan(t, row_lock_cursor), settlement_plan(t),
        inspection_plan(t, mysql::due_queues)};
    if (t.uses(ClaimStrategy::lease)) plan.settlement.batching = mysql::settle_by_list(t);
    if (!mysql::is_after_cursor(t).empty())
        plan.probe = ProbePlan{t.select(
            t.with_sort_key({{t.id, Output::id}}),
            t.hinted(t.claim_index().index) + where({mysql::is_candidate(t)}) + " ORDER BY " +
                t.claim_order() + " LIMIT " + Parameter::limit)};
    if (t.table.has_ordered_batches()) plan.sequences = mysql::sequence_plan(t);
    return plan;
}

// MySQL's lock names have at most 64 characters, ignore case and do not support all of Unicode, so
// any name that is not short, lower-case ASCII is hashed. Keep this expression small: the server
// plans every copy of it again for each claim.
std::string mysql_lock_name(const TableSql& t) {
    // The database name and the key may have different character sets.
    const std::string name =
        "CONVERT(CONCAT(" + mysql_database(t.table) + ", '.', " + t.lock_key() + ") USING utf8mb4)";
    return "CASE WHEN CAST(" + name + " AS binary) = LEFT(LOWER(CONVERT(" + name +
           " USING ascii)), 64) THEN " + name + " ELSE SHA2(" + name + ", 256) END";
}

} // namespace rowq::detail::sql

// MySQL and MariaDB: the advisory claim, whose steps pass the row in session variables.
#include "sql/mysql/advisory_plan.hpp"

#include "sql/custom_sql.hpp"
#include "sql/mysql/catalog.hpp"
#include "sql/mysql/chosen_rows.hpp"
#include "sql/predicates.hpp"
#include "sql/settlement.hpp"

namespace rowq::detail::sql {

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

namespace {

// Selects due rows whose advisory lock is free, with their lock names. The limit should be small,
// because the server reads all of these rows before it tries the first lock.
Sql select_free_keys(const TableSql& t) {
    Sql from = t.hinted(t.claim_index().index) + where({in_queue(t), is_claimable(t)});
    Sql order = t.claim_order();
    if (t.table.has_custom_claim()) {
        const auto chosen = mysql_chosen_rows(t);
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
Statement lock_first_free_key(const TableSql& t) {
    const auto& custom = t.table.key_lock();
    const Sql same_key = "CAST(" + t.lock_key() + " AS binary) = rowq_key";
    return t.statement(
        "SELECT rowq_id, rowq_lock FROM (" + select_free_keys(t) +
        ") AS rowq_due WHERE CASE WHEN " +
        custom_lock(t.dialect, custom.lock, "rowq_lock", "GET_LOCK(rowq_lock, 0) = 1") +
        " THEN COALESCE((SELECT 1 FROM " + t.name +
        where({t.id + " = rowq_id", same_key, in_queue(t), is_claimable(t)}) + skip_locked + "), " +
        unlock_in_claim(t.dialect, custom.unlock, "RELEASE_LOCK(rowq_lock)") +
        ") END LIMIT 1 INTO @rowq_id, @rowq_lock");
}

// Claims the first due job whose advisory lock is free. Always returns one row: even if the update
// made the job disappear from a view, the caller needs the lock name to release it.
ClaimQuery claim_free_key(const TableSql& t, bool counts) {
    std::string found = t.id + " = @rowq_id";
    std::vector setup{Statement("SET @rowq_id = NULL"), lock_first_free_key(t)};
    if (counts) {
        const Sql guard = is_not_last_attempt(t);
        setup.push_back(t.statement(
            "UPDATE " + t.name + " SET " + t.set_next_attempt() + where({found, guard})));
        if (!guard.empty()) found += " AND ROW_COUNT() = 1";
    }
    auto columns = t.job_columns(counts);
    columns.insert(
        columns.begin(), {"CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END", Output::lock});
    return {
        setup, t.select(columns, "(SELECT 1) AS rowq_one LEFT JOIN " + t.name + " ON " + found)};
}

// Explains an empty claim. Selects `limit` if due jobs with free lock keys remain, so the claim
// lost a race and should be retried; 1 if all due jobs have locked keys; 0 if no job is due.
Statement count_key_candidates(const TableSql& t) {
    return t.statement(
        "SELECT CASE WHEN EXISTS (" + select_free_keys(t) + ") THEN " + Parameter::limit +
            " ELSE EXISTS (SELECT 1 FROM " + t.hinted_if_skewed(t.claim_index()) +
            where({in_queue(t), is_claimable(t)}) + ") END",
        {Output::seen});
}

} // namespace

AdvisoryPlan mysql_advisory_plan(const TableSql& t) {
    const auto& custom = t.table.key_lock().unlock;
    AdvisoryPlan plan{
        .claim = claim_free_key(t, t.has(Role::attempt)),
        .method = AdvisoryPlan::FilterFreeKeys{count_key_candidates(t)},
        .unlock = custom.empty() ? t.statement("DO RELEASE_LOCK(" + Parameter::lock + ")")
                                 : custom_unlock(t.dialect, custom)};
    if (t.has(Role::attempt))
        plan.two_steps = AdvisoryPlan::TwoSteps{
            claim_free_key(t, false), update_claimed_row(t, {t.set_next_attempt()})};
    return plan;
}

} // namespace rowq::detail::sql

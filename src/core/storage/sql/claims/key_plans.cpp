// Builds the search for due partition keys. The claims come from the dialect's ordinary plan.
#include "core/storage/sql/claims/key_plans.hpp"

#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/schema/recommended_indexes.hpp"

namespace rowq::detail::sql {

namespace {

Sql select_first(
    const TableSql& t, const std::string& column, const std::vector<Sql>& conditions,
    const std::string& order, const char* offset = "") {
    return "(SELECT " + column + " FROM " + t.hinted(t.claim_index().index) + where(conditions) +
           " ORDER BY " + order + " LIMIT 1" + offset + ")";
}

// Reads the most urgent priority, which is often the only one, as an index range that ends before
// its delayed jobs. MariaDB would read the whole queue for the other priorities, so it does not.
Statement select_front_keys(const TableSql& t) {
    const auto scan = ordered_scan(t);
    const Sql limit = " LIMIT " + Parameter::limit;
    const auto select = [&](const Sql& condition) {
        return "SELECT " + t.column(Role::partition_key) + " FROM " +
               t.hinted(t.claim_index().index) + where({condition, scan.filter, is_claimable(t)}) +
               (t.dialect.index_features().hints ? "" : scan.order_by) + limit;
    };
    if (!t.scans_by_priority() || t.dialect.index_features().hints) return t.statement(select(""));
    const std::string priority = t.column(Role::priority);
    const Sql first = select_first(t, priority, {in_queue(t), is_pending(t)}, t.priority_order());
    return t.statement(
        "SELECT * FROM (" + select(priority + " = " + first) +
        ") AS rowq_first UNION ALL SELECT * FROM (" + select(t.priority_follows() + first) +
        ") AS rowq_rest" + limit);
}

// 1 if a job that meets `of_key` is due, otherwise 0. If the key has one priority and its first job
// is delayed, two index lookups settle that, however many jobs follow.
Sql key_is_due(const TableSql& t, const Sql& of_key) {
    const std::string key = t.column(Role::partition_key);
    const std::string order = (sorts_by_key(t) ? key + ", " : "") + t.claim_order();
    Sql due =
        "COALESCE(" + select_first(t, "1", {in_queue(t), of_key, is_claimable(t)}, order) + ", 0)";
    if (!t.sorts_by_due_time() || t.nullable(Role::due_at) || t.nullable(Role::priority))
        return due;
    const std::vector<Sql> pending{in_queue(t), of_key, is_pending(t)};
    Sql all_delayed = select_first(t, t.column(Role::due_at), pending, order) + " > " +
                      t.time(Role::due_at, Parameter::now);
    if (t.has(Role::priority)) {
        const std::string priority = t.column(Role::priority);
        const std::string reverse =
            (sorts_by_key(t) ? key + " DESC, " : "") + t.priority_order(true);
        all_delayed << " AND " << select_first(t, priority, pending, order) << " = "
                    << select_first(t, priority, pending, reverse);
    }
    return "CASE WHEN " + all_delayed + " THEN 0 ELSE " + due + " END";
}

// MySQL cannot jump from key to key, because its correlated subqueries scan no index range. It
// reads a number of rows instead, and the next page skips the other rows of the last key. It reads
// only the index ranges between the keys in Parameter::partition_keys, which the caller knows.
Statement select_keys_of_rows(const TableSql& t, const Sql& start) {
    const std::string key = t.column(Role::partition_key);
    const Sql unknown = Sql("(") + Parameter::partition_keys + " IS NULL OR " + key + " NOT IN (" +
                        Parameter::partition_keys + t.list_suffix(Role::partition_key) + "...))";
    return t.statement(
        "SELECT rowq_key, max(rowq_due), count(*), count(*) = 1 FROM (SELECT " + key +
        " AS rowq_key, CASE WHEN " + is_claimable(t) + " THEN 1 ELSE 0 END AS rowq_due FROM " +
        t.hinted(t.claim_index().index) +
        where({in_queue(t), is_pending(t), key + start, unknown}) + " ORDER BY " + key + " LIMIT " +
        Parameter::limit + ") AS rowq_page GROUP BY rowq_key ORDER BY rowq_key");
}

// Jumps from key to key with one index lookup each.
Statement select_keys_recursively(const TableSql& t, const Sql& start) {
    const std::string key = t.column(Role::partition_key);
    const auto first = [&](const Sql& comparison) {
        return select_first(t, key, {in_queue(t), is_pending(t), key + comparison}, key);
    };
    const Sql second_job = select_first(
        t, "1", {in_queue(t), is_pending(t), has_key(t, "rowq_key")}, key, " OFFSET 1");
    return t.statement(
        "WITH RECURSIVE rowq_keys(rowq_key, rowq_number) AS (SELECT " + first(start) +
        ", 1 UNION ALL SELECT " + first(" > rowq_key") +
        ", rowq_number + 1 FROM rowq_keys WHERE rowq_key IS NOT NULL AND rowq_number < " +
        Parameter::limit + ") SELECT rowq_key, " + key_is_due(t, has_key(t, "rowq_key")) + ", 1, " +
        second_job + " IS NULL FROM rowq_keys WHERE rowq_key IS NOT NULL");
}

} // namespace

std::optional<KeyPlans> key_plans(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog,
    std::string_view dead_letter) {
    if (!table.keyed() || table.fifo() || table.has_custom_claim()) return std::nullopt;
    const auto claim_plan = [&](KeyAccess access) {
        return dialect.plan(table.with_key_access(access), catalog, dead_letter).claim;
    };
    const TableSpec by_key = table.with_key_access(KeyAccess::each_key);
    const TableSql t{dialect, by_key, catalog};
    const bool by_rows = !dialect.index_features().recursive_skip_scan;
    const auto select_key_page = by_rows ? select_keys_of_rows : select_keys_recursively;
    const auto advice = key_index_advice(dialect, table, catalog);
    KeySearchPlan search{
        select_front_keys({dialect, table, catalog}), select_key_page(t, " IS NOT NULL"),
        select_key_page(t, " > " + Parameter::key)};
    if (t.nullable(Role::partition_key)) { // the key index may leave these jobs out
        const TableSpec keyless = table.with_key_access(KeyAccess::null_key);
        search.null_is_due = t.statement("SELECT " + key_is_due({dialect, keyless, catalog}, {}));
    }
    if (by_rows)
        search.key_is_due = t.statement("SELECT " + key_is_due(t, has_key(t, Parameter::key)));
    return KeyPlans{
        claim_plan(KeyAccess::one_key), claim_plan(KeyAccess::null_key),
        dialect.plan(table.with_excluded_keys(), catalog, dead_letter).claim, std::move(search),
        advice ? advice->text() : ""};
}

} // namespace rowq::detail::sql

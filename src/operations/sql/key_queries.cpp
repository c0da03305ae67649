#include "operations/sql/key_queries.hpp"

#include "core/storage/sql/claims/predicates.hpp"

namespace rowq::detail::sql {

namespace {

Sql is_in_named_queue(const TableSql& t, const std::optional<std::string>& queue) {
    return queue && t.has(Role::queue) ? queue_of_job(t) + " = " + Sql::value(*queue) : Sql();
}

Sql select_due_jobs_where(
    const JobView& view, const CatalogIndex* index, const std::string& queue, const Sql& condition,
    const std::string& order, std::int64_t limit) {
    const TableSql& t = view.t;
    const auto or_null = [&](Role role) { return t.has(role) ? t.column(role) : "NULL"; };
    return "SELECT " + t.id + ", " + or_null(Role::due_at) + ", " + or_null(Role::created_at) +
           ", " + (t.has(Role::kind) ? "SUBSTR(" + kind_of_job(t) + ", 1, 255)" : "''") + " FROM " +
           t.hinted(index) +
           where(
               {is_in_named_queue(t, queue), condition, is_pending(t),
                "(" + has_job_state(view, JobState::due) + ") IS TRUE"}) +
           " ORDER BY " + order + " LIMIT " + Sql::value(limit);
}

Sql is_delayed(const TableSql& t) {
    return t.has(Role::due_at) ? "NOT " + has_due_time(t) : "false";
}

// In any other order, the dead jobs are not read, although a subscription may have chosen this one.
Sql may_have_held_head(const TableSql& t) {
    if (t.table.ordering() != Ordering::key || t.has(Role::status)) return "1";
    const Sql is_dead =
        t.has(Role::failed_at) ? t.column(Role::failed_at) + " IS NOT NULL" : "false";
    return "max(CASE WHEN " + is_delayed(t) + " OR " + is_dead + " THEN 1 ELSE 0 END)";
}

} // namespace

Statement select_key_summaries(const TableSql& t, const Value& after, std::int64_t limit) {
    const std::string key = t.column(Role::queue);
    const Sql follows =
        std::holds_alternative<Null>(after) ? Sql(" IS NOT NULL") : " > " + Sql::value(after);
    const std::string due = t.has(Role::due_at) ? t.column(Role::due_at) : "0";
    return t.statement(
        "SELECT rowq_key, count(*), count(rowq_delayed), min(rowq_due) FROM (SELECT " + key +
        " AS rowq_key, CASE WHEN " + is_delayed(t) + " THEN 1 END AS rowq_delayed, " + due +
        " AS rowq_due FROM " + t.hinted(t.claim_index().index) +
        where({in_subscription_queue(t), may_be_head(t), key + follows}) + " ORDER BY " + key +
        " LIMIT " + Sql::value(limit) + ") AS rowq_page GROUP BY rowq_key ORDER BY rowq_key");
}

Statement select_largest_keys(
    const TableSql& t, const std::optional<std::string>& queue, const Value& last_id,
    std::int64_t limit) {
    const std::string key = t.column(Role::partition_key);
    Sql unfinished = is_pending(t);
    if (t.table.ordering() == Ordering::key && !t.has(Role::status))
        unfinished = conjunction(
            {t.has(Role::processed_at) ? t.column(Role::processed_at) + " IS NULL" : "",
             passes_filter(t)});
    const Sql is_read =
        std::holds_alternative<Null>(last_id) ? Sql() : t.id + " <= " + Sql::value(last_id);
    const std::string groups = (t.has(Role::queue) ? queue_of_job(t) + ", " : "") + key;
    return t.statement(
        "SELECT " + queue_of_job(t) + ", " + key + ", count(*), " + may_have_held_head(t) +
        " FROM " + t.name +
        where({is_in_named_queue(t, queue), key + " IS NOT NULL", unfinished, is_read}) +
        " GROUP BY " + groups + " ORDER BY 3 DESC, 1, 2 LIMIT " + Sql::value(limit));
}

Statement select_jobs_of_key(const JobView& view, const JobFilter& filter, std::int64_t limit) {
    return view.t.statement(
        "SELECT " + view.t.id + " FROM " + view.t.name +
        where({matches_filter(
            view, {.queue = filter.queue, .partition_key = filter.partition_key})}) +
        " LIMIT " + Sql::value(limit));
}

// The order leads the planner to the index on the key. PostgreSQL would apply a list only as a filter on that index,
// so it gets a range for each key.
Statement select_due_jobs_of_keys(
    const JobView& view, const CatalogIndex* index, const std::string& queue,
    std::span<const Id> keys, std::int64_t limit) {
    const TableSql& t = view.t;
    const std::string key = t.column(Role::partition_key);
    const Sql list = Sql::value(t.dialect.list_of(keys));
    const auto select = [&](const Sql& is_of_keys) {
        return select_due_jobs_where(
            view, index, queue, key + " IS NOT NULL AND " + is_of_keys, key, limit);
    };
    if (!t.dialect.index_features().may_filter_keys)
        return t.statement(select(is_listed(t, Role::partition_key, list)));
    const auto [before, after] = t.dialect.list_elements(t.find(Role::partition_key)->type);
    return t.statement(
        "SELECT rowq_due.* FROM (" + (before + list + after) +
        ") AS rowq_keys(rowq_key), LATERAL (" + select(key + " BETWEEN rowq_key AND rowq_key") +
        ") AS rowq_due LIMIT " + Sql::value(limit));
}

Statement select_due_jobs_of_other_keys(
    const JobView& view, const std::string& queue, std::span<const Id> keys, std::int64_t limit) {
    const TableSql& t = view.t;
    std::vector<Id> names;
    for (const Id& key : keys) names.emplace_back(rowq::to_string(key));
    const auto [before, after] = t.dialect.not_listed();
    const Sql is_of_others = "COALESCE(" + key_of_job(t).append(t.dialect.exact_collation()) +
                             Sql(before) + Sql::value(t.dialect.list_of(names)) + after + ", true)";
    return t.statement(select_due_jobs_where(
        view, t.claim_index().index, queue, is_of_others, t.claim_order(), limit));
}

} // namespace rowq::detail::sql

#include "features/unique/sql/unique_keys.hpp"

#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/states/state_changes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

namespace rowq::detail::sql {

namespace {

// Ignores the `where`, because another subscription may be running a job that fails it.
Sql has_ended(const TableSql& t, bool counts_dead = true) {
    const Sql status = separated(
        {t.status_is(Status::pending), t.status_is(Status::running),
         counts_dead ? "" : t.status_is(Status::dead)},
        " OR ");
    const auto unset = [&](Role role) { return t.has(role) ? t.column(role) + " IS NULL" : ""; };
    Sql unprocessed = unset(Role::processed_at);
    if (!counts_dead && t.table.dead_sets_processed_at())
        unprocessed = "(" + unprocessed + " OR " + t.status_is(Status::dead) + ")";
    const Sql open = conjunction(
        {status.empty() ? "true" : "(" + status + ")", unprocessed,
         counts_dead ? unset(Role::failed_at) : ""});
    return "((" + open + ") IS NOT TRUE)";
}

Sql gives_up_key(const TableSql& t) { return has_ended(t, !t.table.dead_head_blocks()); }

std::string is_unleased(const TableSql& t) {
    return t.has(Role::locked_until) ? t.column(Role::locked_until) + " IS NULL" : "true";
}

// Under a row or advisory lock, such a job may also be running its retry.
Sql waits_for_retry(const TableSql& t) {
    const Sql has_failed = t.has(Role::attempt) ? t.attempt_number() + " > 1" : "";
    return conjunction({"NOT " + has_ended(t), is_unleased(t), has_failed});
}

// For key_holder(): the outer row is to replace the holder, unless the key has passed to a job of another kind.
Sql is_replaced_by_outer_job(const TableSql& t) {
    if (!t.has(Role::kind)) return waits_for_retry(t);
    const auto kind_in = [&](const std::string& table) {
        return t.dialect.exact_text(
            "NULLIF(" + t.as_text(table + "." + t.column(Role::kind)) + ", '')");
    };
    return conjunction(
        {waits_for_retry(t),
         "(" + kind_in("rowq_holder") + " <> " + kind_in(t.name) + ") IS NOT TRUE"});
}

// For key_holder(): the holder may be unable to start before the outer row has ended. A job that a push has
// deferred must follow those that were pushed before it, whatever the claim order is.
Sql may_depend_on_outer_job(const TableSql& t) {
    const Sql has_own_rank = t.name + "." + rank_of(t) + " > 2";
    if (!t.table.strict_order())
        return conjunction({has_own_rank, has_wait_mark(t), may_have_parents(t)});
    return conjunction(
        {is_later_job(t), "(" + has_own_rank + " OR " + t.id + " > " + t.name + "." + t.id + ")"});
}

// A job that waits does not need the key yet, and may be waiting for its holder.
Sql outranks_key_holder(const TableSql& t) {
    const Sql can_yield =
        conjunction({may_depend_on_outer_job(t), "NOT " + has_ended(t), has_no_active_lease(t)});
    return conjunction(
        {may_keep_result(t), "(" + has_wait_mark(t) + ") IS NOT TRUE",
         key_holder(t, can_yield) + " IS NOT NULL"});
}

// IS TRUE keeps this a lookup by id.
Sql where_job(const TableSql& t, const Sql& condition = "true") {
    return where({t.equals(Role::id, Parameter::id), "(" + condition + ") IS TRUE"});
}

Statement set_rank(const TableSql& t, const Sql& rank, const Sql& rows) {
    return t.statement("UPDATE " + t.name + " SET " + t.equals(Role::unique_slot, rank) + rows);
}

// IS TRUE keeps planners away from the claim index. Redriven jobs come first, as they are older.
Statement select_deferred(const TableSql& t, const Sql& columns, const Sql& condition) {
    const Sql queue = t.table.filter_column().empty() ? Sql() : in_key_queue(t, Parameter::queue);
    return t.statement(
        "SELECT " + columns + " FROM " + t.name + " WHERE " + rank_of(t) + " > 0 AND (" +
        conjunction({queue, "NOT " + has_ended(t), condition}) + ") IS TRUE ORDER BY " +
        rank_of(t) + " DESC LIMIT " + Parameter::limit);
}

} // namespace

// MySQL's binary collation would still ignore trailing spaces.
std::vector<std::string> unique_key_columns(const Dialect& dialect) {
    return {
        dialect.capabilities().folds_text ? "unique_key varbinary(255)" : "unique_key text",
        "unique_slot bigint"};
}

std::vector<std::string> unique_key_ddl(const TableSql& t) {
    std::vector<std::string> statements;
    for (const auto& column : unique_key_columns(t.dialect)) {
        if (!t.has(Role::unique_key) && !t.catalog.find(column.substr(0, column.find(' '))))
            statements.push_back("ALTER TABLE " + t.name + " ADD " + column);
    }
    auto index = t.dialect.index_ddl(t.table, unique_index(t));
    if (find_unique_index(t) == nullptr)
        statements.push_back(index.insert(index.find("INDEX"), "UNIQUE "));
    return statements;
}

// Pads the keys with empty ones to a power of two, which keeps the number of distinct statements small.
Statement select_existing_jobs(
    const TableSql& t, const ControlSql& control, std::span<const std::string_view> keys,
    KeyLookup lookup) {
    // An old snapshot may show a deleted job beside the transaction's own in the same rank. InnoDB
    // would end an exact lookup at the first, so it gets a range that holds only this key.
    const bool as_ranges =
        lookup.in_old_snapshot && t.dialect.index_features().stops_at_first_match;
    const auto key = t.column(Role::unique_key);
    std::vector<Sql> list;
    for (std::size_t i = 0; i < std::bit_ceil(keys.size()); ++i) {
        const Sql value = Sql::value(std::string(i < keys.size() ? keys[i] : ""));
        list.push_back(
            as_ranges ? key + " BETWEEN " + value + " AND CONCAT(" + value + ", CHAR(0))" : value);
    }
    const Sql cancelled = t.dialect.exact_text(t.as_text(t.readable(t.table.column(Role::id)))) +
                          " IN (SELECT " + t.dialect.exact_text("job_id") + " FROM " +
                          control.qualified(cancel_requests_table) +
                          " WHERE table_name = " + control.job_table_key() + ")";
    const auto select = [&](const Sql& matches) {
        return "SELECT " + t.id + ", " + key + ", " + rank_of(t) + ", NOT (" + is_unleased(t) +
               ") AS rowq_running, " + has_ended(t) + " OR " + cancelled + " AS rowq_ending, " +
               marked_headers(t) + " AS rowq_headers, " +
               (t.has(Role::kind) ? kind_of_job(t) : "''") + " AS rowq_kind FROM " +
               t.hinted(find_unique_index(t)) +
               where_in_ranks(
                   t, lookup.only_deferred ? 1 : 0, 2,
                   conjunction({matches, in_key_queue(t, Parameter::queue)}));
    };
    if (as_ranges) return t.statement(select("(" + separated(list, " OR ") + ")"));
    if (!t.dialect.index_features().may_filter_keys || keys.size() == 1)
        return t.statement(select(key + " IN (" + separated(list, ", ") + ")"));
    // PostgreSQL may apply a list only as a filter on all jobs in the ranks.
    return t.statement(
        "SELECT rowq_job.* FROM unnest(ARRAY[" + separated(list, ", ") +
        "]) AS rowq_keys(rowq_key) CROSS JOIN LATERAL (" + select(key + " = rowq_key") +
        ") AS rowq_job");
}

Statement lock_waiting_job(const TableSql& t, std::optional<int> rank, bool skips_locked) {
    const Sql unchanged = conjunction(
        {rank ? t.equals(Role::unique_slot, std::to_string(*rank)) : Sql(rank_of(t) + " > 0"),
         t.equals(Role::unique_key, Parameter::key), is_unleased(t)});
    const auto lock = RowChange::keeps_keys;
    return t.statement(
        "SELECT " + marked_headers(t) + " FROM " + t.name + where_job(t, unchanged) +
        (skips_locked ? t.lock_or_skip(lock) : std::string(t.dialect.row_lock(lock))));
}

// A retry that was settled has an attempt left, and usually a delay. A crash leaves its job due.
Statement select_possibly_crashed(const TableSql& t, std::span<const Id> ids) {
    const bool counts_crashes = t.has(Role::attempt) && !t.uses(ClaimStrategy::row_lock);
    const Sql may_have_crashed =
        counts_crashes ? conjunction({t.attempt_number() + " > 1", in_state(t, RowState::due)})
                       : "false";
    return t.statement(
        "SELECT " + t.id + " FROM " + t.name +
        where({id_among(t, ids), "(" + may_have_crashed + ") IS TRUE"}));
}

Statement select_awaited_job(const TableSql& t) {
    return t.statement(
        "SELECT " + key_holder(t) + ", " + t.column(Role::unique_key) + " FROM " + t.name +
        where_job(t, rank_of(t) + " > 0"));
}

Statement select_jobs_deferred_behind(const TableSql& t) {
    const auto of_holder = [&](const std::string& column) {
        return "(SELECT " + column + " FROM " + t.name + where_job(t) + ")";
    };
    const Sql same_key = t.equals(Role::unique_key, of_holder(t.column(Role::unique_key)));
    const Sql same_queue = in_key_queue(t, of_holder(key_queue_of_row(t)));
    return t.statement(
        "SELECT " + t.id + ", " + marked_headers(t) + " FROM " + t.name + " AS rowq_deferred" +
        where_in_ranks(t, 1, 2, conjunction({same_key, same_queue, "NOT " + has_ended(t)})));
}

UniqueJobSql::UniqueJobSql(const TableSql& t)
    : take_write_lock(set_rank(t, "NULL", " WHERE false")),
      any_deferred_in_table(t.statement(
          "SELECT 1 FROM " + t.name + " WHERE " + rank_of(t) + " > 0 ORDER BY " + rank_of(t) +
          " DESC LIMIT 1")),
      any_deferred(select_deferred(t, "1", {})),
      promotable(select_deferred(
          t,
          separated({t.id, t.column(Role::unique_key), key_queue_of_row(t), key_holder(t)}, ", "),
          key_holder(t, "NOT " + gives_up_key(t)) + " IS NULL")),
      replacing(select_deferred(
          t, separated({t.id, t.column(Role::unique_key), key_holder(t)}, ", "),
          rank_of(t) + " = 2 AND " + key_holder(t, is_replaced_by_outer_job(t)) + " IS NOT NULL")),
      outranking(select_deferred(
          t, separated({t.id, t.column(Role::unique_key), key_holder(t)}, ", "),
          outranks_key_holder(t))),
      remove(t.statement(change_to(t, lifecycle::State::deleted) + where_job(t))),
      try_lock(t.statement(
          "SELECT 1 FROM " + t.name + where_job(t) + t.lock_or_skip(RowChange::keeps_keys))),
      set_aside(set_rank(t, own_rank(t), where_job(t, rank_of(t) + " > 0"))),
      release(set_rank(t, "NULL", where_job(t, gives_up_key(t)))),
      promote(set_rank(t, "0", where_job(t, rank_of(t) + " > 0"))),
      demote(set_rank(t, own_rank(t), where_job(t, rank_of(t) + " = 0"))) {}

UniqueWindowSql::UniqueWindowSql(const ControlSql& control) {
    const auto query = [&](const std::string& text) {
        const auto p = [&](std::size_t number) { return control.dialect().placeholder(number); };
        return db::Query(fmt::format(
            fmt::runtime(text), control.qualified(unique_windows_table), p(1), p(2), p(3), p(4),
            fmt::arg("table", control.job_table_key())));
    };
    const std::string row = " WHERE table_name = {table} AND queue = {1} AND unique_key = {2}";
    // PostgreSQL locks the row even though the condition prevents the update.
    reserve = query(
        "INSERT INTO {0} (table_name, queue, unique_key) VALUES ({table}, {1}, {2})" +
        control.on_duplicate(
            "unique_key, queue, table_name", control.pick("end_us = 0 WHERE false", "", "")));
    find = query(
        "SELECT job_id, end_us FROM {0}" + row +
        std::string(control.dialect().row_lock(RowChange::keeps_keys)));
    open = query("UPDATE {0} SET job_id = {3}, end_us = {4}" + row);
    ended = query("SELECT queue, unique_key FROM {0} WHERE table_name = {table}"
                  " AND end_us <= {1} ORDER BY end_us LIMIT {2}");
    erase = query("DELETE FROM {0}" + row + " AND end_us <= {3}");
    of_job = query("SELECT queue, unique_key FROM {0} WHERE table_name = {table} AND job_id = {1}");
    of_key =
        query("SELECT queue, unique_key FROM {0} WHERE table_name = {table} AND unique_key = {1}");
}

} // namespace rowq::detail::sql

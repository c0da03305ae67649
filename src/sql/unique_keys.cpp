#include "sql/unique_keys.hpp"

#include "sql/job_view.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

namespace {

Sql twin_row(const TableSql& t) { return where({t.equals(Role::id, Parameter::id)}); }

Sql select_twin(const TableSql& t) {
    const auto flag = [](const Sql& condition) {
        return "CASE WHEN " + condition + " THEN 1 ELSE 0 END";
    };
    const auto column = [&](Role role) { return t.has(role) ? t.column(role) : "NULL"; };
    const Sql columns = separated(
        {job_state({t}),
         t.has(Role::queue) ? flag(queue_of_job(t) + " = " + Parameter::queue) : "1",
         t.has(Role::locked_until) ? flag(column(Role::locked_until) + " IS NOT NULL") : "0",
         column(Role::retry_after), column(Role::created_at),
         t.find(Role::payload) != nullptr ? "SUBSTR(" + payload_as_string(t) + ", 1, 1000)"
                                          : "NULL"},
        ", ");
    return "SELECT " + columns + " FROM " + t.name + twin_row(t);
}

} // namespace

// The primary key begins with the unique key, and the other indexes have one column. Each statement
// then has only one index to choose, even if the planner has no statistics.
UniqueKeySql::UniqueKeySql(const ControlSql& control) {
    const auto p = [&](std::size_t number) { return control.dialect().placeholder(number); };
    const auto name = control.qualified(unique_keys_table);
    const auto of_table = " WHERE table_name = " + control.job_table_key();
    const auto of_key = fmt::format("{} AND queue = {} AND unique_key = {}", of_table, p(1), p(2));
    const auto select =
        "SELECT queue, unique_key, revision, job_id, job_fingerprint, next_id, next_fingerprint,"
        " next_due_us, held_until_us, window_end_us, check_us FROM " +
        name;

    // PostgreSQL locks the row even though the condition prevents the update.
    reserve = db::Query(fmt::format(
        "INSERT INTO {} (table_name, queue, unique_key) VALUES ({}, {}, {}){}", name,
        control.job_table_key(), p(1), p(2),
        control.on_duplicate(
            "unique_key, queue, table_name", control.pick("revision = 0 WHERE false", "", ""))));
    find = db::Query(select + of_key);
    // An old snapshot on PostgreSQL may also show a deleted row of the key. Locking it is a conflict.
    find_reserved = db::Query(select + of_key + control.pick(" FOR UPDATE", " FOR UPDATE", ""));
    try_lock = db::Query(select + of_key + control.pick(skip_locked, skip_locked, ""));
    save = db::Query(fmt::format(
        "UPDATE {} SET revision = {}, job_id = {}, job_fingerprint = {}, next_id = {},"
        " next_fingerprint = {}, next_due_us = {}, held_until_us = {}, window_end_us = {},"
        " check_us = {}{}",
        name, p(3), p(4), p(5), p(6), p(7), p(8), p(9), p(10), p(11), of_key));
    erase = db::Query("DELETE FROM " + name + of_key);

    any = db::Query("SELECT 1 FROM " + name + " LIMIT 1");
    with_followers =
        db::Query(select + of_table + " AND check_us <= 0 ORDER BY check_us LIMIT 10000");
    to_check = db::Query(fmt::format(
        "{}{} AND check_us BETWEEN 1 AND {} ORDER BY check_us LIMIT {}", select, of_table, p(1),
        p(2)));
    of_job = db::Query(fmt::format(
        "{0}{1} AND job_id = {2} UNION ALL {0}{1} AND check_us = 0 AND next_id = {2}", select,
        of_table, p(1)));
}

TwinSql::TwinSql(const TableSql& t)
    : find(t.statement(select_twin(t))),
      lock(t.statement(select_twin(t) + t.lock_or_skip(RowChange::keeps_keys))),
      remove(t.statement("DELETE FROM " + t.name + twin_row(t))) {
    if (!t.has(Role::retry_after)) return;
    reschedule = t.statement(
        "UPDATE " + t.name + " SET " +
        t.equals(Role::retry_after, t.time(Role::retry_after, Parameter::due_at)) + twin_row(t));
}

Statement sqlite_reuses_ids(const TableSql& t) {
    const auto schema = t.table.schema();
    return {
        "SELECT 1 FROM " + (schema.empty() ? "" : t.dialect.quote(schema) + ".") +
        "sqlite_master WHERE type = 'table' AND name = " + literal(t.table.relation()) +
        " COLLATE NOCASE AND sql NOT LIKE '%AUTOINCREMENT%'"};
}

} // namespace rowq::detail::sql

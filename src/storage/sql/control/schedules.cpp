#include "storage/sql/control/schedules.hpp"

#include "storage/sql/states/job_view.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

// The key on next_ms is a constraint where a CREATE TABLE cannot declare a plain index.
std::vector<std::string> schedule_columns(const ControlSql& control) {
    return {
        "name " + control.pick("text", "varchar(200)", "text") + " NOT NULL",
        "revision bigint NOT NULL",
        "next_ms bigint",
        "definition text NOT NULL",
        "payload " + control.pick("bytea", "mediumblob", "blob") + " NOT NULL",
        "last_ms bigint",
        "last_job text",
        "skipped_ms bigint",
        "error text",
        "PRIMARY KEY (table_name, name)",
        control.pick("UNIQUE", "KEY rowq_schedules_next", "UNIQUE") +
            " (table_name, next_ms, name)"};
}

ScheduleSql::ScheduleSql(const ControlSql& control) {
    const auto p = [&](std::size_t number) { return control.dialect().placeholder(number); };
    const auto table = control.qualified(schedules_table);
    const auto own = " WHERE table_name = " + control.job_table_key();
    const auto named = own + " AND name = " + p(1);
    const auto unchanged = named + " AND revision = " + p(2);
    const auto now = control.epoch_milliseconds();
    const auto rows =
        "SELECT name, revision, next_ms, definition, payload, last_ms, last_job, skipped_ms, error"
        " FROM " +
        table;
    const auto change = [&](const std::string& more) {
        return db::Query(fmt::format(
            "UPDATE {} SET revision = revision % {} + 1, error = NULL, next_ms = {}{}{}", table,
            INT64_MAX, p(3), more, unchanged));
    };

    select_now = db::Query("SELECT " + now);
    select_upcoming = db::Query(fmt::format(
        "SELECT name, revision, next_ms, {} FROM {}{} AND next_ms IS NOT NULL"
        " ORDER BY next_ms, name LIMIT {}",
        now, table, own, p(1)));
    select_one = db::Query(rows + named);
    select_page = db::Query(rows + own + " AND name > " + p(1) + " ORDER BY name LIMIT " + p(2));
    select_by_job = db::Query(rows + own + " AND last_job = " + p(1));
    select_distant = db::Query(fmt::format(
        "SELECT name, revision, next_ms, {0}, definition FROM {1}{2} AND next_ms > {0} + 1000", now,
        table, own));
    select_stats = db::Query(fmt::format(
        "SELECT count(*), count(next_ms), count(error),"
        " {} - min(CASE WHEN next_ms < 0 THEN 0 ELSE next_ms END) FROM {}{}"
        " AND (error IS NULL OR error <> '{}')",
        now, table, own, retired_mark));

    // The first revision is the time in microseconds, so that a schedule which is removed and added
    // again does not repeat an earlier one.
    insert = db::Query(fmt::format(
        "INSERT INTO {} (table_name, name, revision, next_ms, definition, payload)"
        " VALUES ({}, {}, {} * 1000, {}, {}, {})",
        table, control.job_table_key(), p(1), now, p(2), p(3), p(4)));
    redefine = change(", definition = " + p(4) + ", payload = " + p(5));
    set_next = change("");
    rename = change(", name = " + p(4));
    retire = db::Query(fmt::format(
        "UPDATE {} SET error = '{}'{} AND error IS NULL", table, retired_mark, unchanged));
    record_error = db::Query("UPDATE " + table + " SET error = " + p(3) + unchanged);
    remove = db::Query("DELETE FROM " + table + named);

    const auto requests = control.qualified(requests_table);
    const auto owner = fmt::format(
        fmt::runtime(control.pick("'/' || {}", "LEFT(CONCAT('/', {}), 64)", "'/' || {}")),
        control.job_table_key());
    const auto progress = requests + " WHERE table_name = " + owner + " AND id = " + p(1);
    select_progress = db::Query("SELECT job_id FROM " + progress);
    save_progress = db::Query(fmt::format(
        "INSERT INTO {} (table_name, id, job_id, action, fingerprint, requested_ms)"
        " VALUES ({}, {}, {}, 'schedule', 0, {}){}",
        requests, owner, p(1), p(2), now,
        control.on_duplicate("table_name, id", "job_id = " + p(2))));
    remove_progress = db::Query("DELETE FROM " + progress);

    lock = db::Query(
        "SELECT 1 FROM " + table + unchanged + control.pick(skip_locked, skip_locked, ""));
    advance = change(", last_ms = " + p(4) + ", last_job = " + p(5) + ", skipped_ms = " + p(6));
    grants = "GRANT SELECT, INSERT, UPDATE, DELETE on " + table + ", " + requests + " to this user";
}

Statement select_scheduled_job(const TableSql& t) {
    const Sql identity = t.has(Role::headers) ? t.as_text(t.column(Role::headers)) + ", NULL"
                                              : "NULL, " + payload_as_string(t);
    return t.statement(
        "SELECT " + job_state({t}) + ", " + identity + " FROM " + t.name +
        where({t.equals(Role::id, Parameter::id), t.equals(Role::queue, Parameter::queue)}));
}

} // namespace rowq::detail::sql

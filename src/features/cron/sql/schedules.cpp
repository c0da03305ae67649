#include "features/cron/sql/schedules.hpp"

#include "core/storage/sql/states/job_view.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

ScheduleSql::ScheduleSql(const ControlSql& control) {
    const auto p = [&](std::size_t number) { return control.dialect().placeholder(number); };
    const auto table = control.qualified(schedules_table);
    const auto own = " WHERE table_name = " + control.job_table_key();
    const auto named = own + " AND name = " + p(1);
    const auto unchanged = named + " AND revision = " + p(2);
    const auto now = control.epoch_milliseconds();
    const auto rows =
        "SELECT name, revision, next_ms, definition, payload, last_ms, last_job, skipped_ms, error,"
        " progress, declaration, is_retired FROM " +
        table;
    const auto change = [&](const std::string& more) {
        return db::Query(fmt::format(
            "UPDATE {} SET revision = revision % {} + 1, error = NULL, is_retired = 0,"
            " next_ms = {}, progress = {}{}{}",
            table, INT64_MAX, p(3), p(4), more, unchanged));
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
        " {} - min(CASE WHEN is_retired <> 0 THEN NULL WHEN next_ms < 0 THEN 0 ELSE next_ms END),"
        " count(NULLIF(is_retired, 0)) FROM {}{}",
        now, table, own));

    // The first revision is the time in microseconds, so that a schedule which is removed and added
    // again does not repeat an earlier one.
    insert = db::Query(fmt::format(
        "INSERT INTO {} (table_name, name, revision, next_ms, definition, payload, declaration)"
        " VALUES ({}, {}, {} * 1000, {}, {}, {}, {})",
        table, control.job_table_key(), p(1), now, p(2), p(3), p(4), p(5)));
    redefine = change(", definition = " + p(5) + ", payload = " + p(6) + ", declaration = " + p(7));
    set_next = change("");
    retire = db::Query(
        "UPDATE " + table + " SET is_retired = 1" + unchanged +
        " AND error IS NULL AND is_retired = 0");
    record_error =
        db::Query("UPDATE " + table + " SET is_retired = 0, error = " + p(3) + unchanged);
    remove = db::Query("DELETE FROM " + table + named);
    end_override =
        db::Query("UPDATE " + table + " SET declaration = ''" + named + " AND declaration IS NULL");

    lock = db::Query(
        "SELECT 1 FROM " + table + unchanged + control.pick(skip_locked, skip_locked, ""));
    advance = change(", last_ms = " + p(5) + ", last_job = " + p(6) + ", skipped_ms = " + p(7));
    grants = "GRANT SELECT, INSERT, UPDATE, DELETE on " + table + " to this user";
}

Statement select_scheduled_job(const TableSql& t) {
    const Sql identity = t.has(Role::headers) ? t.as_text(t.column(Role::headers)) + ", NULL"
                                              : "NULL, " + payload_as_string(t);
    return t.statement(
        "SELECT " + job_state({t}) + ", " + identity + " FROM " + t.name +
        where({t.equals(Role::id, Parameter::id), t.equals(Role::queue, Parameter::queue)}));
}

} // namespace rowq::detail::sql

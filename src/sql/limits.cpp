#include "sql/limits.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

LimitSql::LimitSql(const ControlSql& control) {
    const auto now = control.pick(
        "CAST(extract(epoch FROM statement_timestamp()) * 1000000 AS bigint)",
        "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))",
        "(CAST(round((julianday('now') - 2440587.5) * 86400000) AS integer) * 1000)");
    const auto query = [&](const std::string& text) {
        const auto p = [&](std::size_t number) { return control.dialect().placeholder(number); };
        return db::Query(fmt::format(
            fmt::runtime(text), "", p(1), p(2), p(3), p(4), p(5), p(6), p(7),
            fmt::arg("limits", control.qualified(limits_table)),
            fmt::arg("usage", control.qualified(limit_usage_table)),
            fmt::arg("table", control.job_table_key()), fmt::arg("now", now)));
    };

    select_limits =
        query("SELECT queue, per_key, concurrency, rate_jobs, rate_period_ms, burst, declared"
              " FROM {limits} WHERE table_name = {table}");
    upsert_limit = query(
        "INSERT INTO {limits} (table_name, queue, per_key, concurrency, rate_jobs, rate_period_ms,"
        " burst, declared) VALUES ({table}, {1}, {2}, {3}, {4}, {5}, {6}, {7})" +
        control.on_duplicate(
            "table_name, queue, per_key",
            "concurrency = {3}, rate_jobs = {4}, rate_period_ms = {5}, burst = {6},"
            " declared = COALESCE({7}, rowq_limits.declared)"));
    delete_limit =
        query("DELETE FROM {limits} WHERE table_name = {table} AND queue = {1} AND per_key = {2}");

    const std::string usage = "SELECT {now}, version, refilled_us, shares FROM ";
    const std::string one_row = "table_name = {table} AND queue = {1} AND bucket = {2}";
    select_usage = query(usage + "(SELECT 1 AS one) AS rowq_one LEFT JOIN {usage} ON " + one_row);
    select_usages = query(
        usage + "{usage} WHERE table_name = {table} AND queue = {1} AND bucket BETWEEN {2} AND {3}"
                " AND expires_us > {now} LIMIT 10000");
    // MySQL would count a row that ON DUPLICATE KEY leaves unchanged as affected.
    insert_usage = query(
        control.pick("INSERT", "INSERT IGNORE", "INSERT OR IGNORE") +
        " INTO {usage} (table_name, queue, bucket, version, refilled_us, shares, expires_us)"
        " VALUES ({table}, {1}, {2}, {3}, {4}, {5}, {6})" +
        control.pick(" ON CONFLICT DO NOTHING", "", ""));
    update_usage = query(
        "UPDATE {usage} SET version = {3}, refilled_us = {4}, shares = {5}, expires_us = {6} WHERE " +
        one_row + " AND version = {7}");
    prune_usage = query("DELETE FROM {usage} WHERE table_name = {table} AND expires_us < {now}");

    lock_holder = query(control.pick(
        "SELECT pg_try_advisory_lock(CAST({1} AS bigint))",
        "SELECT GET_LOCK(CONCAT('rowq slots ', {1}), 0)", ""));
    holder_is_locked = query(control.pick(
        "SELECT NOT pg_try_advisory_xact_lock_shared(CAST({1} AS bigint))",
        "SELECT IS_USED_LOCK(CONCAT('rowq slots ', {1})) IS NOT NULL", ""));
    keep_alive = query("SELECT 1");
}

} // namespace rowq::detail::sql

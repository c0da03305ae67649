#include "features/limits/sql/limits.hpp"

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

    const std::string columns =
        "queue, per_partition_key, concurrency, rate_jobs, rate_period_ms, burst, declaration, changed_ms";
    const std::string insert = "INSERT INTO {limits} (table_name, " + columns +
                               ") VALUES ({table}, {1}, {2}, {3}, {4}, {5}, {6}, {7}, " +
                               control.epoch_milliseconds() + ")";
    const std::string key = "table_name, queue, per_partition_key";
    const std::string assignments =
        "concurrency = {3}, rate_jobs = {4}, rate_period_ms = {5}, burst = {6}, declaration = {7}";
    const std::string of_limit =
        " WHERE table_name = {table} AND queue = {1} AND per_partition_key = {2}";
    select_limits = query("SELECT " + columns + " FROM {limits} WHERE table_name = {table}");
    upsert_limit = query(
        insert +
        control.on_duplicate(key, assignments + ", " + control.advance_changed_time(limits_table)));
    insert_limit = query(insert + control.on_duplicate(key, ""));
    update_declared_limit =
        query("UPDATE {limits} SET " + assignments + of_limit + " AND declaration IS NOT NULL");
    end_override =
        query("UPDATE {limits} SET declaration = ''" + of_limit + " AND declaration IS NULL");

    // The rows of the JSON array in parameter 2, as a table.
    const std::string listed =
        control.pick(
            "(SELECT CAST(e->>0 AS bigint) AS rowq_hash, CAST(e->>1 AS bigint) AS rowq_version,"
            " CAST(e->>2 AS bigint) AS rowq_refilled, e->>3 AS rowq_shares, CAST(e->>4 AS bigint) AS"
            " rowq_expires FROM jsonb_array_elements(CAST(CAST({2} AS text) AS jsonb)) AS e)",
            "JSON_TABLE({2}, '$[*]' COLUMNS (rowq_hash bigint PATH '$[0]', rowq_version bigint PATH"
            " '$[1]', rowq_refilled bigint PATH '$[2]', rowq_shares text PATH '$[3]', rowq_expires"
            " bigint PATH '$[4]'))",
            "(SELECT json_extract(value, '$[0]') AS rowq_hash, json_extract(value, '$[1]') AS"
            " rowq_version, json_extract(value, '$[2]') AS rowq_refilled, json_extract(value, '$[3]')"
            " AS rowq_shares, json_extract(value, '$[4]') AS rowq_expires FROM json_each({2}))") +
        " AS rowq_listed";
    const std::string usage = "SELECT {now}, version, refilled_us, shares, ";
    const std::string of_queue = "table_name = {table} AND queue = {1} AND key_hash";
    // LIMIT and the hint make the servers look up each row. They would otherwise read all rows of
    // the queue, because the statistics of so busy a table often show it as empty.
    const std::string lookup = control.pick(
        "LATERAL (SELECT * FROM {usage} WHERE", "{usage} FORCE INDEX (PRIMARY) ON", "{usage} ON");
    select_usage = query(
        usage + "rowq_hash FROM " + listed + " LEFT JOIN " + lookup + " " + of_queue +
        " = rowq_hash" + control.pick(" LIMIT 1) AS rowq_row ON true", "", ""));
    select_usages = query(
        usage + "key_hash FROM {usage} WHERE " + of_queue +
        " > 0 AND expires_us > {now} LIMIT 10000");
    // MySQL evaluates assignments from left to right, so the version is assigned last.
    const char* const if_unchanged =
        " WHERE true ON CONFLICT (table_name, queue, key_hash) DO UPDATE SET version = excluded.version,"
        " refilled_us = excluded.refilled_us, shares = excluded.shares, expires_us ="
        " excluded.expires_us WHERE (rowq_limit_usage.key_hash, rowq_limit_usage.version) IN (SELECT"
        " rowq_hash, rowq_version FROM ";
    const auto swap = control.pick(
        if_unchanged,
        " ON DUPLICATE KEY UPDATE refilled_us = IF(version = rowq_version, rowq_refilled,"
        " refilled_us), shares = IF(version = rowq_version, rowq_shares, shares), expires_us ="
        " IF(version = rowq_version, rowq_expires, expires_us), version = IF(version ="
        " rowq_version, {3}, version)",
        if_unchanged);
    // Citus sends the statement to the schema's node as a whole only inside WITH.
    swap_usage = query(
        control.pick("WITH rowq_swap AS (", "", "") +
        "INSERT INTO {usage} (table_name, queue, key_hash, version, refilled_us, shares, expires_us)"
        " SELECT {table}, {1}, rowq_hash, {3}, rowq_refilled, rowq_shares, rowq_expires FROM " +
        listed + swap + (swap == if_unchanged ? listed + ")" : "") +
        control.pick(" RETURNING 1) TABLE rowq_swap", "", ""));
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

#include "features/control/sql/shared_state.hpp"

#include "features/control/sql/rules.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

namespace {

// Expands the named fields that the statements share. {1} to {9} are parameters.
class SharedStateText {
public:
    explicit SharedStateText(const ControlSql& control) : control_(control) {}

    db::Query operator()(const std::string& text) const {
        using std::chrono::milliseconds;
        const auto p = [&](std::size_t number) { return control_.dialect().placeholder(number); };
        return db::Query(fmt::format(
            fmt::runtime(text), "", p(1), p(2), p(3), p(4), p(5), p(6), p(7), p(8), p(9),
            fmt::arg("pauses", control_.qualified(pauses_table)),
            fmt::arg("requests", control_.qualified(cancel_requests_table)),
            fmt::arg("leases", control_.qualified(maintenance_leases_table)),
            fmt::arg("history_settings", control_.qualified(history_settings_table)),
            fmt::arg("limits", control_.qualified(limits_table)),
            fmt::arg("schedules", control_.qualified(schedules_table)),
            fmt::arg("death_hooks", control_.qualified(death_hooks_table)),
            fmt::arg("workers", control_.qualified(workers_table)),
            fmt::arg("counters", control_.qualified(counters_table)),
            fmt::arg("table", control_.job_table_key()),
            fmt::arg("now", control_.epoch_milliseconds()),
            fmt::arg("greatest", control_.pick("GREATEST", "GREATEST", "max")),
            fmt::arg("sum", control_.pick("sum", "sum", "total")), // SQLite's sum() can overflow
            fmt::arg("lifetime", milliseconds(heartbeat_lifetime).count()),
            fmt::arg("lost", milliseconds(lost_worker_retention).count()),
            fmt::arg("lease", milliseconds(maintenance_lease_lifetime).count()),
            fmt::arg("retention", milliseconds(counter_retention).count())));
    }

private:
    const ControlSql& control_;
};

std::string counter_sums(std::string_view condition) {
    return fmt::format(
        "SELECT minute_ms, {{sum}}(started), {{sum}}(succeeded), {{sum}}(retried), {{sum}}(dead),"
        " {{sum}}(waits), {{sum}}(total_wait_ms), max(max_wait_ms), {{sum}}(dropped) FROM {{counters}}"
        " WHERE table_name = {{table}} AND {}"
        " GROUP BY minute_ms",
        condition);
}

} // namespace

SharedStateSql::SharedStateSql(const ControlSql& control) {
    const SharedStateText query(control);
    const std::string requests = "SELECT action, job_id, id, fingerprint FROM {requests}"
                                 " WHERE table_name = {table} ORDER BY id LIMIT 10000";
    // A time far in the future comes from a wrong clock, and must not keep a lease alive.
    const std::string is_live_lease = "(renewed_ms BETWEEN {now} - {lease} AND {now} + {lease})";
    select_directives = query(
        "SELECT CASE WHEN is_paused = 0 THEN 'resume' ELSE 'pause' END, queue, NULL, changed_ms"
        " FROM {pauses} WHERE table_name = {table}"
        " UNION ALL SELECT * FROM (" +
        requests +
        ") AS rowq_oldest"
        " UNION ALL SELECT 'history', settings, NULL, 0 FROM {history_settings} WHERE table_name = {table}"
        " UNION ALL SELECT 'maintain', profile, id, 0 FROM {leases} WHERE table_name = {table} AND " +
        is_live_lease);
    select_worker_directives = db::Query(
        select_directives.text() + " UNION ALL SELECT 'rules', NULL, NULL, " +
        rules_version(control));
    select_requests = query(requests);
    insert_request =
        query("INSERT INTO {requests} (table_name, id, job_id, action, fingerprint, requested_ms)"
              " VALUES ({table}, {1}, {2}, {3}, {4}, {now})");
    delete_request = query("DELETE FROM {requests} WHERE table_name = {table} AND id = {1}");

    upsert_pause = query(
        "INSERT INTO {pauses} (table_name, queue, is_paused, changed_ms) VALUES ({table}, {1}, {2}, {now})" +
        control.on_duplicate(
            "table_name, queue", "is_paused = {2}, " + control.advance_changed_time(pauses_table)));
    delete_queue_pauses = query("DELETE FROM {pauses} WHERE table_name = {table} AND queue <> ''");
    prune_pauses = query("DELETE FROM {pauses} WHERE table_name = {table}"
                         " AND is_paused = 0 AND changed_ms < {now} - {retention}");

    upsert_history_settings = query(
        "INSERT INTO {history_settings} (table_name, queue, settings) VALUES ({table}, {1}, {2})" +
        control.on_duplicate("table_name, queue", "settings = {2}"));
    const std::string if_declared = " WHERE table_name = {table} AND declaration IS NOT NULL";
    const std::string hooked_kind =
        control.is_mysql() ? "concat(queue, ':', kind)" : "queue || ':' || kind";
    select_declarations = query(
        "SELECT CASE WHEN per_partition_key = 0 THEN 'limit' ELSE 'key-limit' END, queue, declaration"
        " FROM {limits}" +
        if_declared + " UNION ALL SELECT 'schedule', name, declaration FROM {schedules}" +
        if_declared + " UNION ALL SELECT 'death-hook', " + hooked_kind +
        ", declaration FROM {death_hooks}" + if_declared);
    select_now = query("SELECT {now}");

    insert_lease = query(
        "INSERT INTO {leases} (table_name, id, profile, renewed_ms) VALUES ({table}, {1}, {2}, {now})");
    renew_lease =
        query("UPDATE {leases} SET renewed_ms = {now} WHERE table_name = {table} AND id = {1}");
    delete_leases = query("DELETE FROM {leases} WHERE table_name = {table} AND id LIKE {1}");
    prune_leases =
        query("DELETE FROM {leases} WHERE table_name = {table} AND NOT " + is_live_lease);
    select_user =
        query("SELECT " + control.pick("CAST(current_user AS text)", "CURRENT_USER()", "''"));

    // Citus does not allow the time in DO UPDATE.
    const auto heartbeat = control.pick("excluded.heartbeat_ms", "{now}", "{now}");
    upsert_worker = query(
        "INSERT INTO {workers} (table_name, id, name, version, status, heartbeat_ms)"
        " VALUES ({table}, {1}, {2}, {3}, {4}, {now})" +
        control.on_duplicate("table_name, id", "status = {4}, heartbeat_ms = " + heartbeat));
    delete_worker = query("DELETE FROM {workers} WHERE table_name = {table} AND id = {1}");
    const std::string workers =
        "SELECT id, name, version, status, heartbeat_ms, {now} - heartbeat_ms FROM {workers}"
        " WHERE table_name = {table} AND heartbeat_ms > {now} - ";
    select_workers = query(workers + "{lifetime} ORDER BY id");
    select_lost_workers = query(
        workers +
        "{lost} AND heartbeat_ms <= {now} - {lifetime} ORDER BY heartbeat_ms DESC LIMIT 50");
    prune_workers =
        query("DELETE FROM {workers} WHERE table_name = {table} AND heartbeat_ms < {now} - {lost}");

    add_counters = query(
        "INSERT INTO {counters} (table_name, minute_ms, queue, started, succeeded, retried, dead,"
        " waits, total_wait_ms, max_wait_ms, dropped)"
        " VALUES ({table}, {now} - {now} % 60000, {1}, {2}, {3}, {4}, {5}, {6}, {7}, {8}, {9})" +
        control.on_duplicate(
            "table_name, minute_ms, queue",
            "started = rowq_counters.started + {2}, succeeded = rowq_counters.succeeded + {3},"
            " retried = rowq_counters.retried + {4}, dead = rowq_counters.dead + {5},"
            " waits = rowq_counters.waits + {6}, total_wait_ms = rowq_counters.total_wait_ms + {7},"
            " max_wait_ms = {greatest}(rowq_counters.max_wait_ms, {8}),"
            " dropped = rowq_counters.dropped + {9}"));
    select_queue_counters = query(counter_sums("queue = {1} AND minute_ms >= {2}"));
    select_table_counters = query(counter_sums("minute_ms >= {1}"));
    prune_counters = query(
        "DELETE FROM {counters} WHERE table_name = {table} AND minute_ms < {now} - {retention}");
}

} // namespace rowq::detail::sql

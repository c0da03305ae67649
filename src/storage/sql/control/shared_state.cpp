#include "storage/sql/control/shared_state.hpp"

#include "foundation/base/value_conversions.hpp"

#include <fmt/format.h>

namespace rowq::detail::sql {

namespace {

// Expands the named fields that the statements share. {1} to {8} are parameters.
class SharedStateText {
public:
    explicit SharedStateText(const ControlSql& control) : control_(control) {}

    db::Query operator()(const std::string& text) const {
        using std::chrono::milliseconds;
        const auto p = [&](std::size_t number) { return control_.dialect().placeholder(number); };
        return db::Query(fmt::format(
            fmt::runtime(text), "", p(1), p(2), p(3), p(4), p(5), p(6), p(7), p(8),
            fmt::arg("pauses", control_.qualified(pauses_table)),
            fmt::arg("requests", control_.qualified(requests_table)),
            fmt::arg("workers", control_.qualified(workers_table)),
            fmt::arg("counters", control_.qualified(counters_table)),
            fmt::arg("table", control_.job_table_key()),
            fmt::arg("now", control_.epoch_milliseconds()),
            fmt::arg("greatest", control_.pick("GREATEST", "GREATEST", "max")),
            fmt::arg("sum", control_.pick("sum", "sum", "total")), // SQLite's sum() can overflow
            fmt::arg("lifetime", milliseconds(heartbeat_lifetime).count()),
            fmt::arg("lease", milliseconds(maintenance_lease_lifetime).count()),
            fmt::arg("retention", milliseconds(counter_retention).count())));
    }

private:
    const ControlSql& control_;
};

std::string counter_sums(std::string_view condition) {
    return fmt::format(
        "SELECT minute_ms, {{sum}}(started), {{sum}}(succeeded), {{sum}}(retried), {{sum}}(dead),"
        " {{sum}}(waits), {{sum}}(total_wait_ms), max(max_wait_ms) FROM {{counters}}"
        " WHERE table_name = {{table}} AND {}"
        " GROUP BY minute_ms",
        condition);
}

} // namespace

SharedStateSql::SharedStateSql(const ControlSql& control) {
    const SharedStateText query(control);
    const std::string requests = "SELECT action, job_id, id, fingerprint FROM {requests}"
                                 " WHERE table_name = {table} AND id ";
    const std::string oldest = requests + "NOT LIKE 'z%' ORDER BY id LIMIT 10000";
    // A time far in the future comes from a wrong clock, and must not keep a lease alive.
    const std::string is_expired_lease =
        "(action = 'maintain' AND requested_ms NOT BETWEEN {now} - {lease} AND {now} + {lease})";
    select_directives = query(
        "SELECT 'pause', queue, NULL, paused_ms FROM {pauses} WHERE table_name = {table} UNION ALL"
        " SELECT * FROM (" +
        oldest + ") AS rowq_oldest UNION ALL " + requests + "LIKE 'z%' AND NOT " +
        is_expired_lease);
    select_requests = query(oldest);
    insert_pause = query(
        "INSERT INTO {pauses} (table_name, queue, paused_ms) VALUES ({table}, {1}, {now})" +
        control.on_duplicate("table_name, queue", ""));
    delete_pause = query("DELETE FROM {pauses} WHERE table_name = {table} AND queue = {1}");
    delete_pauses = query("DELETE FROM {pauses} WHERE table_name = {table}");
    insert_request =
        query("INSERT INTO {requests} (table_name, id, job_id, action, fingerprint, requested_ms)"
              " VALUES ({table}, {1}, {2}, {3}, {4}, {now})");
    delete_request = query("DELETE FROM {requests} WHERE table_name = {table} AND id = {1}");

    // Citus does not allow the time in DO UPDATE.
    const auto requested = control.pick("excluded.requested_ms", "{now}", "{now}");
    const auto heartbeat = control.pick("excluded.heartbeat_ms", "{now}", "{now}");
    upsert_record = query(
        "INSERT INTO {requests} (table_name, id, action, job_id, fingerprint, requested_ms)"
        " VALUES ({table}, {1}, {2}, {3}, {now}, {now})" +
        control.on_duplicate(
            "table_name, id", "action = {2}, job_id = {3}, requested_ms = " + requested +
                                  ", fingerprint = CASE WHEN rowq_requests.fingerprint BETWEEN " +
                                  requested + " AND " + std::to_string(max_stored_milliseconds) +
                                  " THEN rowq_requests.fingerprint + 1 ELSE " + requested +
                                  " END"));
    delete_records = query("DELETE FROM {requests} WHERE table_name = {table} AND action = {1}");
    prune_records = query(
        "DELETE FROM {requests} WHERE table_name = {table}"
        " AND ((action LIKE 'ended %' AND requested_ms < {now} - {retention}) OR " +
        is_expired_lease + ")");

    insert_lease =
        query("INSERT INTO {requests} (table_name, id, job_id, action, fingerprint, requested_ms)"
              " VALUES ({table}, {1}, {2}, 'maintain', 0, {now})");
    renew_lease =
        query("UPDATE {requests} SET requested_ms = {now} WHERE table_name = {table} AND id = {1}");
    delete_leases = query("DELETE FROM {requests} WHERE table_name = {table} AND id LIKE {1}");
    select_user =
        query("SELECT " + control.pick("CAST(current_user AS text)", "CURRENT_USER()", "''"));

    upsert_worker = query(
        "INSERT INTO {workers} (table_name, id, name, version, status, heartbeat_ms)"
        " VALUES ({table}, {1}, {2}, {3}, {4}, {now})" +
        control.on_duplicate("table_name, id", "status = {4}, heartbeat_ms = " + heartbeat));
    delete_worker = query("DELETE FROM {workers} WHERE table_name = {table} AND id = {1}");
    select_workers =
        query("SELECT id, name, version, status, heartbeat_ms, {now} - heartbeat_ms FROM {workers}"
              " WHERE table_name = {table} AND heartbeat_ms > {now} - {lifetime} ORDER BY id");
    prune_workers = query(
        "DELETE FROM {workers} WHERE table_name = {table} AND heartbeat_ms < {now} - 4 * {lifetime}");

    const std::string insert_counters =
        "INSERT INTO {counters} (table_name, minute_ms, queue, started, succeeded, retried, dead,"
        " waits, total_wait_ms, max_wait_ms) VALUES ({table}, {now} - {now} % 60000";
    add_drops = query(
        insert_counters + " + " + std::to_string(drop_counter_offset.count()) +
        ", {1}, 0, {2}, 0, 0, 0, 0, 0)" +
        control.on_duplicate(
            "table_name, minute_ms, queue", "succeeded = rowq_counters.succeeded + {2}"));
    add_counters = query(
        insert_counters + ", {1}, {2}, {3}, {4}, {5}, {6}, {7}, {8})" +
        control.on_duplicate(
            "table_name, minute_ms, queue",
            "started = rowq_counters.started + {2}, succeeded = rowq_counters.succeeded + {3},"
            " retried = rowq_counters.retried + {4}, dead = rowq_counters.dead + {5},"
            " waits = rowq_counters.waits + {6}, total_wait_ms = rowq_counters.total_wait_ms + {7},"
            " max_wait_ms = {greatest}(rowq_counters.max_wait_ms, {8})"));
    select_queue_counters = query(counter_sums("queue = {1} AND minute_ms >= {2}"));
    select_table_counters = query(counter_sums("minute_ms >= {1}"));
    prune_counters = query(
        "DELETE FROM {counters} WHERE table_name = {table} AND minute_ms < {now} - {retention}");
}

} // namespace rowq::detail::sql

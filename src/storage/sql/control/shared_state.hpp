// The statements on the control tables that workers and operators share: pauses, cancel requests,
// heartbeats and counters. They apply to one job table. Times are milliseconds since 1970 by the
// database's clock, so that the hosts' clocks do not matter.
#pragma once

#include "storage/sql/control/control_tables.hpp"

#include <chrono>

namespace rowq::detail::sql {

// A worker counts as live for this long after a heartbeat.
inline constexpr std::chrono::seconds heartbeat_lifetime{15};
// A maintenance lease is live for this long after it was written.
inline constexpr std::chrono::seconds maintenance_lease_lifetime{10};
inline constexpr std::chrono::hours counter_retention{24};
// The drops of a minute are in the `succeeded` column of a second row, this much later. Counting them
// thus needs no migration, and version 0.9.0 ignores and prunes such rows.
inline constexpr std::chrono::milliseconds drop_counter_offset{1};

// Each comment gives the parameters in parentheses, and the result columns after the arrow.
struct SharedStateSql {
    explicit SharedStateSql(const ControlSql& control);

    // -> "pause", queue ("" for the whole table), NULL, time; or action, job id, request id,
    // fingerprint, for the first 10,000 requests; or action, subject, id, revision, for each record;
    // or "maintain", profile, id, 0, for each live maintenance lease.
    db::Query select_directives;
    db::Query select_requests; // -> the same, for the requests only
    db::Query insert_pause;    // (queue); keeps an existing pause
    db::Query delete_pause;    // (queue)
    db::Query delete_pauses;   // all of them
    db::Query insert_request;  // (request id, job id, action, fingerprint)
    db::Query delete_request;  // (request id)

    // A record is a row of rowq_requests whose id starts with "z", and whose action starts with
    // "set " or "ended ", or is "history". Older versions ignore such actions. Each write raises its revision.
    db::Query upsert_record;  // (id, action, subject)
    db::Query delete_records; // (action)
    db::Query prune_records;  // those that ended long ago, and expired leases

    // A maintenance lease is a row of rowq_requests too, so that reading it costs no statement.
    db::Query insert_lease;  // (id, which starts with "z"; profile)
    db::Query renew_lease;   // (id)
    db::Query delete_leases; // (a LIKE pattern for the id)
    db::Query select_user;   // -> the user whose privileges apply

    db::Query upsert_worker;  // (id, name, version, status)
    db::Query delete_worker;  // (id)
    db::Query select_workers; // -> id, name, version, status, time of the heartbeat, its age
    db::Query prune_workers;

    // (queue, started, succeeded, retried, dead, waits, total wait, maximum wait)
    db::Query add_counters;
    db::Query add_drops; // (queue, dropped)
    // (queue, start time) -> minute, then the counters as above
    db::Query select_queue_counters;
    db::Query select_table_counters; // (start time) -> the same, over all queues
    db::Query prune_counters;
};

} // namespace rowq::detail::sql

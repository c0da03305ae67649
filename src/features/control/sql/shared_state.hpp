// The statements on the control tables that workers and operators share: pauses, cancel requests,
// heartbeats and counters. They apply to one job table. Times are milliseconds since 1970 by the
// database's clock, so that the hosts' clocks do not matter.
#pragma once

#include "features/control/sql/control_tables.hpp"

#include <chrono>

namespace rowq::detail::sql {

// A worker counts as live for this long after a heartbeat.
inline constexpr std::chrono::seconds heartbeat_lifetime{15};
// One that has not signed off is then listed as lost, for this long.
inline constexpr std::chrono::hours lost_worker_retention{1};
// A maintenance lease is live for this long after it was written.
inline constexpr std::chrono::seconds maintenance_lease_lifetime{10};
inline constexpr std::chrono::hours counter_retention{24};
// The values of the column `action` of a cancel request, indexed by CancelEffect.
inline constexpr std::array<std::string_view, 4> cancel_actions{
    "mark_dead", "mark_done", "discard", "remove"};

// Each comment gives the parameters in parentheses, and the result columns after the arrow.
struct SharedStateSql {
    explicit SharedStateSql(const ControlSql& control);

    // Reads four tables at once. The first column tells the rows apart:
    //   "pause" or "resume", queue ("" for the whole table), NULL, time of the change
    //   action, job id, request id, fingerprint; for the first 10,000 cancel requests
    //   "history", settings, NULL, 0
    //   "maintain", profile, id, 0; for each live maintenance lease
    db::Query select_directives;
    // Adds the version of the rules. An operator must be able to act before migration 2.
    db::Query select_worker_directives;
    db::Query select_requests; // -> the same, for the requests only
    db::Query insert_request;  // (request id, job id, action, fingerprint)
    db::Query delete_request;  // (request id)

    db::Query upsert_pause;        // (queue, 1 to pause or 0 to resume)
    db::Query delete_queue_pauses; // all but the row for the whole table
    db::Query prune_pauses;        // those that ended long ago

    db::Query upsert_history_settings; // (queue, settings)
    // -> a subject's parts before and after its first colon; declaration. Omits an operator's settings.
    db::Query select_declarations;
    db::Query select_now; // -> the time

    db::Query insert_lease;  // (id, profile)
    db::Query renew_lease;   // (id)
    db::Query delete_leases; // (a LIKE pattern for the id)
    db::Query prune_leases;
    db::Query select_user; // -> the user whose privileges apply

    db::Query upsert_worker;       // (id, name, version, status)
    db::Query delete_worker;       // (id)
    db::Query select_workers;      // -> id, name, version, status, time of the heartbeat, its age
    db::Query select_lost_workers; // likewise, the latest 50
    db::Query prune_workers;

    // (queue, started, succeeded, retried, dead, waits, total wait, maximum wait, dropped)
    db::Query add_counters;
    // (queue, start time) -> minute, then the counters as above
    db::Query select_queue_counters;
    db::Query select_table_counters; // (start time) -> the same, over all queues
    db::Query prune_counters;
};

} // namespace rowq::detail::sql

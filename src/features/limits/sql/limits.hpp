// The statements on the control tables of limits. They apply to one job table. Times are
// microseconds since 1970 by the database's clock.
#pragma once

#include "features/control/sql/control_tables.hpp"

namespace rowq::detail::sql {

// Each comment gives the parameters in parentheses, and the result columns after the arrow.
struct LimitSql {
    explicit LimitSql(const ControlSql& control);

    // A "limit" is queue, per key (0 or 1), concurrency, jobs per period, period in ms, burst and
    // declaration. One that was deleted has neither a concurrency nor a rate.
    db::Query select_limits;         // -> limit, time of the change in ms
    db::Query upsert_limit;          // (limit)
    db::Query insert_limit;          // (limit); keeps an existing row
    db::Query update_declared_limit; // (limit); keeps an operator's setting
    db::Query end_override;          // (queue, per key); changes only an operator's setting

    // (queue, JSON array of [usage row]) -> for each element: the time, version, refill time, shares
    // and the usage row's id. Only the time and that id if the row does not exist.
    db::Query select_usage;
    db::Query select_usages; // (queue) -> the same, for the first 10,000 rows of keys in use
    // (queue, JSON array of [usage row, expected version, refill time, shares, expiry], new version).
    // Writes each row that is missing or has the expected version, in the order of the array.
    db::Query swap_usage;
    db::Query prune_usage; // deletes the rows that have expired

    // A session's lock that shows a holder of slots to be alive. Not for SQLite.
    db::Query lock_holder;      // (holder) -> whether the lock was taken
    db::Query holder_is_locked; // (holder) -> whether another session has the lock
    db::Query keep_alive;
};

} // namespace rowq::detail::sql

// User-supplied SQL that replaces rowq's generated statements.
#pragma once

#include <rowq/string_field.hpp>

namespace rowq {

/// Overrides some of a subscription's statements. An empty field keeps rowq's default.
///
/// Each override is a single statement in the database's own dialect and may call functions. Write
/// parameters in braces, outside quotes and comments: `{id}`, `{queue}`, `{now}`, and those listed
/// for each field. Statements are prepared at startup, so mistakes are reported early.
///
/// A settlement statement runs in the settling transaction, after rowq has verified that the
/// delivery still owns the job (with leases, by clearing the lease if its token matches). It must
/// change or return at least one row; otherwise it fails and the job is redelivered. Unstarted jobs
/// and deliveries destroyed unsettled are always released by rowq's own statements.
/// @provisional
struct CustomSql {
    /// An extra condition that a job must meet to be claimed or counted as unfinished, such as
    /// `status = 'new'`. Takes no parameters. Do not qualify columns with the table name.
    StringField where = {};

    /// A query that chooses which jobs to claim, and in what order. For example:
    /// `SELECT j.id FROM {due_jobs} j JOIN customers c .. ORDER BY c.tier, j.id LIMIT {limit}`.
    ///
    /// Must return the id column under its name and use `{limit}`. `{due_jobs}` is a subquery for
    /// the queue's due rows. There is no `{id}`. rowq still locks and rechecks each row, and
    /// ignores ids that it may not claim. Not for FIFO groups.
    StringField claim = {};

    /// Loads the handler's data for the claimed `{ids}`, in a separate query after the claim.
    /// Example: `SELECT o.id, c.name, .. FROM orders o JOIN customers c .. WHERE o.id IN ({ids})`.
    ///
    /// Must return the id and the payload or bound columns, named as in the table description. The
    /// data columns then need not exist in the table. Rows may come in any order. A claimed job
    /// that is missing from the result is a decode error.
    StringField fetch = {};

    /// The statement that acks a job. It must delete, mark or archive the row to prevent claims. Or
    /// it moves the `due_at` column forward, which also starts the row's attempts afresh.
    StringField ack = {};
    /// The statement that settles a dropped job. Default: the same as `ack`.
    StringField drop = {};
    /// Makes the job due immediately. With row locks, it must also increment the attempt.
    StringField retry = {};
    /// Makes the job due at `{due_at}`. With row locks, it must also increment the attempt.
    StringField retry_after = {};
    /// Moves the job to `{destination}`, the argument of Subscription::dead_letter(), which then
    /// need not name a queue or table.
    StringField dead_letter = {};

    /// Lease strategy: sets the lease to `{expiry}` if it still equals `{token}`. Runs every half
    /// lease for each job in flight. rowq reads the row afterwards to see whether it was renewed.
    StringField renew = {};

    /// Advisory strategy, except on SQLite: two boolean SQL expressions; set both or neither.
    /// `lock` is true if it acquired `{lock}` without waiting, and `unlock` if it released it.
    ///
    /// `{lock}` is derived from the lock key: a bigint on PostgreSQL, a name of up to 64 characters
    /// on MySQL and MariaDB. The lock must belong to the session and end with it.
    StringField lock = {};
    /// Releases what `lock` acquired.
    StringField unlock = {};
};

} // namespace rowq

// Statements of one's own in place of rowq's.
#pragma once

#include <string>

namespace rowq {

/// What a subscription sends in place of its own statements: any of them, each a single statement in the words of the database, which may call
/// functions. Parameters stand as names in braces, outside quotes and comments: `{id}`, `{queue}`, `{now}`, and those named below. Each statement is
/// prepared when the subscription opens, so that a mistake is told at once.
///
/// A settlement runs in the transaction that commits it, once the row is known to be this delivery's: in the lease form rowq first clears the lease under its
/// token. It must change or return at least one row; else it counts as refused, and the row comes back. Rows that go back
/// unstarted, and deliveries that are dropped, are returned by rowq's own statements.
struct CustomSql {
    /// A further condition for rows to be claimed and to count as unfinished, such as `status = 'new'`. No parameters; columns
    /// without their table's name.
    std::string where = {};

    /// What the handler gets, for the claimed rows `{ids}`: `SELECT o.id, c.name, .. FROM orders o JOIN customers c .. WHERE o.id IN ({ids})`. Gives
    /// the columns that the description binds to members, or its payload, and the id, under the names that they have there; these need not be columns of the
    /// table then. A claimed row that it leaves out does not decode. Runs by itself behind the claim, and may return its rows in any order.
    std::string fetch = {};

    /// Takes the row out of the claimable ones: deletes it, marks it, moves it to an archive.
    std::string ack = {};
    /// The same for drop(). Default: what `ack` does.
    std::string drop = {};
    /// Leaves the row due at once. In the row lock form it counts the attempt, too.
    std::string retry = {};
    /// Leaves the row due at `{due_at}`. In the row lock form it counts the attempt, too.
    std::string retry_after = {};
    /// Moves the row to `{destination}`, what Subscription::dead_letter() names, which need be no group or table then.
    std::string dead_letter = {};

    /// Lease form: gives the row the new end `{expiry}`, if it still has the old one, `{token}`: sent for each row in work every half lease. What the row holds
    /// afterwards tells whether the lease goes on.
    std::string renew = {};

    /// Advisory lock form on a server: an expression, such as a call of a function, that is true if it got the lock `{lock}` without waiting, and one that
    /// is true if it gave it back. {lock} is what rowq locks for the key: a bigint (PostgreSQL), a name of up to 64 characters (MySQL, MariaDB). The lock must
    /// belong to the session and end with it. Only together.
    std::string lock = {};
    std::string unlock = {};
};

} // namespace rowq

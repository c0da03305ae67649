// Statement texts of one table, and what each of their placeholders and columns means.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace rowq::detail::sql {

// What the caller passes for a placeholder, in the order of the text.
enum class Parameter : std::uint8_t {
    group,           // text
    queue,           // what the subscription names, where its partition keys are the groups
    channel,         // text: what an announcement is about
    now,             // the instant that decides what is due
    limit,           // integer: rows at most
    id,              // the row
    token,           // the expiry that the claim wrote, as it was read back
    expiry,          // the new end of a lease
    due_at,          // when the row is due again
    destination,     // the group that dead letters go to
    ids,             // many rows: an array (PostgreSQL) or a JSON array (SQLite) as text
    tokens,          // their tokens, in the same order, likewise
    key,             // text: the rendered lock key under which the row was found
    lock,            // a lock, as the claim returned it
    locks,           // many of them, as a list
    priority,        // integer
    attempt,         // integer
    headers,         // JSON text
    payload,         // text or bytes
    data,            // row mode: the data columns, in the order of the description
    version,         // of the row, as the claim returned it
    partition_key,   // of a new row: text, integer or NULL
    partition_keys,  // a list of those whose rows a claim leaves out, as text
    excluded_ids,    // list of the jobs that a claim must not take; NULL: none
    skipped_ids,     // list of the jobs that count as absent from the queue; NULL: none
    behind_priority, // a place in the claim order: that of a row as it was read
    behind_retry_after,
    behind_id,
    lease_cutoff,      // leases that end at or before this instant may be taken over
    suspect_threshold, // from this attempt on, taking over an expired lease counts none; NULL: never
    released_lease,    // what a release leaves in locked_until: NULL, or a time in the past
    attempt_refund,    // what a release subtracts from the attempt; NULL: 1
};

// What a column of the result means.
enum class Output : std::uint8_t {
    id,
    attempt, // as it stood before this claim
    token,
    headers,
    payload,
    data, // row mode: in the order of the description
    lock, // the advisory lock that was taken; NULL: none
    key,  // text: the rendered lock key
    seen, // integer: how many candidates the claim looked at, where it took none
    group,
    partition_key, // text
    awaited, // text: of the locks that were given to the claim, those with further rows that it passed over; a comma between
    priority, // these two only where claims start behind a row
    retry_after,
    version,         // text: where PostgreSQL keeps the row until somebody changes it
    crashed_attempt, // the attempt before this claim if the row had an expired lease, else NULL
};

struct Statement {
    std::string text; // empty: the table's form has no such statement
    std::vector<Parameter> parameters;
    std::vector<Output> outputs;
    bool locks_names = false; // for the transaction, where the server would keep them for longer

    [[nodiscard]] bool empty() const noexcept { return text.empty(); }
};

// Everything a subscription sends. Settlements change exactly one row; after one that changed none, `look` says why.
struct Statements {
    // Row lock on a server: selects and locks due rows. Lease: takes due rows. Both in claim order. Advisory lock on a server: among the
    // `limit` first due rows, locks the key of the first whose key and row are free, and takes the row: always one result row; lock
    // NULL: nothing free; id NULL with a lock: a trigger kept the row, the lock must be given back.
    // claim_behind: the same behind a place in the claim order; none where priority may be NULL.
    // before_claim: what travels in front of it where no single statement can do all that, in one transaction. Fifo: takes the group for the
    // transaction, so that the claim sees all that its last holder has committed; the claim finds nothing if somebody else has it. With leases, then
    // clears those that have ended: a holder that comes back late would else renew or settle its row beside the next.
    std::vector<Statement> before_claim;
    Statement claim;
    Statement claim_behind;

    // Advisory lock on a server, with an attempt column: like before_claim and claim, but does not
    // update the row. `take` then counts the attempt by id, so that a failure names its row.
    std::vector<Statement> lock_next;

    // Row lock above READ COMMITTED: locks the row with this id if it is still due; returns what `claim` does, which only finds it then.
    Statement claim_found;

    // Where there is no such statement. candidates: the first due rows in claim order, with their place in it; candidates_behind: those behind a
    // place. Where there is next_priority, both read one priority, and it tells the next that the queue has, or with NULL the first.
    // still_due: of the rows of a list, those that are, in the same order, with what a handler needs; where a candidate is held before it is taken.
    // take: lease: gives the expiry to the rows of a list; advisory: counts their attempt.
    // taken: the rows of a list that have the expiry, with what a handler needs; where candidates, being locked, come without.
    Statement candidates;
    Statement candidates_behind;
    Statement next_priority;
    Statement still_due;
    Statement take;
    Statement taken;

    // Fifo, all groups: up to `limit` groups whose head may be claimed, from the first or behind one (`group`), in their own order. On a server they are
    // taken for the transaction. last_group: where a statement looks at so many groups only: the last of them.
    Statement free_groups;
    Statement free_groups_behind; // none where a `group` of NULL means the first
    Statement
        free_group; // this one, if its head may be claimed; none where a look at all costs no more
    Statement
        due_heads; // lease, where it is no part of the claim: the heads of a list of groups that one look has found, locked
    bool claims_found_groups =
        false; // by the claim, which travels behind them: it takes the heads of all that they have found
    Statement last_group;

    Statement ack;
    Statement
        ack_many; // lease, where one statement for many is faster than many: returns id and token of those that were in their place, or one row of NULLs: all
    Statement ack_found;   // behind ack_many, where that can only lock them
    Statement retry;       // row lock: counts the attempt; lease: clears the lease; advisory: none
    Statement retry_after; // none without the role: retry stands in
    Statement
        release; // lease, advisory: an unstarted row returns with its attempt; none in the row lock form
    Statement release_later; // the same, due at `due_at`; none without the roles
    std::vector<Statement>
        dead_letter; // in one transaction, each must change one row; empty without a destination
    Statement look;  // the row by its id, with its token in the lease form
    // Lease: gives the expiry to many rows at once; returns id and token of those still held. Where it cannot tell them, it changes what it is given, and
    // `tokens` says how all stand. renewable: locks those of a list that nobody else has locked; none where only the whole table can be.
    Statement renew;
    Statement renewable;
    Statement tokens;
    Statement
        due_groups; // of many groups (`ids`), the numbers from 0 of those that have a due row, held by somebody or not
    Statement unfinished; // one row if the group still has a row that is not finished, due or not
    // Number and rowid of the due rows that the claim leaves out, as their id names no row: the first few, each with the number of
    // all. None where the column holds no such thing.
    Statement unreadable;
    Statement unlock; // advisory lock on a server: what the claim returned as its lock
    Statement
        passed_over; // the same, where a claim that finds nothing does not tell: how many rows it has looked at
};

// Many rows, changed few at a time so that nobody waits for long. All but `find` run in one transaction, for a list of rows or for one row each.
struct BulkStatements {
    Statement find;        // the ids of the first `limit` rows, by id; locks nothing
    Statement find_behind; // the same behind one
    Statement
        lock; // those that still are to be changed and are in nobody's hands; returns their ids
    std::vector<Statement> change; // each must change as many rows as the one before
};

} // namespace rowq::detail::sql

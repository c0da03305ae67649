// The SQL statements of one table, and the meaning of their parameters and result columns.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace rowq::detail::sql {

// Identifies the value that the caller binds to a placeholder.
enum class Parameter : std::uint8_t {
    group,          // text: the queue or FIFO group
    queue,          // the subscription's queue, when partition keys act as FIFO groups
    channel,        // text: the notification channel
    now,            // the current time, which decides what is due
    limit,          // integer: maximum number of rows
    id,             // the job's id
    token,          // fencing token: the lease expiry that the claim stored
    expiry,         // the new lease expiry
    due_at,         // when the row is due again
    destination,    // the queue that a dead-letter move or redrive writes
    ids,            // list of ids, encoded by Dialect::list_of()
    tokens,         // list of lease tokens, in the order of `ids`
    key,            // text: the rendered lock key under which the row was found
    lock,           // an advisory lock, as the claim returned it
    locks,          // list of advisory locks
    priority,       // integer
    attempt,        // integer
    headers,        // JSON text
    payload,        // text or bytes
    data,           // row mode: the data columns, in the order of the description
    version,        // the row's Output::version, as the claim returned it
    partition_key,  // a new job's partition key: text, integer or NULL
    partition_keys, // list of the partition keys that a claim must skip
    excluded_ids,   // list of the jobs that a claim must not take; NULL: none
    skipped_ids,    // list of the jobs that count as absent from the queue; NULL: none
    // The three behind_* values form a cursor: the sort key of the row after which a scan resumes.
    behind_priority,
    behind_retry_after,
    behind_id,
    lease_cutoff, // leases that end at or before this instant may be taken over
    // From this attempt on, taking over an expired lease does not increment the attempt. NULL: it
    // always does.
    suspect_threshold,
    released_lease, // what a release leaves in locked_until: NULL, or a time in the past
    attempt_refund, // what a release subtracts from the attempt; NULL: 1
};

// What a column of the result means.
enum class Output : std::uint8_t {
    id,
    attempt, // the value before this claim incremented it
    token,
    headers,
    payload,
    data, // row mode: in the order of the description
    lock, // the advisory lock that was taken; NULL: none
    key,  // text: the rendered lock key
    seen, // integer: the number of candidates examined by a claim that took none
    group,
    partition_key, // text
    // Comma-separated text: those of Parameter::locks for which the claim skipped waiting jobs.
    awaited,
    priority, // with retry_after and id, the cursor for a later claim
    retry_after,
    version,         // text: PostgreSQL's ctid, valid until the row is updated
    crashed_attempt, // the attempt before this claim if the row had an expired lease, else NULL
};

struct Statement {
    std::string text; // empty if the statement does not apply to this table or strategy
    std::vector<Parameter> parameters;
    std::vector<Output> outputs;
    // True if the statement takes session-level named locks (GET_LOCK), which must be released when
    // the transaction ends.
    bool locks_names = false;

    [[nodiscard]] bool empty() const noexcept { return text.empty(); }
};

// All statements that a subscription runs. A settlement must change exactly one row; if it changes
// none, `look` finds out why.
struct Statements {
    // Statements that run before `claim` in its transaction, when one statement is not enough.
    // For a FIFO group they lock the group first, so that the claim sees everything the previous
    // holder committed. The claim finds nothing if another session holds the group. They also clear
    // expired leases, so that a late holder cannot renew or settle while the next job runs.
    std::vector<Statement> before_claim;
    // Claims jobs in claim order on a server database.
    // - Row lock: selects and locks due rows.
    // - Lease: leases due rows.
    // - Advisory: takes the first of `limit` due rows whose key and row are both free. Always
    //   returns one row. A NULL lock means that nothing was free. A lock with a NULL id means that
    //   a trigger suppressed the update, and the caller must release the lock.
    Statement claim;
    // Like `claim`, but resumes after a cursor. Empty if priority is nullable.
    Statement claim_behind;

    // Advisory lock on a server, with an attempt column: like before_claim and claim, but does not
    // update the row. `take` then counts the attempt by id, so that a failure names its row.
    std::vector<Statement> lock_next;

    // Row locks above READ COMMITTED: `claim` only finds a row, and this statement locks it by id
    // if it is still due. Returns the same columns as `claim`.
    Statement claim_found;

    // The following statements are the steps of a claim on databases that need several.
    //
    // Selects the first due rows in claim order, with their sort keys.
    Statement candidates;
    // Like `candidates`, but resumes after a cursor.
    Statement candidates_behind;
    // Selects the queue's next priority, or its first if given NULL. If this statement exists, the
    // two candidate queries read one priority at a time.
    Statement next_priority;
    // Rechecks listed candidates after they were locked. Returns the job data of those that are
    // still due, in list order.
    Statement still_due;
    // Writes the lease expiry to the listed rows or, with advisory locks, increments their attempt.
    Statement take;
    // Selects the job data of the listed rows that have the new expiry. Used when `candidates`
    // omits that data to keep its locks short.
    Statement taken;

    // For subscriptions to all FIFO groups: selects up to `limit` groups with a claimable head, in
    // name order. On a server database it also locks them for the transaction.
    Statement free_groups;
    // Like `free_groups`, but starts after Parameter::group. Empty if `free_groups` itself takes
    // that parameter, with NULL meaning the start.
    Statement free_groups_behind;
    // Like `free_groups`, but checks one group. Empty if scanning all groups is no more expensive.
    Statement free_group;
    // Leases: locks and returns the heads of the listed groups, which one run of `free_groups`
    // found. Empty if the claim does this itself.
    Statement due_heads;
    // True if `claim` is sent right after `free_groups` and takes the heads of all groups found.
    bool claims_found_groups = false;
    // If `free_groups` examines only one page of groups, selects the last group of that page.
    Statement last_group;

    Statement ack;
    // Leases: acks many jobs at once, on databases where that is faster. Returns the id and token
    // of each job whose token matched, or one row of NULLs if all matched.
    Statement ack_many;
    Statement ack_found;   // performs the acks if `ack_many` can only lock the rows
    Statement retry;       // row lock: counts the attempt; lease: clears the lease; advisory: none
    Statement retry_after; // empty without a retry_after column; use `retry` instead
    // Returns an unstarted job to the queue and refunds its attempt. Empty for row locks.
    Statement release;
    // Like `release`, but delays the job until `due_at`. Needs the attempt and retry_after columns.
    Statement release_later;
    // These run in one transaction, and each must change one row. Empty without a dead letter.
    std::vector<Statement> dead_letter;
    Statement look; // selects a row by id, with its lease token if there is one
    // Renews many leases and returns the id and token of those still held. Without RETURNING, it
    // updates all listed rows, and `tokens` reads their current tokens.
    Statement renew;
    // Locks the listed rows, skipping those locked elsewhere. Empty if there are no row locks.
    Statement renewable;
    Statement tokens;
    // Given queue names in `ids`, selects the zero-based positions of those that have a due row,
    // locked or not.
    Statement due_groups;
    Statement unfinished; // returns a row if the queue has an unfinished job, due or not
    // Selects the first few due rows that claims skip because their id is undecodable. Each result
    // row has the total count and a rowid. Empty if the id column cannot hold such values.
    Statement unreadable;
    Statement unlock; // releases the server advisory lock that the claim returned
    // Advisory locks: selects Output::seen after an empty claim, if `claim` does not return it.
    Statement passed_over;
};

// Statements that change many rows in small batches to keep locks short. `lock` and `change` run in
// one transaction per batch, either on a list of ids or once per id.
struct BulkStatements {
    Statement find;        // selects the first `limit` matching ids in order, without locks
    Statement find_behind; // like `find`, but starts after Parameter::behind_id
    // Locks the rows that still match and that no other session holds, and returns their ids.
    Statement lock;
    std::vector<Statement> change; // each must change as many rows as the one before
};

} // namespace rowq::detail::sql

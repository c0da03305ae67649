// An SQL statement, and the meaning of its parameters and result columns.
#pragma once

#include "core/model/table/description.hpp"
#include "core/storage/db/query.hpp"

#include <atomic>
#include <cstdint>
#include <forward_list>
#include <memory>
#include <string>
#include <vector>

namespace rowq::detail::sql {

// Identifies the value that the caller binds to a placeholder.
enum class Parameter : std::uint8_t {
    queue,              // text: a value of the Role::queue column, which is a queue or a FIFO group
    subscription_queue, // the subscription's queue, when partition keys act as FIFO groups
    channel,            // text: the notification channel
    now,                // the current time, which decides what is due
    limit,              // integer: maximum number of rows
    id,                 // the job's id
    token,              // fencing token: the lease expiry that the claim stored
    incarnation,        // text: the job's Output::incarnation
    claimed_at,         // when the job was claimed; not for leases
    expiry,             // the new lease expiry
    due_at,             // when the row is due again
    destination,        // the queue that a dead-letter move or redrive writes
    ids,                // list of ids, encoded by Dialect::list_of()
    chosen_ids,         // list of the jobs that a custom claim query chose, in its order
    tokens,             // list of lease tokens, in the order of `ids`
    lock,               // an advisory lock, as the claim returned it
    locks,              // list of advisory locks
    priority,           // integer
    attempt,            // integer
    headers,            // JSON text
    payload,            // text or bytes
    data,               // the members of a row in description order, then extra columns
    version,            // the row's Output::version, as the claim returned it
    partition_key,      // a new job's partition key: text, integer or NULL
    key,                // the partition key that a statement reads, or after which it starts
    partition_keys,     // list of the partition keys that a statement must skip; NULL: none
    held_fifo_groups,   // list of the FIFO groups that a claim must skip; NULL: none
    priorities,         // list of the priorities that get an index range of their own; NULL: none
    excluded_ids,       // list of the jobs that a claim must not take; NULL: none
    skipped_ids,        // list of the jobs that count as absent from the queue; NULL: none
    // The three cursor_* values form a cursor: the sort key of the row after which a scan resumes.
    cursor_priority,
    cursor_order,
    cursor_id,
    lease_cutoff,   // leases that end at or before this instant may be taken over
    suspects_above, // integer: a claim leaves out the suspects whose attempt is higher
    crash_mark,     // what replaces an expired lease in a FIFO group; see end_expired_lease()
    first_lease,    // later than that mark, and earlier than any lease
    max_bytes,      // integer: a claim takes no further job once it has this much data
    released_lease, // what a release leaves in locked_until: NULL, or a time in the past
    status,         // the status of a new job
    worker,         // text: this process, as "host:pid"
    process_id,     // integer
    // These describe the failure that a settlement records. NULL if there is none.
    failed_attempt, // integer
    last_error,     // text
    error_entry,    // a JSON object for the errors column
    constant,       // the next element of Statement::constants
};

// What a column of the result means.
enum class Output : std::uint8_t {
    id,
    attempt, // the value before this claim incremented it
    token,
    incarnation, // see TableSql::incarnation()
    headers,
    payload,
    data, // row mode: in the order of the description
    lock, // the advisory lock that was taken; NULL: none
    key,  // text: the rendered lock key
    seen, // integer: candidates examined by a claim that took none, or the result of a poll
    queue,
    kind,          // text
    partition_key, // text
    unique_key,
    job_priority, // for the history, also if claims do not sort by it
    // Comma-separated text: this subscription's advisory locks that other due jobs are waiting for.
    awaited,
    priority,      // with order and id, the cursor for a later claim
    order,         // the value of TableSpec::order_role(), unless that is the id
    version,       // text: PostgreSQL's ctid, valid until the row is updated
    lease_expired, // NULL unless the row had an expired lease
    size,          // integer: the bytes of the job's data, if a later statement reads it
    due_at,
    created_at,  // stands in for a due_at that is missing or NULL; follows it
    json_column, // consecutive: JsonColumns::headers, then JsonColumns::row
};

class Statement {
public:
    Statement(
        std::string text, std::vector<Parameter> bound = {}, std::vector<Output> returned = {});

    [[nodiscard]] const db::Query& query() const noexcept { return *versions_->current; }
    [[nodiscard]] const std::string& text() const noexcept { return query().text(); }

    // Makes this statement and its copies use the text of `other`, unless its parameters or outputs
    // differ. Safe while other threads make or run calls, but only one thread at a time may
    // replace.
    void replace_text(const Statement& other) const;

    std::vector<Parameter> parameters;
    std::vector<Output> outputs;
    std::vector<Value> constants; // see Sql::value()
    // How each parameter is encoded if it is a time. Empty if all use the default encoding.
    std::vector<TimeEncoding> time_encodings;
    TimeEncoding token_encoding; // of Output::token
    TimeEncoding due_at_encoding;
    TimeEncoding created_at_encoding;
    // True if single ids are bound and returned as bytes. Lists of ids are always bound as text.
    bool binary_ids = false;
    std::shared_ptr<const JsonColumns> json_columns; // describes each Output::json_column
    // True if the statement takes session-level named locks (GET_LOCK), which must be released when
    // the transaction ends.
    bool takes_named_locks = false;

private:
    // Calls in flight point to their text, so every version lives as long as the statement.
    struct Versions {
        std::forward_list<db::Query> all;
        std::atomic<const db::Query*> current{nullptr};
    };
    std::shared_ptr<Versions> versions_ = std::make_shared<Versions>();
};

} // namespace rowq::detail::sql

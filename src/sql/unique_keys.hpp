// The statements on rowq_unique_keys, and on the jobs that its rows point to.
#pragma once

#include "sql/control_tables.hpp"
#include "sql/table_sql.hpp"

namespace rowq::detail::sql {

inline constexpr std::string_view unique_keys_table = "rowq_unique_keys";
inline constexpr std::size_t max_unique_key_bytes = 255;

// Each comment gives the parameters in parentheses. A "key" is a queue and a unique key. A "record"
// is a key followed by revision, job_id, job_fingerprint, next_id, next_fingerprint, next_due_us,
// held_until_us, window_end_us and check_us. Times are microseconds since 1970.
struct UniqueKeySql {
    explicit UniqueKeySql(const ControlSql& control);

    db::Query reserve; // (key); locks the row, after inserting an empty one if there is none
    // These take a key and select its record.
    db::Query find;
    db::Query find_reserved; // sees the latest version at any isolation level
    db::Query try_lock;      // skips a row that another session has locked
    db::Query save;          // (record)
    db::Query erase;         // (key)

    db::Query any;            // returns a row if some job table has a key
    db::Query with_followers; // selects the records that have a next_id
    db::Query to_check;       // (time, limit); selects the other records whose check is due
    db::Query of_job;         // (id); selects the records that point to the job

    // Guard `reserve` on PostgreSQL, where a serialization failure aborts the transaction.
    db::Query savepoint{"SAVEPOINT rowq_keys"};
    db::Query roll_back{"ROLLBACK TO SAVEPOINT rowq_keys"};
    db::Query release{"RELEASE SAVEPOINT rowq_keys"};
};

// Statements on the job Parameter::id. They ignore the table's `where`, because processes with
// different conditions share the keys.
struct TwinSql {
    explicit TwinSql(const TableSql& t);

    // Selects the job's JobState, whether it is in the queue Parameter::queue, whether it has a
    // lease (expired or not), its retry_after, its created_at and the beginning of its payload.
    Statement find;
    Statement lock; // like `find`, but locks the row, and skips it if it is locked elsewhere
    Statement remove;
    std::optional<Statement> reschedule; // to Parameter::due_at; needs a retry_after column
};

// SQLite: returns a row if the table was created without AUTOINCREMENT.
[[nodiscard]] Statement sqlite_reuses_ids(const TableSql& t);

} // namespace rowq::detail::sql

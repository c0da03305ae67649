// Finds the locks that keep a job from being claimed, and their holders.
#pragma once

#include "admin/explain/facts.hpp"
#include "admin/explain/notes.hpp"
#include "sql/job_locks.hpp"

namespace rowq::detail::admin {

// Reports only locks that outlast a short pause, because claims and settlements take brief ones all
// the time. What it cannot check becomes a note. The constructor's arguments must outlive it.
class LockInspector {
public:
    LockInspector(db::Database& database, const Table& table, ExplainNotes& notes);

    // Whether a table lock makes reads wait. Throws if the table cannot be read for another reason
    // than its absence.
    [[nodiscard]] bool readers_are_blocked();
    [[nodiscard]] HeldLock table_lock_holders();

    // Fills in the locks on the whole table or database.
    void inspect_table(JobFacts& facts);
    // Fills in the locks on the job's row and key.
    void inspect_job(const Target& target, JobFacts& facts);
    // Fills in the sessions that wait for the job's row.
    void inspect_waiters(const Target& target, JobFacts& facts);

private:
    [[nodiscard]] bool waits_for_lock(const sql::Statement& probe);
    [[nodiscard]] HeldLock find_holders(const sql::HolderQueries& queries, const Id& id = {});
    [[nodiscard]] std::optional<HeldLock> find_lock(
        const sql::HolderQueries& queries, const Id& id);
    [[nodiscard]] std::optional<HeldLock> find_row_lock(
        const sql::RowLockQueries& queries, const Id& id);
    [[nodiscard]] std::optional<HeldLock> find_conflicting_lock(
        const sql::RowLockQueries& queries, const Id& id);
    void inspect_file_locks(JobFacts& facts);
    [[nodiscard]] std::string sqlite_path();

    db::Database& database_;
    const Table& table_;
    ExplainNotes& notes_;
    std::optional<sql::TableLockQueries> table_queries_; // empty on SQLite
};

} // namespace rowq::detail::admin

// The statements that a subscription runs, grouped by the algorithm that uses them. A variant
// selects among algorithms. An optional statement depends on a column or on a subscription option.
#pragma once

#include "core/storage/sql/statement.hpp"

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace rowq::detail::sql {

// A claim that takes one round trip.
struct ClaimQuery {
    // Statements that run before the claim, in its transaction. They lock the FIFO group, so that
    // the claim sees everything the previous holder committed, and clear expired leases, so that a
    // late holder cannot renew or settle while the next job runs.
    std::vector<Statement> setup;
    Statement from_head;
    // Resumes the claim after a given row. Absent for FIFO groups, some nullable sort columns,
    // partition keys on PostgreSQL, and row locks on MySQL. See also FilterFreeKeys.
    std::optional<Statement> after_cursor = {};
};

// Selects due rows in claim order, with their sort keys, without claiming them.
struct CandidateScan {
    Statement from_head;
    std::optional<Statement> after_cursor = {};
    // For tables that are read one priority at a time: selects the next priority, or the first if
    // given NULL.
    std::optional<Statement> next_priority = {};
};

// A group scan serves subscriptions to all FIFO groups. It selects up to `limit` groups with a
// claimable head, in name order. On a server it also locks them for the transaction.
struct RecursiveFifoGroupScan {
    Statement from_first;
    Statement after_fifo_group; // starts after Parameter::queue
    Statement listed;           // examines only Parameter::ids, from list_of_keys(), in their order
};
struct PagedFifoGroupScan {
    Statement page; // examines one page of groups after Parameter::queue; NULL: the first page
    Statement last_of_page; // selects the last group of that page, unless no page follows
    Statement listed;       // as above
};
using FifoGroupScan = std::variant<RecursiveFifoGroupScan, PagedFifoGroupScan>;

// Claims an ordered batch: from each of some FIFO groups, the head and the jobs that follow it.
struct SequencePlan {
    std::vector<Statement> setup; // see ClaimQuery; runs for each group
    // Returns a row for each of the first `limit` jobs of the group Parameter::queue, in order. The
    // row has no id unless the job is claimable and, on a server, is now locked.
    Statement first_jobs;
    std::optional<Statement> lease = {}; // leases the listed jobs
};

struct LeasePlan {
    // PostgreSQL: one UPDATE .. RETURNING finds, leases and returns the jobs. After a scan of FIFO
    // groups, it leases the first job of each group found.
    struct UpdateReturning {
        ClaimQuery claim;
    };
    // SQLite: a SELECT reads due rows with their job data, then `update` leases them by id.
    struct SelectUpdate {
        std::vector<Statement> setup; // see ClaimQuery
        Statement update;
    };
    // MySQL: a SELECT locks due rows and `update` leases them. `read_jobs` loads the job data only
    // after the commit, to keep the row locks short.
    struct SelectUpdateRead : SelectUpdate {
        Statement read_jobs;
        // Locks the first job of each listed FIFO group or, in KeyPlans::one_key, of each key in
        // list_of_keys().
        std::optional<Statement> lock_heads;
        // The same for groups that no page has found, and that come from list_of_keys().
        std::optional<Statement> lock_listed_heads;
    };

    // Renews a list of leases, and returns the id and token of those still held.
    struct RenewReturning {
        Statement update;
    };
    struct LockThenRenew {
        Statement lock_rows; // returns ids and tokens; skips rows that are locked elsewhere
        Statement update;
        Statement read_tokens;
    };

    // An advisory lock on one job, with which claims leave its expired lease alone; see LeaseGuard.
    struct Guard {
        Statement lock; // tries to take it for Parameter::id, and returns it if that succeeds
        Statement unlock;
        // Has the server end the session if it idles in this transaction for the length of a lease.
        Statement limit_idle_time;
        // For a transaction pooler, where a lock must end with its transaction.
        struct Pooled {
            Statement find_lock; // returns the lock of the job Parameter::id
            Statement
                lock_for_transaction;   // takes Parameter::lock, and returns a row if it was free
            Statement lock_for_session; // waits for it; undone by `unlock`
        };
        std::optional<Pooled> pooled = {};
    };

    std::variant<UpdateReturning, SelectUpdate, SelectUpdateRead> method;
    // Selects due rows without leasing them. PostgreSQL runs it only to get past rows that cannot
    // be claimed, and omits it for FIFO groups, whose jobs must not be skipped.
    std::optional<CandidateScan> candidates;
    std::optional<FifoGroupScan> fifo_groups;
    std::variant<RenewReturning, LockThenRenew> renewal;
    // If claims write a running status: makes the running jobs with an expired lease pending.
    std::optional<Statement> requeue_expired = {};
    std::optional<Guard> guard = {}; // set if TableSpec::guards_leases()
    // In strict order: clears the lease of the job Parameter::id if it has expired. Claims do that only in a FIFO
    // group whose head is due.
    std::optional<Statement> clear_expired = {};
};

struct RowLockPlan {
    struct LockDirectly {};
    // Above READ COMMITTED: `claim` only finds a row, and a second transaction locks it.
    struct FindThenLock {
        Statement lock_by_id; // returns the same columns as `claim`, if the row is still due
    };
    // All FIFO groups on MySQL: one round trip finds a group, and another runs `claim` on it.
    struct FifoGroupThenHead {};
    // All FIFO groups on PostgreSQL: `claim` is sent with the scan and reads the group it found.
    struct FifoGroupWithHead {};

    ClaimQuery claim;
    std::variant<LockDirectly, FindThenLock, FifoGroupThenHead, FifoGroupWithHead> method =
        LockDirectly{};
    std::optional<FifoGroupScan> fifo_groups = {};
};

struct AdvisoryPlan {
    // PostgreSQL: the claim tries the advisory lock of each due row in turn until it gets one.
    struct TryEachKey {};
    // MySQL: the claim first reads `limit` due rows with unlocked keys, then tries to lock one.
    struct FilterFreeKeys {
        Statement count_candidates; // after an empty claim, checks whether due jobs remain
        // The claim and the count for the rows after a cursor, if the table allows that.
        std::optional<ClaimQuery> claim_after = {};
        std::optional<Statement> count_after = {};
    };
    // Locks a job, then increments its attempt separately, so a failed update identifies its row.
    struct TwoSteps {
        ClaimQuery lock;
        Statement count_attempt;
    };

    // Claims the first of `limit` due rows whose key and row are both free. Always returns one row.
    // A NULL lock means that nothing was free. A lock with a NULL id means that a trigger
    // suppressed the update or that is_not_last_attempt() failed; the caller must release the lock.
    ClaimQuery claim;
    std::variant<TryEachKey, FilterFreeKeys> method;
    Statement unlock;
    std::optional<TwoSteps> two_steps = {};   // set if the table has an attempt column
    bool rows_can_move = false;               // see db/conflict_retry.hpp
    std::optional<Statement> unlock_all = {}; // set if rows can move, except for custom locks
};

// The row-lock and advisory strategies on SQLite.
struct FileLockPlan {
    CandidateScan candidates;
    std::optional<FifoGroupScan> fifo_groups;
    Statement recheck; // returns the job data of the listed rows that are still due
    std::optional<Statement> count_attempts; // increments attempts; advisory strategy only
};

using ClaimPlan = std::variant<LeasePlan, RowLockPlan, AdvisoryPlan, FileLockPlan>;

// The steps of each outcome. They run in one transaction, and each must change exactly one row. An
// outcome has no steps if releasing the job's lock is enough.
struct SettlementPlan {
    using Steps = std::vector<Statement>;
    Steps ack;
    Steps retry;
    Steps retry_after;
    Steps release;       // requeues an unsettled job; see Parameter::attempt_refund
    Steps release_later; // like `release`, but delays the job until `due_at` if possible
    Steps dead_letter;

    // What the table's columns can store about a failure.
    struct FailureLimits {
        std::size_t character_bytes = 4; // see CatalogColumn::max_character_bytes
        std::size_t last_error_bytes = SIZE_MAX;
        std::int32_t attempt = INT32_MAX;
    };
    FailureLimits failure_limits;

    struct RowByRow {};
    // Acks many leased jobs at once, given a list of ids. Used on all databases except SQLite.
    struct ByList {
        // The first step returns the id and token of each job whose token matched, or one row of
        // NULLs if all matched. For ordered batches, the last step fails unless all were acked.
        Steps ack;
        Statement lock_rows; // returns the listed rows that are not locked elsewhere
        // With these, writes that depend on the leases need not wait for a result. They fail unless all `limit`
        // listed tokens match, and return one row of NULLs. The first replaces the first step of `ack`.
        Statement ack_or_fail;
        Statement lock_or_fail;
    };
    std::variant<RowByRow, ByList> batching;
    // For ordered batches under row locks: acks the listed ids. Absent if an ack needs more than the id.
    std::optional<Statement> ack_locked;
};

struct InspectionPlan {
    Statement find_row; // selects a row by id and incarnation, with its lease token if there is one
    // Given `limit` queue names in `ids`, selects the zero-based positions of those that have a due row.
    // Rows under a row or advisory lock count; rows with an active lease do not.
    Statement due_queues;
    Statement unfinished; // returns a row if the queue has an unfinished job, due or not
    // If the id column can hold undecodable values: selects the first few due rows that have one.
    // Each result row has the total count and a rowid.
    std::optional<Statement> invalid_ids = {};
    // If TableSpec::dead_head_blocks(): selects up to 100 dead jobs that block a FIFO group, each with
    // the group's name if the subscription reads all groups. `unfinished` ignores blocked groups.
    std::optional<Statement> dead_heads = {};
    // The kinds of some due jobs for which the subscription has no handler.
    std::optional<Statement> unknown_kinds = {};
    // Set together with that: like `due_queues`, but such jobs count too.
    std::optional<Statement> due_queues_of_any_kind = {};
    std::optional<Statement> crowded_priorities = {}; // see select_crowded_priorities()
};

// Statements from CustomSql.
struct CustomStatements {
    std::array<std::optional<Statement>, 6> settlements; // by Outcome::Type
    std::optional<Statement> restart_attempts; // follows an ack or a drop; see restart_attempts()
    std::optional<Statement> renew;
    std::optional<Statement> fetch; // loads job contents separately from the claim
    std::optional<Statement> claim; // selects up to `limit` ids for the claim to try
};

// Reads the head of the queue without locks, so that claims need not; see ClaimCursor.
struct ProbePlan {
    Statement first_due; // selects the sort keys of the first `limit` due jobs
    // Selects a counter of the table's index entries that the session has read. Claims work without
    // it, so it is not among list_statements().
    std::optional<Statement> entries_read = {};
};

struct QueuePlan {
    ClaimPlan claim;
    SettlementPlan settlement;
    InspectionPlan inspection;
    CustomStatements custom = {};
    std::optional<Statement> due_ids = {}; // set if batches wait to fill; see select_due_ids()
    std::optional<Statement> two_phase_commit = {}; // see require_two_phase_commit()
    std::optional<SequencePlan> sequences = {};     // set if TableSpec::has_ordered_batches()
    std::optional<ProbePlan> probe = {}; // set on a server, if claims can start after a cursor
};

// Finds the partition keys that have due jobs. The statements take no locks.
struct KeySearchPlan {
    Statement front; // selects the keys of the first `limit` due jobs
    // Select the keys of pending jobs in index order, except NULL. Each row has a key, 1 if it has a
    // due job, its size, and whether it has only one job. The sizes add up to `limit`, except
    // on the last page.
    Statement first_page;
    Statement next_page;                       // starts after Parameter::key
    std::optional<Statement> null_is_due = {}; // selects 1 or 0; set if the key may be NULL
    // Set if a page may cover only some jobs of its last key. Like `null_is_due`, for Parameter::key.
    std::optional<Statement> key_is_due = {};
};

// For claims of some partition keys. The three plans have the same alternatives as QueuePlan::claim.
struct KeyPlans {
    ClaimPlan one_key; // claims the jobs of Parameter::key
    ClaimPlan null_key;
    ClaimPlan other_keys; // leaves out Parameter::partition_keys, which would slow the usual claim
    KeySearchPlan search;
    std::string index_advice; // a warning with DDL if the index was missing at startup, or empty
};

struct NamedStatement {
    std::string_view name; // for error messages
    const Statement* statement;
};
// Lists every statement of the plan in a fixed order, starting with those of Dialect::plan().
[[nodiscard]] std::vector<NamedStatement> list_statements(const QueuePlan& plan);
[[nodiscard]] std::vector<NamedStatement> list_statements(const KeyPlans& plans);

// Switches a plan that is in use to the texts that were generated from a newer catalog.
void replace_texts(const QueuePlan& plan, const QueuePlan& regenerated);
void replace_texts(const KeyPlans& plans, const KeyPlans& regenerated);
void replace_texts(const std::vector<NamedStatement>& to, const std::vector<NamedStatement>& from);

} // namespace rowq::detail::sql

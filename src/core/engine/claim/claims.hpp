// The interface through which a subscription claims and settles jobs with any claim strategy.
#pragma once

#include "core/engine/claim/cancellation.hpp"
#include "core/engine/claim/claim_cursor.hpp"
#include "core/engine/claim/disconnect_monitor.hpp"
#include "core/engine/claim/fifo/round_robin_cursor.hpp"
#include "core/engine/claim/keys/key_watch.hpp"
#include "core/engine/claim/queue.hpp"
#include "core/engine/claim/settle/effects.hpp"
#include "core/engine/claim/settle/records.hpp"
#include "core/engine/claim/skipped_rows.hpp"
#include "core/foundation/runtime/service.hpp"
#include "core/storage/db/handler_transaction.hpp"

#include <rowq/detail/delivery_state.hpp>
#include <rowq/outcome.hpp>

#include <atomic>
#include <cstddef>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::claim {

// The jobs that an ordered batch has of one FIFO group: its head and those that follow. The ack of
// each commits only with or after the acks of all before it. A drop counts as an ack.
struct Sequence {
    explicit Sequence(std::size_t size) : unacked(size), in_flight(size) {}

    std::atomic<std::size_t> acked = 0;     // the length of the prefix whose acks have committed
    std::vector<std::atomic<bool>> unacked; // by place: the claim has ended without an ack
    std::atomic<std::size_t> in_flight;     // the consumer counts it down
};

// A claimed job and the transaction, lease or lock that protects it. Destroying it unsettled frees
// its connection and locks but does not update the row.
class ClaimedJob {
public:
    explicit ClaimedJob(Content&& c) : content(std::move(c)) {}
    virtual ~ClaimedJob() {
        if (sequence && sequence->acked <= place) sequence->unacked[place] = true;
    }
    ClaimedJob(const ClaimedJob&) = delete;
    ClaimedJob& operator=(const ClaimedJob&) = delete;

    // Whether the claim has expired by the given time, even if that has not been reported yet, for
    // example because the process was suspended.
    [[nodiscard]] virtual bool ended(Timestamp) { return false; }

    // Whether it has expired, and nothing else keeps another worker from claiming the job.
    [[nodiscard]] virtual bool may_be_taken(Timestamp) { return false; }

    // Frees any remaining resources, such as the connection, after the claim is lost.
    virtual void free_resources() noexcept {}

    // Creates `transaction` for the handler. An ack commits its writes; any other outcome rolls
    // them back.
    virtual void open_transaction() = 0;
    // Adds another job of the same claim to `transaction`, which then needs its ack too.
    virtual void share_transaction(ClaimedJob& other) { other.transaction = transaction; }
    std::shared_ptr<db::HandlerTransaction> transaction;
    [[nodiscard]] bool wrote() const { return transaction && transaction->begun(); }

    std::shared_ptr<Sequence> sequence; // null outside ordered batches
    std::size_t place = 0;              // in `sequence`

    Content content;
    std::shared_ptr<Cancellation> signal = std::make_shared<Cancellation>();
};

struct ClaimRequest {
    std::size_t limit = 1;
    std::stop_token stop = {};
    Filter filter = {};
    bool is_paced = false; // it is sent at a pace, so it is no surprise if it finds nothing
};

// One partition key's part of a claim, and what came of it.
struct KeyShare {
    Value key;
    std::size_t limit = 1;
    std::size_t claimed = 0;
    bool exhausted = false; // the key has no further job to give, or its claim failed
};

struct ClaimResult {
    SmallVector<std::unique_ptr<ClaimedJob>, 1> rows; // in claim order
    bool full = false;                                // more jobs may be due, so claim again
    bool blocked = false; // jobs were skipped for locks that our in-flight jobs may hold
    // Set if due jobs were held back: claim again by this time.
    std::optional<runtime::Time> rescan_at = {};
    // Set if a limit has done so: when it should have room. A rescan comes sooner, in case something changes.
    std::optional<runtime::Time> limited_until = {};
    std::size_t bytes = 0; // what counts towards Filter::max_bytes
};

// The outcome to apply to a job's row.
struct Settlement {
    Outcome::Type kind = Outcome::Type::ack;
    Timestamp due_at{}; // for retry_after and snooze
    // Requeue the job (at `due_at`, if it has one) without counting this attempt. Its handler may
    // have run, for example until a deadlock or failover.
    bool unstarted = false;
    std::shared_ptr<const query::Failure> failure = {}; // what to record in the row, if anything
    // Replaces the statements of a drop. Like them, it must change the row only under this claim.
    std::shared_ptr<const sql::Statement> change = {};
    Effects effects = {};                // only for a settlement that ends or suspends the job
    std::shared_ptr<Record> record = {}; // commits with it, if it can be written
};

// Receives the result of a settlement exactly once, on any thread. `failure` is null on success.
class SettlementListener {
public:
    virtual ~SettlementListener() = default;
    virtual void settled(const std::exception_ptr& failure) noexcept = 0;
    // May precede settled(), on the same thread: the settlement has seen no further job in the FIFO group.
    virtual void group_was_empty() noexcept {}
};

// A job that is ready to be settled, and the recipient of the result.
struct FinishedJob {
    std::unique_ptr<ClaimedJob> held;
    Settlement settlement;
    std::shared_ptr<SettlementListener> owner;
};

// Callbacks through which a claim strategy reports events to its subscription.
struct ClaimCallbacks {
    std::function<void(std::size_t)> renewed;
    std::function<void(const Id&)> lost;
    // A lease expired before it could be renewed, so other workers may claim the job.
    std::function<void(const Id&)> ended;
    ErrorCallback error;
    std::function<void(const Id&, std::string_view)> warning = {};
    std::function<void()> due = {}; // a job is due that the last claim has not looked at
};

class Settler;

// What a claim strategy works with. All that it refers to must outlive the strategy.
struct ClaimContext {
    const Queue& queue;
    DisconnectMonitor& monitor;
    Settler& settler;
    const runtime::Runtime& runtime;
    ClaimCallbacks callbacks = {};
};

// Thread safe, but each ClaimedJob must be used by only one thread at a time.
class Claims {
public:
    explicit Claims(const ClaimContext& context);
    virtual ~Claims() = default;

    // Claims due jobs. Retries serialization failures and deadlocks. Throws Error.
    [[nodiscard]] virtual ClaimResult claim(const ClaimRequest& request) = 0;

    // Claims the given number of jobs of each key, in place of `request.limit`, and returns them in
    // the order of the shares. Shares may be left untried. Throws Error only if it has no job.
    [[nodiscard]] virtual ClaimResult claim_keys(
        const ClaimRequest& request, std::span<KeyShare> shares);

    // Settles a job and reports the result to `finished.owner`, possibly after returning. If the
    // settlement fails, the claim is dropped and the job is redelivered.
    virtual void settle(FinishedJob finished) = 0;

    // Settles the jobs of one claim, in one commit if the strategy allows. Each gets its own
    // result.
    virtual void settle_batch(std::vector<FinishedJob> batch);

    // Settles a job and claims the next, in one round trip if the strategy allows. Returns nothing
    // if no claim was made, as when the settlement failed or is still pending. Throws only errors
    // of the claim; the settlement's result always goes to its owner.
    [[nodiscard]] virtual std::optional<ClaimResult> settle_and_claim(
        FinishedJob finished, const ClaimRequest& request);

    // Returns a job to the queue immediately; in a row-lock batch, when the batch's transaction
    // ends. If `unstarted`, any attempt that the claim counted is refunded.
    virtual void release(ClaimedJob& held, bool unstarted) = 0;

    // Call when a job may have been added or returned to the queue.
    void wake() {
        cursor_.request_rescan();
        key_watch_.wake();
    }
    // Whether reading the queue from its head is expensive; see ClaimCursor.
    [[nodiscard]] bool has_bloated_head() noexcept { return cursor_.is_bloated(); }

    // Makes the jobs of crashed workers pending again, where that takes a statement. Each claim does
    // this too, so call it only before looking for due jobs in another way. Throws Error.
    virtual void recover_expired_jobs(const Filter&) {}

    // Stops retrying statements and renewing leases.
    virtual void abandon() noexcept {}

    [[nodiscard]] const SkippedRows& skipped_rows() const noexcept { return skipped_; }
    // The caller applies these two, through the filter of its requests.
    [[nodiscard]] ExcludedKeys& excluded_keys() noexcept { return excluded_keys_; }
    [[nodiscard]] KeyWatch& key_watch() noexcept { return key_watch_; }

protected:
    using Scan = SharedClaimCursor::Scan;

    const Queue& queue_;
    const ClaimCallbacks callbacks_;
    SharedClaimCursor cursor_;
    SkippedRows skipped_{queue_, callbacks_.error};     // for claims that write
    std::optional<RoundRobinCursor> fifo_group_cursor_; // for subscriptions to all FIFO groups

private:
    ExcludedKeys excluded_keys_;
    KeyWatch key_watch_;
};

// Whether each job keeps a connection until it is settled. The strategy is then a SessionClaims, and otherwise
// a DetachedClaims.
[[nodiscard]] inline bool holds_sessions(const Queue& queue) noexcept {
    return std::holds_alternative<sql::RowLockPlan>(queue.plan.claim) ||
           std::holds_alternative<sql::AdvisoryPlan>(queue.plan.claim);
}

// Returns the implementation for the queue's claim strategy and database, one of those below.
[[nodiscard]] std::unique_ptr<Claims> make_claims(const ClaimContext& context);

[[nodiscard]] std::unique_ptr<Claims> lease_claims(const ClaimContext& context);
[[nodiscard]] std::unique_ptr<Claims> row_lock_claims(const ClaimContext& context);
[[nodiscard]] std::unique_ptr<Claims> advisory_claims(const ClaimContext& context);
[[nodiscard]] std::unique_ptr<Claims> file_lock_claims(const ClaimContext& context);

} // namespace rowq::detail::claim

// A claim that needs no connection: a lease or a file lock. If the handler uses a transaction, a
// connection is borrowed for it.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/engine/claim/in_flight_locks.hpp"
#include "core/engine/claim/settle/group_commit_settler.hpp"
#include "core/engine/claim/skipped_rows.hpp"
#include "core/storage/db/database.hpp"

#include <memory>

namespace rowq::detail::claim {

class DetachedClaim : public ClaimedJob {
public:
    DetachedClaim(Content&& c, const Queue& queue) : ClaimedJob(std::move(c)), queue_(queue) {}

    void open_transaction() override;
    void share_transaction(ClaimedJob& other) override;
    // The number of jobs in the transaction that this job opened.
    [[nodiscard]] std::size_t transaction_size() const noexcept { return 1 + sharing_.size(); }

    LeaseTable::Number lease = 0; // 0 for a file lock
    std::unique_ptr<db::PooledTransaction>
        pooled_transaction; // acquired by the handler's first statement

private:
    // Called on SQLite just before the handler's transaction blocks all other writers.
    virtual void before_write_lock() {}

    const Queue& queue_;
    std::vector<DetachedClaim*> sharing_; // valid until `transaction` is closed
};

// Base class for the strategies whose jobs are DetachedClaims. An ack commits in the transaction of
// its handler if that has written anything. The Settler commits all other outcomes.
class DetachedClaims : public Claims {
public:
    explicit DetachedClaims(const ClaimContext& context);

    void settle(FinishedJob finished, bool flush_now) final {
        settle_all({&finished, 1}, flush_now);
    }
    void settle_batch(std::vector<FinishedJob> batch, bool flush_now) final {
        settle_all(batch, flush_now);
    }
    void abandon() noexcept final;

protected:
    InFlightLocks in_flight_{cursor_};       // for file locks
    const std::unique_ptr<LeaseSet> leases_; // null for file locks

private:
    void settle_all(std::span<FinishedJob> jobs, bool flush_now);
    void commit_writes(std::span<FinishedJob> batch);

    Settler::SettleQueue outcomes_; // declared last: pending outcomes refer to the leases and locks
};

} // namespace rowq::detail::claim

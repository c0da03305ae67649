// A claim that needs no connection: a lease or a file lock. If the handler uses a transaction, a
// connection is borrowed for it.
#pragma once

#include "claim/claims.hpp"
#include "claim/lease/lease_table.hpp"
#include "db/database.hpp"

#include <memory>

namespace rowq::detail::claim {

class DetachedClaim : public ClaimedJob {
public:
    DetachedClaim(Content&& c, const Queue& queue) : ClaimedJob(std::move(c)), queue_(queue) {}

    void open_transaction() override;
    void share_transaction(ClaimedJob& other) override;
    // The number of jobs in the transaction that this job opened.
    [[nodiscard]] std::size_t transaction_size() const noexcept { return 1 + sharing_.size(); }

    std::unique_ptr<db::PooledTransaction>
        pooled_transaction; // acquired by the handler's first statement

private:
    // Called on SQLite just before the handler's transaction blocks all other writers.
    virtual void before_write_lock() {}

    const Queue& queue_;
    std::vector<DetachedClaim*> sharing_; // valid until `transaction` is closed
};

// If the handler wrote something and acked, commits the writes and the ack atomically, reports the
// result to the owner and returns true. Otherwise rolls back any writes and returns false, and the
// caller must settle the job.
//
// `tokens` is empty if the job has no lease. `release` returns the job to the queue if the ack
// fails.
[[nodiscard]] bool settle_with_writes(
    const Queue& queue, const ClaimCallbacks& callbacks, FinishedJob& finished,
    const LeaseTable::Tokens& tokens,
    const std::function<void(ClaimedJob&, bool unstarted)>& release);

// Like settle_with_writes(), for a batch: commits its writes with all of its acks, or none of them.
// Removes the jobs whose result it has reported; the caller must settle the rest. `tokens_of`
// suspends the renewal of a job's lease and returns its tokens.
void settle_batch_with_writes(
    const Queue& queue, const ClaimCallbacks& callbacks, Claims& claims,
    std::vector<FinishedJob>& batch,
    const std::function<LeaseTable::Tokens(ClaimedJob&)>& tokens_of);

} // namespace rowq::detail::claim

// A row in work whose hold needs no session: where its handler writes through a transaction, that is on loan.
#pragma once

#include "claim/claims.hpp"
#include "claim/lease/lease_table.hpp"
#include "db/pooled_transaction.hpp"

#include <memory>

namespace rowq::detail::claim {

class DetachedClaim : public Held {
public:
    DetachedClaim(Content&& c, const Queue& queue) : Held(std::move(c)), queue_(queue) {}

    void open_transaction() override;

    std::unique_ptr<db::PooledTransaction> loan; // from the first statement on

private:
    // On SQLite, where nothing else can be written until the loan is over.
    virtual void before_others_wait() {}

    const Queue& queue_;
};

// The ack of a row whose handler wrote something: both are committed together, or neither. Tells the owner. False: the settlement goes the usual way,
// and what was written is undone.
// tokens: none where the row has no lease. give_back: for the row of an ack that was refused.
[[nodiscard]] bool settle_with_writes(
    const Queue& queue, const Reports& reports, Finished& finished,
    const LeaseTable::Tokens& tokens, const std::function<void(Held&, bool unstarted)>& release);

} // namespace rowq::detail::claim

// Builds the statements that settle many jobs in one transaction.
#pragma once

#include "claim/settle/settlement.hpp"

#include <cstddef>
#include <span>
#include <vector>

namespace rowq::detail::claim {

// Built-in acks and drops on one table and bucket share a statement if the dialect allows; other settlements
// have their own. Call add() for each job, execute calls(), and pass the results to changed().
//
// Reuse the object across transactions. A thousand settlements need about 500 kB, and allocating
// that each time would cost more than the settlements themselves.
class SettlementBatch {
public:
    void clear() noexcept;

    // `number` is the settlement's index in changed(). Numbers start at 0 and have no gaps.
    void add(
        std::size_t number, const Queue& queue, const Content& content,
        const Settlement& settlement, Timestamp token);

    // Returns the statements to execute in order. Call once, after the last add().
    [[nodiscard]] std::span<const db::Call> calls();

    // Given the results of calls(), returns for each settlement whether it changed its row.
    [[nodiscard]] std::vector<bool> changed(db::Results results) const;

private:
    struct Acks {
        const Queue* queue; // the first of the queues that share this ack statement
        std::span<const sql::Statement> steps;
        Bucket bucket;
        std::vector<std::size_t> numbers;
        std::vector<Id> ids;
        std::vector<Timestamp> tokens;
    };
    struct Single {
        std::size_t number;
        std::size_t calls;
    };

    std::size_t count_ = 0;
    std::vector<Single> singles_;
    std::vector<Acks> acks_;
    std::vector<db::Call> calls_; // for singles_ first, then for acks_
};

} // namespace rowq::detail::claim

// Many settlements as the calls of one transaction.
#pragma once

#include "claim/settle/settlement.hpp"

#include <cstddef>
#include <span>
#include <vector>

namespace rowq::detail::claim {

// Acks of one table share a statement where the database has one for many; every other settlement has its own. Filled, sent, and asked then which
// rows were in their place. Used again for the next transaction, it keeps its memory: half a megabyte for a thousand settlements, which costs more to
// get from the system each time than they do.
class SettlementBatch {
public:
    void clear() noexcept;

    // number: the caller's, counted from 0 without gaps.
    void add(
        std::size_t number, const Queue& queue, const Content& content,
        const Settlement& settlement, Timestamp token);

    // To be sent as they stand; none is added after that.
    [[nodiscard]] std::span<const db::Call> calls();

    // For each number whether its row was changed. results: of calls().
    [[nodiscard]] std::vector<bool> changed(db::Results results) const;

private:
    struct Acks {
        const Queue* queue; // the first; the others ask the same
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
    std::vector<db::Call> calls_; // of the singles, then of the acks
};

} // namespace rowq::detail::claim

// Shows other processes that a holder of concurrency slots is alive.
#pragma once

#include "claim/limits/limit_ledger.hpp"

#include <chrono>
#include <memory>
#include <optional>

namespace rowq::detail::claim {

// A crash frees row locks, advisory locks and file locks at once, so it must free the slots of
// their jobs as fast. This lock dies with the process in the same way: it belongs to a connection
// of its own, or on SQLite to a file. If it cannot be had, as behind a transaction pooler, slots
// are freed only when they expire.
//
// Not thread safe.
class HolderLock {
public:
    using Time = std::chrono::steady_clock::time_point;

    HolderLock(db::Database& database, LimitLedger& ledger) noexcept
        : database_(database), ledger_(ledger) {}

    // Takes the lock unless it is held, and returns whether it is held now.
    [[nodiscard]] bool acquire(Time now);
    // Returns true, once, if the lock has been lost. Sends statements at most once a second.
    [[nodiscard]] bool was_lost(Time now);
    void release() noexcept;

private:
    [[nodiscard]] bool try_lock();
    [[nodiscard]] bool is_intact(Time now);

    db::Database& database_;
    LimitLedger& ledger_;
    std::optional<db::FileLock> file_;
    std::unique_ptr<db::Connection> session_;
    Time next_attempt_{};
    Time next_check_{};
};

} // namespace rowq::detail::claim

// Shows other processes that the holders of slots in this broker are alive.
#pragma once

#include "core/foundation/runtime/timeline.hpp"
#include "features/limits/limit_ledger.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <mutex>

namespace rowq::detail::limits {

// A crash frees row locks, advisory locks and file locks at once, so it must free the slots of their
// jobs as fast. Each holder therefore has a lock that dies with the process in the same way. All
// locks of a broker belong to one connection outside the pool, or on SQLite to a file. If a lock
// cannot be had, as behind a transaction pooler, slots are freed only when they expire.
//
// A holder is identified by its ledger. Thread safe. All methods may wait for the database.
class HolderLocks {
public:
    // Takes the lock unless it is held, and returns whether it is held now.
    [[nodiscard]] bool acquire(LimitLedger& ledger);
    // Whether the lock is still held. Sends statements at most once a second for all holders.
    [[nodiscard]] bool is_held(LimitLedger& ledger);
    // Call when the holder has no slots. The connection closes with its last holder.
    void release(const LimitLedger& ledger) noexcept;

private:
    using Time = runtime::Time;

    [[nodiscard]] bool try_lock(LimitLedger& ledger);
    [[nodiscard]] bool session_is_intact(LimitLedger& ledger);

    std::mutex mutex_;
    std::map<std::int64_t, db::FileLock> holders_; // the file locks are empty on a server
    std::unique_ptr<db::Connection> session_;
    Time next_attempt_{};
    Time next_check_{};
};

} // namespace rowq::detail::limits

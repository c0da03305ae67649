// Distinguishes a statement that waits for a lock from a server that does not answer.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <vector>

namespace rowq::detail::db {

struct PgShared;

// Reads pg_locks on a short-lived connection outside the pool, since blocked statements may occupy
// the whole pool. All callers share one result, cached for up to 500 ms. Thread safe.
class PgLockMonitor {
public:
    explicit PgLockMonitor(PgShared& shared) : shared_(shared) {}

    // Whether the backend is waiting for a lock; false if the check fails. A proxy hides process
    // ids, so behind one this is true if any session of the same user and database is waiting.
    [[nodiscard]] bool waits_for_lock(int backend_pid);

private:
    void refresh();

    PgShared& shared_;
    std::mutex mutex_;
    std::chrono::steady_clock::time_point valid_until_;
    std::vector<std::int64_t> waiting_;
    bool behind_proxy_ = false;
};

} // namespace rowq::detail::db

// Keeps one subscription within the limits that it shares with other processes.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/foundation/runtime/service.hpp"
#include "features/limits/holder_locks.hpp"
#include "features/limits/io_turn.hpp"
#include "features/limits/limit_book.hpp"
#include "features/limits/limit_ledger.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

namespace rowq::detail::limits {

// Synchronizes the accounts of a LimitBook with the LimitLedger. One synchronization takes two round
// trips, however many accounts it covers. It serves all claims that are waiting, and also renews,
// polls and returns the slots of other accounts. A service does that while there are no claims.
//
// If another process has changed a row between the two round trips, its account gets nothing, and
// the claim follows after a backoff. A second try at once would only spoil that of another process.
//
// The owner's mutex guards the book and this object. Call all methods but flush() with it. Those
// that take the lock release it while they use the database.
class Limiter {
public:
    using Time = LimitAccount::Time;
    using Lock = std::unique_lock<std::mutex>;

    Limiter(
        const claim::Queue& queue, const runtime::Runtime& runtime, HolderLocks& holder_locks,
        LimitBook& book, std::mutex& mutex);
    ~Limiter();
    Limiter(const Limiter&) = delete;
    Limiter& operator=(const Limiter&) = delete;

    // Call before the book gets a limit.
    void open(std::shared_ptr<const sql::LimitSql> sql);
    // Call after the book has adopted a job.
    void keep_maintaining() noexcept;

    // Answers what the allowance asks for. Throws Error, possibly after granting some of it.
    void reserve(Lock& lock, Allowance& allowance);
    // Call after LimitBook::close(). Unused tokens reach the database now if `promptly`, and otherwise
    // soon. Returns false if slots were lost during the claim; its jobs must then be released.
    [[nodiscard]] bool confirm(Lock& lock, const Allowance& allowance, bool promptly);

    // Returns the free slots to other processes now. Waits for that until the deadline, or for 2 s.
    void flush(runtime::Deadline deadline);

private:
    // What a synchronization is to get from one account, and what it got.
    struct Demand {
        std::int64_t jobs = 0;
        std::optional<LimitAccount::Grant> grant =
            {}; // empty: another process changed the row first
    };
    using Demands = std::map<AccountId, Demand>;
    struct Waiter {
        Allowance& allowance;
        bool done = false;
        std::exception_ptr error = {};
    };

    // These need a turn of `line_`.
    void serve_waiters(Lock& lock);
    void check_holder_lock(Lock& lock);
    void synchronize(Lock& lock, Demands& demands, LimitAccount::Duration lead = {});
    void update_rows(Lock& lock, Demands& demands, LimitAccount::Duration lead);

    [[nodiscard]] Time maintain(Time now);

    const claim::Queue& queue_;
    HolderLocks& holder_locks_;
    LimitBook& book_;
    std::mutex& mutex_;
    const std::int64_t job_set_; // see LimitAccount

    // Only the owner of the turn grants jobs, erases accounts and uses the ledger.
    IoTurn::Line line_;
    std::optional<LimitLedger> ledger_;
    bool has_holder_lock_ = false;
    std::vector<Waiter*> waiters_;
    bool is_maintaining_ = false;
    Time last_sync_{};
    int conflicts_ = 0; // claims in a row whose synchronization another process has spoilt
    bool flushing_ = false;
    runtime::Service maintenance_;
};

} // namespace rowq::detail::limits

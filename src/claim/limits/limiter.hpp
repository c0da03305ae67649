// Keeps one subscription within the limits that it shares with other processes.
#pragma once

#include "claim/claims.hpp"
#include "claim/limits/holder_lock.hpp"
#include "claim/limits/limit_account.hpp"
#include "claim/limits/limit_ledger.hpp"
#include "claim/limits/subscription_limits.hpp"

#include <atomic>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <thread>

namespace rowq::detail::claim {

// Has a LimitAccount for the queue and one for each partition key in use, and synchronizes them
// with the LimitLedger. A thread, which starts with the first limit, renews slots and returns those
// that are no longer needed. Without limits, the class costs one atomic read per call.
//
// Thread safe. Only reserve() and confirm() use the database.
class Limiter {
public:
    using Time = LimitAccount::Time;

    struct Reservation {
        LimitBucket bucket = queue_bucket;
        LimitAccount::Grant grant = {};
    };

    explicit Limiter(const Queue& queue) : queue_(queue) {}
    ~Limiter();
    Limiter(const Limiter&) = delete;
    Limiter& operator=(const Limiter&) = delete;

    // Returns whether the limits differ from the previous ones.
    bool configure(const SubscriptionLimits& limits, std::shared_ptr<const sql::LimitSql> sql);
    [[nodiscard]] bool active() const noexcept { return active_; }
    [[nodiscard]] SubscriptionLimits limits() const;

    // Asks to start up to `jobs` jobs. If any are granted, confirm() must follow. Throws Error.
    [[nodiscard]] Reservation reserve(LimitBucket bucket, std::size_t jobs);
    // Passes the slots to the claimed jobs, and returns the slots and tokens that are left over.
    // Returns false if the slots were lost during the claim; the jobs must then be released.
    [[nodiscard]] bool confirm(
        const Reservation& reservation, std::span<const std::unique_ptr<ClaimedJob>> jobs);

    // A job in flight is identified by its signal. adopt() counts a job against the limits that
    // were set after its claim. finish() frees a job's slots, if it has any. It also refunds
    // the tokens of a job that is `unstarted`, whose handler was not and will not be called.
    void adopt(const Cancellation& job, const std::optional<std::string>& partition_key);
    void finish(const Cancellation& job, bool unstarted) noexcept;

    // Returns the free slots to other processes now. Waits for that until the deadline, or for 2 s.
    void flush(Time deadline);

private:
    using Lock = std::unique_lock<std::mutex>;

    // The accounts in which a job counts. The grant is empty if the job was adopted.
    struct JobSlots {
        std::optional<Reservation> queue = {};
        std::optional<Reservation> key = {};
    };

    // These need `mutex_`.
    [[nodiscard]] LimitAccount& account(LimitBucket bucket);
    [[nodiscard]] Limit limit_for(LimitBucket bucket, const std::string& queue) const;
    [[nodiscard]] bool needs_sync(Time now) const;

    // These need `database_mutex_`. Those that take a Lock release it while they do I/O.
    void check_holder_lock();
    // Returns nothing, and changes nothing, if other processes kept changing the row first.
    std::optional<LimitAccount::Grant> synchronize(
        Lock& lock, LimitBucket bucket, std::int64_t jobs);

    void maintain();
    void maintain_accounts();

    const Queue& queue_;
    std::atomic<bool> active_ = false;
    std::atomic<bool> was_active_ = false;

    // Serializes grants and all use of the database. Lock it before `mutex_`.
    std::mutex database_mutex_;
    std::optional<LimitLedger> ledger_; // set before any account exists
    std::optional<HolderLock> holder_lock_;

    mutable std::mutex mutex_; // guards all that follows
    std::condition_variable changed_;
    SubscriptionLimits limits_;
    std::map<LimitBucket, LimitAccount> accounts_; // erased only with `database_mutex_`
    std::map<const Cancellation*, JobSlots> jobs_;
    bool flushing_ = false;
    bool stopping_ = false;
    std::jthread thread_; // declared last, because it uses the other members
};

} // namespace rowq::detail::claim

// Keeps one subscription within the limits that it shares with other processes.
#pragma once

#include "engine/admission/limit_account.hpp"
#include "engine/admission/limit_ledger.hpp"
#include "engine/claim/claims.hpp"
#include "foundation/runtime/service.hpp"

#include <atomic>
#include <condition_variable>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <vector>

namespace rowq::detail::admission {

// Has a LimitAccount for each queue and partition key in use, and synchronizes them with the
// LimitLedger. One synchronization takes two round trips, however many accounts it covers. It serves
// all claims that are waiting, and also renews and returns the slots of other accounts. A service
// does that while there are no claims.
//
// Thread safe. Only reserve() and confirm() use the database.
class Limiter {
public:
    using Time = LimitAccount::Time;
    using Jobs = std::span<const std::unique_ptr<claim::ClaimedJob>>;

    struct Reservation {
        AccountId account;
        std::size_t jobs = 0; // how many were asked for
        LimitAccount::Grant grant = {};
    };
    // Everything that one claim reserves. Each order must end with confirm(), even after an error.
    struct Order {
        std::vector<Reservation> reservations = {};
        std::size_t answered = 0; // reserve() has dealt with this many
        // How long the jobs may wait before they start; see TokenBucket.
        LimitAccount::Duration lead = {};
        std::multimap<std::shared_ptr<claim::Cancellation>, std::size_t> charges = {};

        // Returns the index of the new reservation.
        std::size_t add(AccountId account, std::size_t jobs) {
            reservations.push_back({std::move(account), jobs});
            return reservations.size() - 1;
        }
        void charge(const claim::ClaimedJob& job, std::size_t reservation) {
            charges.emplace(job.signal, reservation);
        }
    };

    Limiter(const claim::Queue& queue, const runtime::Runtime& runtime);
    ~Limiter();
    Limiter(const Limiter&) = delete;
    Limiter& operator=(const Limiter&) = delete;

    void configure(std::vector<Limit> limits, std::shared_ptr<const sql::LimitSql> sql);

    // Answers the reservations that were added since the last call. Throws Error.
    void reserve(Order& order);
    // Passes the slots to those of the charged jobs that are `kept`, and frees the other slots and
    // tokens. Those tokens reach the database now if `promptly`, and otherwise soon. Returns false if
    // slots were lost during the claim; the jobs must then be released, and passed to finish().
    [[nodiscard]] bool confirm(const Order& order, Jobs kept, bool promptly);

    // A job in flight is identified by its signal. adopt() counts a job that had no reservation.
    // finish() frees a job's slots, and returns whether it had any. It also refunds the tokens of a
    // job that is `unstarted`.
    void adopt(const claim::Cancellation& job, const AccountId& id);
    bool finish(const claim::Cancellation& job, bool unstarted) noexcept;

    // Returns the free slots to other processes now. Waits for that until the deadline, or for 2 s.
    void flush(Time deadline);

private:
    using Lock = std::unique_lock<std::mutex>;
    class HolderLock;
    class DatabaseTurn;
    // What a synchronization is to get from one account, and what it got.
    struct Demand {
        std::int64_t jobs = 0;
        std::optional<LimitAccount::Grant> grant = {}; // empty: others kept changing the row first
        bool required = true;                          // false: not worth another round trip
    };
    using Demands = std::map<AccountId, Demand>;
    struct Waiter {
        Order& order;
        bool done = false;
        std::exception_ptr error = {};
    };

    // These need `mutex_`.
    [[nodiscard]] LimitAccount& account(const AccountId& id);
    [[nodiscard]] Limit limit_for(const AccountId& id) const;

    // These also need a DatabaseTurn, and release the lock while they do I/O.
    void serve_waiters(Lock& lock);
    void check_holder_lock(Lock& lock);
    void synchronize(Lock& lock, Demands& demands, LimitAccount::Duration lead = {});
    void update_rows(Lock& lock, Demands& demands, LimitAccount::Duration lead);

    [[nodiscard]] Time maintain(Time now);

    const claim::Queue& queue_;
    std::atomic<bool> configured_ = false;

    // Used only during a DatabaseTurn, and set before any account exists.
    std::optional<LimitLedger> ledger_;
    std::unique_ptr<HolderLock> holder_lock_;

    std::mutex mutex_; // guards all that follows
    std::condition_variable changed_;
    bool in_turn_ = false; // see DatabaseTurn
    std::vector<Waiter*> waiters_;
    std::vector<Limit> limits_;
    std::map<AccountId, LimitAccount> accounts_; // erased only during a DatabaseTurn
    // The accounts in which each job counts. The grant is empty if the job was adopted.
    std::multimap<const claim::Cancellation*, Reservation> jobs_;
    Time last_sync_{};
    bool flushing_ = false;
    runtime::Service maintenance_;
};

} // namespace rowq::detail::admission

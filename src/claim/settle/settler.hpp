// Commits outcomes that have come together: one transaction for all that wait, of all subscriptions of a broker.
#pragma once

#include "claim/claims.hpp"
#include "claim/lease/lease_renewer.hpp"
#include "claim/lease/lease_table.hpp"
#include "claim/settle/settlement_batch.hpp"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <memory_resource>
#include <mutex>
#include <optional>
#include <span>
#include <string_view>
#include <thread>
#include <vector>

namespace rowq::detail::claim {

// One commit at a time, by a thread of its own or by a caller who hurries. What arrives while it commits goes with the next commit, so nothing waits when little is to do, and statements grow when much is.
// Each outcome ends for itself: one that the database refuses, or whose row somebody has locked, takes no other with it. For forms that need no
// session to settle.
// Outcomes that met a lock, and moves to another table, use a second lane with its own thread, so
// that their lock waits (at least a second each on MySQL) do not delay the rest. Leases are renewed
// while their outcomes wait.
// Safe to use from any thread.
class Settler {
    struct Item;
    struct Lane;

public:
    // The outcomes of one subscription.
    class SettleQueue {
    public:
        // `leases` is null for strategies without leases. All arguments must outlive the line.
        SettleQueue(
            Settler& settler, const Queue& queue, const Reports& reports,
            LeaseRenewer::LeaseSet* leases = nullptr)
            : settler_(settler), queue_(queue), reports_(reports), leases_(leases) {}
        ~SettleQueue() { settler_.finish(*this); }
        SettleQueue(const SettleQueue&) = delete;
        SettleQueue& operator=(const SettleQueue&) = delete;

        struct Arrival {
            Finished finished;
            LeaseTable::Tokens tokens; // without a lease: the instant up to which it is retried
            LeaseTable::Number lease = 0;
        };

        // hurries: the caller commits it, and what else waits, unless a commit is under way.
        void add(Arrival outcome, bool flush_now);

        // The same for several, which go together.
        void add(std::vector<Arrival> outcomes, bool flush_now);

        // What has failed once is not tried again.
        void abandon() noexcept;

    private:
        friend class Settler;
        void enqueue(Arrival outcome);
        void arrived(std::unique_lock<std::mutex>& lock, bool flush_now);

        Settler& settler_;
        const Queue& queue_;
        const Reports& reports_;
        LeaseRenewer::LeaseSet* leases_;
        std::size_t open_ = 0; // outcomes without an answer; under the settler's mutex
        std::atomic<bool> abandoned_{false};
    };

    explicit Settler(db::Database& database);
    ~Settler();
    Settler(const Settler&) = delete;
    Settler& operator=(const Settler&) = delete;

private:
    using Time = std::chrono::steady_clock::time_point;
    using Lock = std::unique_lock<std::mutex>;

    struct Item : Finished {
        SettleQueue* line;
        LeaseTable::Tokens tokens;
        LeaseTable::Number lease = 0;
        int tries = 0;
        bool unknown = false; // a commit without an answer may have settled it
        bool alone = false;   // to be tried in a transaction of its own
        Time again_at{};
        bool slow = false; // belongs in the slow lane
        Time tried_at{};
        std::optional<Time> warn_at = {}; // set when first blocked; max() after the warning
        std::shared_ptr<const Error> locked =
            {}; // what its last try was refused with, if by a lock
    };
    using Items = std::vector<Item>;

    // A queue of outcomes, with one commit at a time. Guarded by the mutex, except `gathered`,
    // which belongs to the thread that set `busy`.
    struct Lane {
        std::condition_variable arrived;
        std::pmr::unsynchronized_pool_resource entries; // they come and go with each message
        std::pmr::deque<Item> waiting{&entries};
        Time next = Time::max();  // the earliest instant of those that wait
        bool busy = false;        // a commit is under way
        SettlementBatch gathered; // its calls
        std::jthread thread;
    };

    void run(Lane& lane);
    [[nodiscard]] bool start_slow_lane() noexcept;
    void schedule(Item item);
    void settle_waiting(Lane& lane, Lock& lock);
    [[nodiscard]] static Items take_due(Lane& lane, Lock& lock);
    void finish(SettleQueue& line) noexcept;

    // What one round leaves to be tried again, and which tables have kept it waiting for somebody else's locks: the outcomes of the others wait behind
    // it.
    static constexpr std::chrono::milliseconds wait_for_lock{50}, until_unlocked{100};
    struct Waits {
        int rows = 0;
        bool table = false; // as a whole
    };
    struct Round {
        Lane& lane;
        Items again = {};
        std::map<std::string_view, Waits> waits = {};
    };
    void settle_due(std::span<Item> due, Round& round);
    void settle(std::span<Item> items, Round& round);
    void sync_settle(std::span<Item> items, Round& round);
    [[nodiscard]] std::optional<Error> commit(std::span<Item> items, Round& round);
    void settle_alone(Item& item, Round& round);
    [[nodiscard]] static std::exception_ptr verdict(const Item& item, const Error& unchanged);
    [[nodiscard]] std::span<Item> pass_locked(
        std::span<Item> items, const std::shared_ptr<const Error>& locked, Round& round);
    [[nodiscard]] std::vector<bool> are_locked(std::span<const Item> items) const;
    [[nodiscard]] static bool waits_too_long(const SettleQueue& line, const Round& round);
    static void postpone(std::span<Item> items, Round& round);
    static void retry_blocked(Item& item, std::chrono::milliseconds delay, Round& round);
    [[nodiscard]] static bool is_exposed(const Item& item);
    void secure_leases(std::span<Item> items) const;
    void failed(Item& item, const Error& error, Round& round);

    [[nodiscard]] std::vector<bool> commit_together(
        std::span<const Item> items, SettlementBatch& gathered);
    [[nodiscard]] bool commit_alone(const Item& item);
    [[nodiscard]] bool commit_own(const Item& item, Timestamp token, const db::Limits& limits);

    db::Database& database_;
    std::mutex mutex_;
    std::condition_variable answered_;
    bool stopping_ = false;
    Lane slow_; // its thread starts on first use
    Lane fast_;
};

} // namespace rowq::detail::claim

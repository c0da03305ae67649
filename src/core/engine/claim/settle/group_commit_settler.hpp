// Group commit of job outcomes across a broker's subscriptions to the same table.
#pragma once

#include "core/engine/claim/claims.hpp"
#include "core/engine/claim/lease/lease_set.hpp"
#include "core/engine/claim/lease/lease_table.hpp"
#include "core/engine/claim/settle/settlement.hpp"
#include "core/foundation/runtime/timeline.hpp"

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

// Built-in acks and drops on one table share a statement if the dialect allows; other settlements
// have their own. Call add() for each job, execute calls(), and pass the results to changed().
//
// Reuse the object across transactions. A thousand settlements need about 500 kB, and allocating
// that each time would cost more than the settlements themselves.
class SettlementBatch {
public:
    // What the statements do if a job has lost its lease. `fail` needs SettlementPlan::ByList.
    enum class OnMiss : std::uint8_t { report, fail };
    void clear(OnMiss on_miss = OnMiss::report) noexcept;

    // `number` is the settlement's index in changed(). Numbers start at 0 and have no gaps.
    void add(
        std::size_t number, const Queue& queue, const Content& content,
        const Settlement& settlement, Timestamp token);

    // Returns the statements to execute in order, followed by `more`. Call once, after the last add().
    [[nodiscard]] std::vector<db::Call>& calls(std::vector<db::Call> more = {});

    // Given the results of calls(), returns for each settlement whether it changed its row.
    [[nodiscard]] std::vector<bool> changed(db::Results results) const;

private:
    struct Acks {
        const Queue* queue; // the first of the queues that share this ack statement
        std::span<const sql::Statement> steps;
        std::vector<std::size_t> numbers;
        std::vector<Id> ids;
        std::vector<Timestamp> tokens;
    };
    struct Single {
        std::size_t number;
        std::size_t calls;
    };

    OnMiss on_miss_ = OnMiss::report;
    std::size_t count_ = 0;
    std::vector<Single> singles_;
    std::vector<Acks> acks_;
    std::vector<db::Call> calls_; // for singles_ first, then for acks_
};

// Used by the claim strategies that can settle on any connection. Commits run one at a time, on the settler's
// thread. Outcomes that arrive during a commit join the next one, so latency is low when idle and batches grow
// under load. An outcome that is rejected or blocked by a lock does not make the others fail.
//
// Outcomes that met a lock, and moves to another table, use a second lane with its own thread, so
// that their lock waits (at least a second each on MySQL) do not delay the rest. Leases are renewed
// while their outcomes wait, except between retries in an outage. SQLite has only one lane.
//
// Thread safe.
class Settler {
    struct Item;
    struct Lane;

public:
    // Submits the outcomes of one subscription. The destructor waits for those still pending.
    class SettleQueue {
    public:
        // `leases` is null for strategies without leases. All arguments must outlive this object.
        SettleQueue(
            Settler& settler, const Queue& queue, const ClaimCallbacks& callbacks,
            LeaseSet* leases = nullptr)
            : settler_(settler), queue_(queue), callbacks_(callbacks), leases_(leases) {}
        ~SettleQueue() { settler_.finish(*this); }
        SettleQueue(const SettleQueue&) = delete;
        SettleQueue& operator=(const SettleQueue&) = delete;

        // Takes the outcomes, except those without a claim, and has them committed at once.
        void add(std::span<FinishedJob> outcomes);

        // Disables retries: from now on, a failed settlement is reported immediately.
        void abandon() noexcept;

    private:
        friend class Settler;

        // Needs the settler's mutex. Without leases, `deadline` is the end of its retries.
        [[nodiscard]] Item item_of(FinishedJob finished, Timestamp deadline = {});

        Settler& settler_;
        const Queue& queue_;
        const ClaimCallbacks& callbacks_;
        LeaseSet* leases_;
        std::size_t pending_ = 0; // pending outcomes; guarded by the settler's mutex
        std::atomic<bool> abandoned_{false};
    };

    explicit Settler(db::Database& database);
    ~Settler();
    Settler(const Settler&) = delete;
    Settler& operator=(const Settler&) = delete;

    // The plain acks of one subscription that have waited for a round.
    struct Acks {
        SettleQueue& source;
        std::vector<FinishedJob> jobs;
    };

    // Like SettleQueue::add(), but lets the acks of all these subscriptions share a commit.
    void add(std::span<Acks> acks);

    // On the calling thread, sends the acks and then `claims()` as one transaction in one round trip. All are for
    // the table of `queue`. Returns the results of the claims, or nothing if the database has rolled the
    // transaction back. Throws Error if the database is unreachable, or if its reply was lost.
    //
    // Whatever happens, each ack is reported to its owner, or goes on as after add().
    [[nodiscard]] std::optional<db::Results> commit_with_claims(
        const Queue& queue, std::span<Acks> acks,
        const std::function<std::vector<db::Call>()>& claims);

private:
    using Time = runtime::Time;
    using Lock = std::unique_lock<std::mutex>;

    struct Item : FinishedJob {
        SettleQueue* source;
        LeaseTable::Tokens tokens; // without a lease: holds the deadline for retries
        LeaseTable::Number lease = 0;
        int tries = 0;
        bool outcome_unknown =
            false;                 // an earlier commit may have succeeded, but its reply was lost
        bool alone = false;        // to be tried in a transaction of its own
        bool was_extended = false; // its lease, just before the current try
        Time retry_at{};
        bool slow = false; // may wait for locks, so it is committed on the second thread
        Time tried_at{};
        std::optional<Time> warn_at = {}; // set when first blocked; max() after the warning
        // The error of the last try, if that was a lock timeout.
        std::shared_ptr<const Error> locked = {};
        std::exception_ptr out_of_turn = {}; // set if its ack was replaced by a release
    };
    using Items = std::vector<Item>;

    // A queue of outcomes, with one commit at a time. Guarded by the mutex, except `batch`,
    // which belongs to the lane's thread.
    struct Lane {
        std::condition_variable arrived;
        std::pmr::unsynchronized_pool_resource entries; // avoids a heap allocation per job
        std::pmr::deque<Item> waiting{&entries};
        Time next = Time::max(); // when the earliest waiting outcome is due
        SettlementBatch batch;   // the statements of the current commit
        std::jthread thread;
    };

    static void report_result(Item& item, const std::exception_ptr& failure) noexcept;
    void start(Lane& lane);
    void run(Lane& lane);
    [[nodiscard]] bool start_slow_lane() noexcept;
    void schedule(Item item);
    void settle_waiting(Lane& lane, Lock& lock);
    [[nodiscard]] Items take_due(Lane& lane, Lock& lock);
    void finish(SettleQueue& source) noexcept;
    [[nodiscard]] Items take_shareable(std::span<Acks> acks);
    [[nodiscard]] static bool begin_sharing(Item& item);
    // Ends a pass over the items of `sources`, which has one entry for each item. Needs the mutex.
    void end_pass(std::span<SettleQueue* const> sources, Items retries);

    // The lock timeout of a settlement, and the base delay before a blocked one is retried.
    static constexpr std::chrono::milliseconds settlement_lock_timeout{50}, blocked_delay{100};
    // Lock timeouts on one table in a pass. They are limited because they delay other tables.
    struct LockTimeouts {
        int rows = 0;
        bool table = false; // the whole table is locked
    };
    // The state of one pass over due outcomes: those to retry, and the lock timeouts per table.
    struct Pass {
        SettlementBatch& batch;
        Items retries = {};
        std::map<std::string_view, LockTimeouts> lock_timeouts = {};

        [[nodiscard]] LockTimeouts& lock_timeouts_of(const Item& item);
    };
    void settle_due(std::span<Item> due, Pass& pass);
    void settle_table(std::span<Item> due, Pass& pass);
    void settle(std::span<Item> items, Pass& pass);
    void settle_one_by_one(std::span<Item> items, Pass& pass);
    [[nodiscard]] std::optional<Error> commit(std::span<Item> items, Pass& pass);
    void settle_alone(Item& item, Pass& pass);
    [[nodiscard]] static std::exception_ptr resolve_unchanged(
        const Item& item, db::Results found_rows);
    [[nodiscard]] std::span<Item> postpone_locked(
        std::span<Item> items, const std::shared_ptr<const Error>& locked, Pass& pass);
    [[nodiscard]] std::vector<bool> are_locked(std::span<const Item> items) const;
    [[nodiscard]] static bool out_of_lock_waits(const Item& item, Pass& pass);
    static void postpone(std::span<Item> items, Pass& pass);
    static void retry_blocked(Item& item, std::chrono::milliseconds delay, Pass& pass);
    [[nodiscard]] static bool expired_while_blocked(const Item& item);
    void prepare_leases(std::span<Item> items) const;
    void retry_or_fail(Item& item, const Error& error, Pass& pass);

    [[nodiscard]] std::vector<bool> commit_batch(
        std::span<const Item> items, SettlementBatch& batch);
    [[nodiscard]] bool commit_alone(const Item& item, SettlementBatch& batch);
    [[nodiscard]] static std::optional<std::vector<bool>> commit_in_one_step(
        std::span<const Item> items, const db::RunOptions& limits, SettlementBatch& batch);
    static void fill(
        SettlementBatch& batch, std::span<const Item> items, SettlementBatch::OnMiss on_miss);
    // Commits `change`, which returns for each item whether it changed its row, and the effects and records of
    // those that it did change.
    [[nodiscard]] std::vector<bool> commit_with_effects(
        std::span<const Item> items, const db::RunOptions& limits,
        const std::function<std::vector<bool>(db::Transaction&)>& change);

    db::Database& database_;
    std::mutex mutex_;
    std::condition_variable pass_finished_;
    bool stopping_ = false;
    Lane slow_; // its thread starts on first use
    Lane fast_;
};

} // namespace rowq::detail::claim

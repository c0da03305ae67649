// Decides which due jobs a subscription may claim and start.
#pragma once

#include "core/engine/admission/gate.hpp"
#include "features/limits/due_keys.hpp"
#include "features/limits/limit_book.hpp"
#include "features/limits/turn_order.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail::limits {

using admission::Admitted, admission::Names, admission::Restrictions;

// Which limits apply to a subscription.
struct Limits {
    std::vector<Limit> all = {};
    // Why another limit cannot be enforced, and what to do. The subscription then claims nothing or,
    // if it reads every queue, nothing from those in `closed_queues`.
    std::string problem = {};
    std::set<std::string> closed_queues = {};

    [[nodiscard]] bool stop_all() const noexcept {
        return !problem.empty() && closed_queues.empty();
    }
    [[nodiscard]] bool any() const noexcept { return !all.empty() || !problem.empty(); }
    bool operator==(const Limits&) const = default;
};

// One claim in the making.
struct ClaimPlan {
    using Time = LimitAccount::Time;

    std::size_t size = 0;                      // how many jobs it may take
    std::shared_ptr<const Limits> limits = {}; // null: none
    bool takes_turns = false;                  // it names the partition keys to claim from
    Names excluded = {};                       // otherwise: what it must leave out
    Allowance allowance = {};
    // The key by which each job was claimed. The job may spell it differently, as in a char(n) column.
    std::map<const Content*, std::optional<std::string>> named_keys = {};
    std::set<Value> exhausted = {}; // the keys that have no more jobs for it
    Time retry_at = Time::max();    // if a limit holds jobs back: when it may have room
    bool waits_for_slot = false;    // such a limit has no free slot
    std::uint64_t wake_ups = 0;     // how many preceded it
    // The keys that the planner has forgotten, and that the caller must exclude until these times.
    std::vector<std::pair<std::string, Time>> without_token = {};
    std::function<bool(const Value&)> is_excluded_key =
        {}; // by the caller; such a key gets no turn

    void cancel() noexcept {
        size = 0;
        allowance.entries.clear();
    }
};

// Limits and fairness both shape the same claim. Its steps are:
//
//  1. begin() and fit_size(): the queue's limit bounds the claim's size.
//  2. If keys take turns, next_turns() and fit_turns() give each key as many jobs as its turn and
//     its limit allow. Otherwise the claim leaves out the keys and FIFO groups that may not start.
//  3. The caller claims the jobs.
//  4. ask_for() and admit() charge each job to its limits, or reject it.
//
// The first function of each pair asks for slots and tokens in the plan's Allowance, which the caller
// has answered before the second. Only step 4 lets a job start, so it alone keeps the limits exact.
// The earlier steps avoid claiming jobs that it would reject.
//
// A key or FIFO group whose limit is reached is *throttled*: it costs no statement until its account
// may have room. When one of its jobs ends, the next job gets that slot with a single claim. Each claim
// looks at all throttled keys, so if they are many, those that wait long for a token are left to the caller.
//
// Has no I/O, lock or clock. Not thread safe.
class Planner {
public:
    using Time = ClaimPlan::Time;
    using Shares = std::vector<claim::KeyShare>;

    // While a limit holds jobs back, a claim follows at least this often. The limit counts as reached
    // for as long, so that the restrictions do not change with each claim.
    static constexpr std::chrono::milliseconds recheck_interval{1'000};

    struct Config {
        std::chrono::milliseconds lease = std::chrono::seconds(30);
        // While keys are throttled, how long a search for other keys is valid without a wake-up.
        std::chrono::milliseconds search_interval = recheck_interval;
        bool reads_every_queue = false;
        bool can_name_keys = false; // otherwise the order or a custom query chooses them
        bool may_overclaim = false; // a claim may take many jobs of a key that it did not name
        bool fair = false;
        bool batches = false;
        TurnOrder::Weights weights = {};
        std::uint32_t seed = 1;
    };

    explicit Planner(Config config) : config_(std::move(config)) {}

    // Those of the table's columns. Call it before any limit is set.
    void set_collations(sql::Collation of_keys, sql::Collation of_queues) noexcept {
        key_collation_ = of_keys;
        queue_collation_ = of_queues;
    }
    bool set_limits(const Limits& limits); // returns whether they have changed
    // `own` has a partition key. It takes effect only beside a limit per key, which may have no values.
    void set_own_limit(const Limit& own);
    void wake() noexcept { ++wake_ups_; } // a job may have become due
    [[nodiscard]] bool limited() const noexcept { return limits_ != nullptr; }
    [[nodiscard]] Restrictions restrictions(Time now) const;
    [[nodiscard]] LimitBook& book() noexcept { return book_; }
    [[nodiscard]] const LimitBook& book() const noexcept { return book_; }

    // With limits, a plan must end with admit(), even after an error. Throws `invalid_config` if a limit cannot
    // be enforced. The claim leaves out the `paused` FIFO groups.
    [[nodiscard]] ClaimPlan begin(std::size_t jobs, Time now, Names paused = {});
    // Whether the caller must find a due job before it reserves anything, and otherwise cancel() the
    // plan. The claims of idle workers would fill a small limit.
    [[nodiscard]] bool needs_due_jobs(const ClaimPlan& plan) const;
    void fit_size(ClaimPlan& plan, Time now);

    // Divides `jobs` among the next keys. Empty if no key has a turn.
    [[nodiscard]] Shares next_turns(ClaimPlan& plan, std::size_t jobs);
    // Lowers each share to what its key's limit allows, and removes those that get nothing.
    void fit_turns(ClaimPlan& plan, Shares& shares);
    // Records what the shares got, and spreads the jobs of each key over the claim.
    void end_turns(ClaimPlan& plan, const Shares& shares, claim::ClaimResult& claimed);
    [[nodiscard]] TurnOrder& turns() noexcept { return turns_; }

    // Whether a search would only find the throttled keys again.
    [[nodiscard]] bool knows_all_keys(Time now) const noexcept;
    // The keys that a search need not find, or none if they are too many to list.
    [[nodiscard]] std::vector<Value> known_keys(const ClaimPlan& plan) const;
    // `completes`: with these, the claim has found every key that has due jobs.
    void add_keys(const ClaimPlan& plan, DueKeys::Found found, bool completes, Time now);

    void ask_for(ClaimPlan& plan, const claim::ClaimResult& claimed) const;
    // Pass each job in the result's `rows` to finish() when it is done.
    [[nodiscard]] Admitted admit(ClaimPlan& plan, claim::ClaimResult claimed, Time now);

    // A limit hides whether the queue is empty, which an idle or draining subscription must know.
    [[nodiscard]] bool knows_of_due_jobs(Time now) const noexcept { return now < jobs_due_until_; }
    void saw_due_jobs(Time now) noexcept { jobs_due_until_ = now + recheck_interval; }
    // Asks for another claim when one of the subscription's jobs ends, or a limit may have room.
    void wait_for_limit(const ClaimPlan& plan, Admitted& result, Time now);

    // See LimitBook.
    void adopt(const Content& job, const LimitBook::Job& signal);
    // Returns whether a token is back.
    bool finish(
        const Content& job, const LimitBook::Job& signal, bool unstarted, Time now) noexcept;

private:
    // Lasts until the account may have room.
    struct Throttle {
        AccountId account;
        std::optional<Value> key = {}; // if it takes turns
        Time not_before = {};
    };

    [[nodiscard]] std::optional<AccountId> key_account(
        const ClaimPlan& plan, const Value& key) const;
    [[nodiscard]] std::optional<AccountId> account_of_key(
        const ClaimPlan& plan, const Limit& limit, const std::string& key) const;
    [[nodiscard]] std::vector<AccountId> accounts_of(
        const ClaimPlan& plan, const Content& job) const;
    [[nodiscard]] const std::string* name_of(const Content& job) const noexcept;
    [[nodiscard]] bool is_excluded(const ClaimPlan& plan, const Content& job) const;
    void apply_throttles(ClaimPlan& plan, Time now);
    void throttle_key(ClaimPlan& plan, const Value& key, const AccountId& id);
    void throttle_after(ClaimPlan& plan, const Content& job, bool rejected, Time now);
    void hold_back(ClaimPlan& plan, const AccountId& id, Time until);
    void mark_reached(bool for_slot, Time now) noexcept;

    const Config config_;
    sql::Collation key_collation_, queue_collation_;
    std::shared_ptr<const Limits> limits_; // null: none
    std::uint32_t version_ = 0;            // see Restrictions

    LimitBook book_{config_.lease};
    std::map<std::string, Throttle, std::less<>> throttled_;
    Time rate_reached_until_{};
    Time slots_reached_until_{}; // of a concurrency limit
    Time jobs_due_until_{};
    std::size_t last_admitted_ = 0; // jobs of the last claim

    TurnOrder turns_{config_.weights};
    std::minstd_rand random_{config_.seed};
    std::uint64_t wake_ups_ = 0;
    std::uint64_t searched_wake_ups_ = 0; // how many preceded the last complete search
    Time next_search_{};
};

} // namespace rowq::detail::limits

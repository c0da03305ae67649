// The queue that a subscription reads: its table, settings and statements.
#pragma once

#include "claim/table_lock_gate.hpp"
#include "db/database.hpp"
#include "query/bind.hpp"
#include "sql/dialect.hpp"
#include "table/description.hpp"

#include <rowq/clock.hpp>
#include <rowq/error.hpp>

#include <atomic>
#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::claim {

using query::ClaimedRow;
using query::Inputs;
using query::Position;
using query::read_claimed;
using query::RunCall;

using ErrorCallback = std::function<void(const Error&)>;
using Cursor = std::optional<Position>; // start after this position; empty: at the head
// The one partition key that a claim reads, as the database returned it; it may be Null. Empty: the
// claim reads the whole queue.
using KeyFilter = std::optional<Value>;

// Appends the calls of one claim, which starts after `inputs.cursor` if that is set. The last call
// returns the claimed rows.
using ClaimCalls = SmallVector<db::Call, 5>;
inline void append_claim(ClaimCalls& calls, const sql::ClaimQuery& claim, const Inputs& inputs) {
    for (const auto& statement : claim.setup) calls.push_back(query::bind(statement, inputs));
    const auto& last = inputs.cursor != nullptr ? claim.after_cursor.value() : claim.from_head;
    calls.push_back(query::bind(last, inputs));
}

// A list parameter of a subscription's claims, encoded for the SQL dialect. Thread safe.
class SharedList {
public:
    void set(std::string list) {
        const std::lock_guard lock(mutex_);
        list_ = std::move(list);
    }
    [[nodiscard]] std::string list() const {
        const std::lock_guard lock(mutex_);
        return list_;
    }

private:
    mutable std::mutex mutex_;
    std::string list_;
};

// The jobs that a subscription's claims currently leave out. Thread safe.
class ClaimExclusions {
public:
    using Ids = std::shared_ptr<const query::ExcludedIds>; // null: none

    void set(Ids ids) {
        const std::lock_guard lock(mutex_);
        any_ = ids != nullptr;
        ids_ = std::move(ids);
    }
    [[nodiscard]] Ids get() const {
        if (!any_) return nullptr;
        const std::lock_guard lock(mutex_);
        return ids_;
    }

private:
    mutable std::mutex mutex_;
    std::atomic<bool> any_ = false; // avoids the lock in the usual case
    Ids ids_;
};

class SchemaTracker;
class TopologyGuard;

struct Queue {
    db::Database& database;
    const sql::Dialect& dialect;
    const Clock& clock;
    Table table;
    std::string name; // empty: the subscription reads the whole table
    std::string dead_letter;
    std::chrono::milliseconds lease;
    std::size_t batch; // maximum number of jobs per handler call
    sql::QueuePlan plan;
    // Shared by all of the broker's subscriptions to this table.
    std::shared_ptr<TableLockGate> gate = std::make_shared<TableLockGate>();

    // The partition keys that claims skip because the subscription already holds jobs for them.
    std::shared_ptr<SharedList> excluded_keys = std::make_shared<SharedList>();
    std::shared_ptr<SharedList> chosen_ids = std::make_shared<SharedList>(); // see CustomClaim
    std::shared_ptr<ClaimExclusions> exclusions = std::make_shared<ClaimExclusions>();

    // The earliest lease expiry among this subscription's unsettled jobs; written by its LeaseSet.
    // Claims take over only leases that expired earlier, so we never reclaim a job we still hold.
    std::shared_ptr<std::atomic<Timestamp>> oldest_lease =
        std::make_shared<std::atomic<Timestamp>>(Timestamp::max());

    // The bucket that claims read; written by BucketClaims. Settlements name their job's bucket.
    std::shared_ptr<std::atomic<Bucket>> current_bucket = std::make_shared<std::atomic<Bucket>>();

    // Set by a claim that found as many jobs as it asked for, and cleared by the IdlePoller.
    std::shared_ptr<std::atomic<bool>> has_backlog = std::make_shared<std::atomic<bool>>();
    std::shared_ptr<SchemaTracker> schema = {};   // set by open_queue()
    std::shared_ptr<TopologyGuard> topology = {}; // set by open_queue()
    bool handler_takes_tx = false;
    std::optional<sql::KeyPlans> key_plans = {}; // see sql::key_plans()
    std::map<std::string, int> key_weights = {}; // see Subscription::fair()

    // The plan for claims of `key`. Plan is the alternative that `plan.claim` holds.
    template <class Plan>
    [[nodiscard]] const Plan& claim_plan(const KeyFilter& key) const {
        if (!key) return std::get<Plan>(plan.claim);
        const auto& plans = key_plans.value();
        return std::get<Plan>(std::holds_alternative<Null>(*key) ? plans.null_key : plans.one_key);
    }

    // Returns the expiry of a lease that starts at `begin`. It is rounded up to the column's
    // precision, because settlements compare it with the stored value.
    [[nodiscard]] Timestamp lease_expiry(Timestamp begin) const {
        return table.time(Role::locked_until).round_up(begin + lease);
    }

    // Returns when a job that is delayed now will be due, at the precision of retry_after.
    [[nodiscard]] Timestamp due_time(std::chrono::microseconds delay) const {
        const Timestamp now = clock.now();
        return delay.count() > 0 ? table.time(Role::retry_after).round_up(now + delay) : now;
    }

    [[nodiscard]] db::Limits limits() const { return {.isolation = table.isolation()}; }

    // The subscription's name in errors and logs.
    [[nodiscard]] const std::string& subscription() const noexcept {
        return name.empty() ? table.name() : name;
    }

    [[nodiscard]] Inputs inputs(const KeyFilter& key = {}) const {
        Inputs inputs;
        if (key) inputs.key = *key;
        inputs.queue = name;
        inputs.subscription_queue = name;
        inputs.now = clock.now();
        inputs.oldest_lease = *oldest_lease;
        inputs.destination = dead_letter;
        inputs.bucket = *current_bucket;
        if (table.serializes_keys()) inputs.partition_keys = excluded_keys->list();
        if (table.has_custom_claim()) inputs.chosen_ids = chosen_ids->list();
        inputs.excluded = exclusions->get();
        return inputs;
    }

    [[nodiscard]] Error located(const Error& error, std::optional<Id> row = std::nullopt) const {
        return error.at(table.name(), subscription(), std::move(row));
    }
};

} // namespace rowq::detail::claim

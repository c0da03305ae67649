// The queue that a subscription reads: its table, settings and statements.
#pragma once

#include "core/engine/claim/crowded_priorities.hpp"
#include "core/engine/claim/table_lock_gate.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/model/table/description.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/claims/key_survey.hpp"
#include "core/storage/sql/dialect.hpp"

#include <rowq/clock.hpp>
#include <rowq/error.hpp>

#include <chrono>
#include <map>
#include <memory>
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

using RunCalls = std::function<db::Results(std::span<const db::Call>)>; // in one round trip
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
    const auto& last =
        inputs.cursor != nullptr && claim.after_cursor ? *claim.after_cursor : claim.from_head;
    calls.push_back(query::bind(last, inputs));
}

// Which of a queue's due jobs one claim may take. The default is all of them. Lists
// are encoded by Dialect::list_of(), and an empty string stands for an empty list.
struct Filter {
    KeyFilter key = {}; // needs Queue::key_plans
    std::shared_ptr<const query::ExcludedIds> excluded_jobs = {};
    int suspects_above = no_attempt;           // leaves out the suspects on a higher attempt
    std::string excluded_keys = {};            // needs TableSpec::keyed()
    std::vector<Id> excluded_fifo_groups = {}; // needs TableSpec::all_fifo_groups()
    std::vector<Id> fifo_groups = {};          // likewise; unless empty, the only ones to look at
    std::string chosen_ids = {}; // the only candidates, if TableSpec::has_custom_claim()
    // The earliest end of the subscription's own leases. A claim takes over only leases that ended
    // earlier, so that it never claims a job that the subscription still holds.
    Timestamp oldest_lease = Timestamp::max();
    // Once it has this much data, a claim of leases or file locks takes no further job, and counts as full.
    std::size_t max_bytes = SIZE_MAX;

    // The filter for the rest of a claim that already has `bytes`.
    [[nodiscard]] Filter after(std::size_t bytes) const {
        Filter rest = *this;
        rest.max_bytes -= std::min(bytes, max_bytes);
        return rest;
    }
};

// Claims skip locked rows, so the lock timeout applies to table locks.
inline constexpr db::RunOptions claim_limits{.lock = std::chrono::milliseconds(250)};

class SchemaTracker;
class TopologyGuard;

// Does not change after startup, and may be read on any thread. What it holds by shared_ptr
// synchronizes itself.
struct Queue {
    db::Database& database;
    const sql::Dialect& dialect;
    const Clock& clock;
    TableSpec table;
    std::string name; // empty: the subscription reads the whole table
    std::string dead_letter;
    std::chrono::milliseconds lease;
    std::size_t batch; // maximum number of jobs per handler call
    sql::QueuePlan plan;
    runtime::Timeline timeline = database.timeline();
    // These two are shared by all of the broker's subscriptions to this table.
    std::shared_ptr<TableLockGate> gate = std::make_shared<TableLockGate>(timeline);
    std::shared_ptr<CrowdedPriorities> priorities = std::make_shared<CrowdedPriorities>();
    std::shared_ptr<SchemaTracker> schema = {};   // set by open_queue()
    std::shared_ptr<TopologyGuard> topology = {}; // set by open_queue()
    std::string channel = {}; // for notifications; see Dialect::select_channel()
    bool handler_takes_tx = false;
    std::optional<sql::KeyPlans> key_plans = {};       // see sql::key_plans()
    std::optional<sql::KeySurveyPlan> key_survey = {}; // set if a KeyWatch can follow the table
    bool had_key_index = false;                        // for that survey, at startup
    std::map<std::string, int> key_weights = {};       // see Subscription::fair()

    // The plans for the claims of one key, and with a filter. Plan is the alternative that `plan.claim` holds.
    template <class Plan>
    [[nodiscard]] const Plan& key_plan(const Value& key) const {
        const auto& plans = key_plans.value();
        return std::get<Plan>(std::holds_alternative<Null>(key) ? plans.null_key : plans.one_key);
    }
    template <class Plan>
    [[nodiscard]] const Plan& claim_plan(const Filter& filter) const {
        if (filter.key) return key_plan<Plan>(*filter.key);
        const bool is_usual = filter.excluded_keys.empty() || !key_plans;
        return std::get<Plan>(is_usual ? plan.claim : key_plans->other_keys);
    }

    // How long a transaction that has locked a job's row may wait for this process. Claims skip a locked row even
    // after its lease has expired. The minimum keeps a short lease from costing a busy host its connections.
    [[nodiscard]] std::chrono::seconds idle_timeout() const {
        using std::chrono::seconds;
        return std::clamp(std::chrono::ceil<seconds>(lease), seconds(5), db::default_idle_timeout);
    }

    // Runs statements that only read, as a claim would.
    [[nodiscard]] db::Results read(std::span<const db::Call> calls) const {
        return gate->run([&] { return database.read(calls, claim_limits); });
    }

    // Like the methods of Database, but they retry after a conflict.
    db::Results transact(db::RunOptions options, const db::Database::Work& work) const {
        options.idle = idle_timeout();
        return db::retry_on_conflict(database, [&] { return database.transact(work, options); });
    }
    db::Results write(const db::RunOptions& options, std::span<const db::Call> calls) const {
        if (calls.empty()) return {};
        return transact(options, [&](db::Transaction& in) { return in.finish(calls); });
    }

    // Returns the expiry of a lease that starts at `begin`. It is rounded up to the column's
    // precision, because settlements compare it with the stored value.
    [[nodiscard]] Timestamp lease_expiry(Timestamp begin) const {
        return table.time(Role::locked_until).round_up(begin + lease);
    }

    // Returns when a job that is delayed now will be due, at the precision of due_at.
    [[nodiscard]] Timestamp due_time(std::chrono::microseconds delay) const {
        const Timestamp now = clock.now();
        return delay.count() > 0 ? table.time(Role::due_at).round_up(now + delay) : now;
    }

    [[nodiscard]] db::RunOptions limits() const { return {.isolation = table.isolation()}; }

    // The name of a job's FIFO group.
    [[nodiscard]] const std::string& group_of(const Content& job) const {
        return table.ordered_by_key() ? job.partition_key.value() : job.queue;
    }

    // The subscription's name in errors and logs.
    [[nodiscard]] const std::string& subscription() const noexcept {
        return name.empty() ? table.name() : name;
    }

    [[nodiscard]] Inputs inputs(const Filter& filter = {}) const {
        Inputs inputs;
        inputs.queue = name;
        inputs.subscription_queue = name;
        inputs.now = clock.now();
        inputs.destination = dead_letter;
        if (filter.key) inputs.key = *filter.key;
        inputs.excluded = filter.excluded_jobs;
        inputs.suspects_above = filter.suspects_above;
        inputs.max_bytes = filter.max_bytes;
        inputs.partition_keys = filter.excluded_keys;
        if (!filter.excluded_fifo_groups.empty())
            inputs.held_fifo_groups = dialect.list_of(filter.excluded_fifo_groups);
        inputs.priorities = priorities->list();
        inputs.chosen_ids = filter.chosen_ids;
        inputs.oldest_lease = filter.oldest_lease;
        return inputs;
    }

    [[nodiscard]] Error located(const Error& error, std::optional<Id> row = std::nullopt) const {
        return error.at(table.name(), subscription(), std::move(row));
    }
};

} // namespace rowq::detail::claim

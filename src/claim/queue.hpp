// The queue that a subscription reads: its table, settings and prepared statements.
#pragma once

#include "claim/table_gate.hpp"
#include "db/database.hpp"
#include "query/prepared.hpp"
#include "sql/dialect.hpp"
#include "table/description.hpp"

#include <rowq/clock.hpp>
#include <rowq/error.hpp>

#include <array>
#include <atomic>
#include <chrono>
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
using query::Prepared;
using query::read_claimed;

struct QueueStatements {
    std::vector<Prepared> before_claim;
    Prepared claim;
    Prepared claim_behind;
    Prepared claim_found;
    std::vector<Prepared> lock_next;
    Prepared candidates;
    Prepared candidates_behind;
    Prepared next_priority;
    Prepared still_due;
    Prepared take;
    Prepared taken;
    Prepared free_groups;
    Prepared free_groups_behind;
    Prepared free_group;
    Prepared due_heads;
    bool claims_found_groups = false;
    Prepared last_group;
    Prepared ack;
    Prepared ack_many;
    Prepared ack_found;
    Prepared retry;
    Prepared retry_after;
    Prepared release;
    Prepared release_later;
    std::vector<Prepared> dead_letter;
    Prepared look;
    Prepared renew;
    Prepared renewable;
    Prepared tokens;
    Prepared due_groups;
    Prepared unfinished;
    Prepared unreadable;
    Prepared unlock;
    Prepared passed_over;

    // Statements from CustomSql.
    std::array<Prepared, 5> custom; // settlements by Outcome::Kind; empty: use the built-in one
    Prepared custom_renew;
    Prepared fetch; // loads job contents separately from the claim
};

// The partition keys that claims skip because the subscription already holds jobs for them, encoded
// as a list for the SQL dialect. Thread safe.
class PassedKeys {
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

struct Queue {
    db::Database& database;
    const sql::Dialect& dialect;
    const Clock& clock;
    Table table;
    std::string group; // the queue's name; empty: the subscription reads the whole table
    std::string dead_letter;
    std::chrono::milliseconds lease;
    std::size_t batch; // maximum number of jobs per handler call
    QueueStatements statements;
    // Shared by all of the broker's subscriptions to this table.
    std::shared_ptr<TableGate> gate = std::make_shared<TableGate>();

    std::shared_ptr<PassedKeys> passed_keys = std::make_shared<PassedKeys>();
    std::shared_ptr<ClaimExclusions> exclusions = std::make_shared<ClaimExclusions>();
    // Set before each lease claim; see Parameter::suspect_threshold. 0: none.
    std::shared_ptr<std::atomic<int>> suspect_threshold = std::make_shared<std::atomic<int>>(0);

    std::chrono::microseconds lease_step{1}; // precision of the locked_until column

    // The earliest expiry among the leases of this subscription's unsettled jobs; written by its
    // LeaseSet. Claims take over only leases that expired earlier, and so never their own.
    std::shared_ptr<std::atomic<Timestamp>> oldest_lease =
        std::make_shared<std::atomic<Timestamp>>(Timestamp::max());

    std::shared_ptr<SchemaTracker> schema = {}; // set by open_queue()

    // Returns the expiry of a lease that starts at `begin`. It is truncated to the column's
    // precision, because settlements compare it with the stored value.
    [[nodiscard]] Timestamp end_of_lease(Timestamp begin) const {
        const Timestamp end = begin + lease;
        return end - end.time_since_epoch() % lease_step;
    }

    [[nodiscard]] db::Limits limits() const { return {.isolation = table.isolation()}; }

    // The subscription's name in errors and logs.
    [[nodiscard]] const std::string& subscription() const noexcept {
        return group.empty() ? table.name() : group;
    }

    // The statements of one claim. The last one returns the claimed rows. `first` is an optional
    // statement that selects the FIFO groups to claim from.
    using ClaimCalls = SmallVector<db::Call, 4>;
    [[nodiscard]] ClaimCalls calls(
        const Prepared& claim, const Inputs& inputs, std::optional<db::Call> first = {}) const {
        ClaimCalls calls;
        if (first) calls.push_back(std::move(*first));
        for (const auto& statement : statements.before_claim)
            calls.push_back(statement.call(inputs));
        calls.push_back(claim.call(inputs));
        return calls;
    }

    // Returns the claim statement that starts after `behind`, or at the head if that is empty.
    [[nodiscard]] const Prepared& claim_from(const std::optional<Position>& behind) const noexcept {
        return behind ? statements.claim_behind : statements.claim;
    }

    [[nodiscard]] Inputs inputs() const {
        Inputs inputs;
        inputs.group = group;
        inputs.queue = group;
        inputs.now = clock.now();
        inputs.oldest_lease = *oldest_lease;
        inputs.destination = dead_letter;
        if (table.keyed()) inputs.partition_keys = passed_keys->list();
        inputs.excluded = exclusions->get();
        return inputs;
    }

    [[nodiscard]] Error located(const Error& error, std::optional<Id> row = std::nullopt) const {
        return error.at(table.name(), subscription(), std::move(row));
    }
};

} // namespace rowq::detail::claim

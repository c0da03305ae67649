// Claims jobs by lease and passes their outcomes to the Settler.
#include "claim/lease/lease_claims.hpp"

#include "claim/candidates.hpp"
#include "claim/detached_claim.hpp"
#include "claim/fifo/heads.hpp"
#include "claim/fifo/round_robin_cursor.hpp"
#include "claim/lease/lease_renewer.hpp"
#include "claim/settle/settlement.hpp"
#include "claim/settle/settler.hpp"
#include "claim/shared_claim_cursor.hpp"
#include "claim/unclaimable_rows.hpp"
#include "db/retrying.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <iterator>
#include <map>
#include <mutex>
#include <utility>

namespace rowq::detail::claim {

namespace {

// Claims leave the pool's last connection to settlements and renewals. They skip locked rows, so
// the lock timeout applies to table locks.
constexpr db::Limits claim_limits{.lock = std::chrono::milliseconds(250), .spare = true};

class HeldByLease final : public DetachedClaim {
public:
    HeldByLease(Content&& c, const Queue& queue, LeaseRenewer::LeaseSet& l)
        : DetachedClaim(std::move(c), queue), leases(l) {}
    ~HeldByLease() override { leases.forget(number); }
    bool ended(Timestamp now) override { return first_end <= now && leases.ended(number, now); }

    LeaseRenewer::LeaseSet& leases;
    Timestamp first_end; // the expiry written by the claim, before any renewal
    LeaseTable::Number number = 0;

private:
    // Suspends renewal while the handler holds SQLite's write lock. A renewal would block, and no
    // other worker can claim the row meanwhile.
    void before_others_wait() override { static_cast<void>(leases.begin_settling(number)); }
};

// Mirrors the condition under which the claim statement counts no attempt.
void mark_spared(std::vector<ClaimedRow>& rows, int suspect_threshold) {
    if (suspect_threshold == 0) return;
    for (auto& row : rows)
        row.content.attempt_spared =
            row.content.lease_expired && row.content.attempt >= suspect_threshold;
}

class LeaseClaims final : public Claims {
public:
    LeaseClaims(const Queue& queue, Settler& settler, LeaseRenewer& renewer, Reports reports)
        : queue_(queue),
          refused_heads_(queue, claim_limits, reports.error, round_),
          refused_(queue, claim_limits, reports.error),
          reports_(std::move(reports)),
          leases_(renewer, queue, reports_),
          outcomes_(settler, queue, reports_, &leases_) {}

    Claimed claim(std::size_t n, std::stop_token stop) override;
    std::size_t max_prefetch() const noexcept override { return SIZE_MAX; }
    void settle(Finished finished, bool flush_now) override;
    void settle_batch(std::vector<Finished> batch, bool flush_now) override;
    void release(Held& held, bool unstarted) override;
    void wake(std::string_view) override { cursor_.freed(); }
    void abandon() noexcept override {
        leases_.abandon();
        outcomes_.abandon();
    }

private:
    using Ask = Candidates::Ask;

    using Behind = std::optional<Position>; // start after this position; empty: at the head

    [[nodiscard]] Inputs inputs_now() const;
    [[nodiscard]] std::vector<ClaimedRow> take(const Behind& behind, std::size_t n);
    void read_and_take(
        const Ask& ask, const Behind& behind, std::size_t n, std::vector<ClaimedRow>& rows) const;
    [[nodiscard]] std::vector<ClaimedRow> take_heads(std::size_t n);
    void read_taken(std::vector<ClaimedRow>& rows);
    void return_unread(const std::vector<ClaimedRow>& rows) noexcept;
    [[nodiscard]] Inputs inputs_of(const std::vector<ClaimedRow>& rows) const;
    [[nodiscard]] std::vector<ClaimedRow> read(Candidates& due, std::size_t n) const;
    void take(std::vector<ClaimedRow>& rows, Inputs inputs, const Ask& ask) const;
    [[nodiscard]] bool is_taken(const ClaimedRow& row, const Ask& ask) const;
    [[nodiscard]] Claimed keep(std::vector<ClaimedRow> rows, bool full);
    void refuse_late(const std::vector<ClaimedRow>& rows);
    void release(const Content& job, Timestamp token, bool unstarted);

    const Queue& queue_;
    std::mutex turn_; // serializes claims, which would otherwise contend for the same rows
    SharedClaimCursor cursor_{queue_};
    RoundRobinCursor round_{queue_};
    UnclaimableHeads refused_heads_;
    UnclaimableRows refused_; // guarded by turn_
    const Reports reports_;
    LeaseRenewer::LeaseSet leases_;
    Settler::SettleQueue outcomes_; // declared last: pending outcomes refer to leases_
};

// Reads the clock for a claim. Call after acquiring the connection, so that waiting for it does not
// shorten the lease.
Inputs LeaseClaims::inputs_now() const {
    auto inputs = queue_.inputs();
    inputs.expiry = queue_.end_of_lease(inputs.now);
    inputs.suspect_threshold = *queue_.suspect_threshold;
    refused_.skipped().exclude_from(inputs);
    return inputs;
}

Inputs LeaseClaims::inputs_of(const std::vector<ClaimedRow>& rows) const {
    std::vector<Id> ids;
    for (const auto& row : rows) ids.push_back(row.content.id);
    Inputs inputs;
    inputs.ids = queue_.dialect.list_of(ids);
    return inputs;
}

std::vector<ClaimedRow> LeaseClaims::take(const Behind& behind, std::size_t n) {
    std::vector<ClaimedRow> rows;
    if (queue_.statements.claim.empty()) {
        const auto work = [&](db::Transaction& transaction) {
            const auto ask = [&](const db::Call& call) {
                return std::move(transaction.run(std::span(&call, 1)).front());
            };
            for (const auto& statement : queue_.statements.before_claim)
                static_cast<void>(ask(statement.call(queue_.inputs())));
            read_and_take(ask, behind, n, rows);
            return transaction.finish({});
        };
        db::retrying(queue_.database, [&] { return queue_.database.transact(work, claim_limits); });
        if (!queue_.statements.taken.empty() && !rows.empty()) read_taken(rows);
        return rows;
    }
    const auto& claim = queue_.claim_from(behind);
    Timestamp now;
    const auto work = [&](db::Transaction& transaction) {
        auto inputs = inputs_now();
        now = inputs.now;
        inputs.limit = static_cast<std::int64_t>(n);
        inputs.behind = behind ? &*behind : nullptr;
        return transaction.finish(queue_.calls(claim, inputs));
    };
    auto found = std::move(db::retrying(queue_.database, [&] {
                               return queue_.database.transact(work, claim_limits);
                           }).back());
    add_leased(rows, claim.statement(), found, now);
    mark_spared(rows, *queue_.suspect_threshold);
    return rows;
}

// Selects rows and leases them in separate statements, for databases where a single statement is
// slow or impossible.
void LeaseClaims::read_and_take(
    const Ask& ask, const Behind& behind, std::size_t n, std::vector<ClaimedRow>& rows) const {
    const auto inputs = inputs_now();
    Candidates due(queue_, ask, behind);
    due.exclude(refused_.skipped());
    rows.clear(); // discard the results of a rolled-back try
    while (rows.size() < n) {
        auto found = read(due, n - rows.size());
        if (found.empty()) return;
        take(found, inputs, ask);
        if (rows.empty())
            rows = std::move(found);
        else
            std::move(found.begin(), found.end(), std::back_inserter(rows));
    }
}

// For subscriptions to all FIFO groups: finds groups with a claimable head and leases those heads.
// Skips any that turn out to be unavailable.
std::vector<ClaimedRow> LeaseClaims::take_heads(std::size_t n) {
    std::vector<ClaimedRow> rows;
    const auto work = [&](db::Transaction& transaction) {
        rows.clear();
        const Ask ask = [&](const db::Call& call) {
            return std::move(transaction.run(std::span(&call, 1)).front());
        };
        const auto inputs = inputs_now();
        const auto& statements = queue_.statements;
        const Ask look_and_claim = [&](const db::Call& look) {
            auto results = transaction.run(queue_.calls(statements.claim, inputs, look));
            auto& heads = results.back();
            add_leased(rows, statements.claim.statement(), heads, inputs.now);
            return std::move(results.front());
        };
        RoundRobinCursor::Way way(round_, statements.claims_found_groups ? look_and_claim : ask);
        while (rows.size() < n) {
            const auto groups = way.next(n - rows.size());
            if (groups.empty()) break;
            way.end_here();
            if (statements.claims_found_groups) continue;
            auto heads = read_heads(queue_, transaction, way, groups, inputs);
            if (statements.claim.empty() && !heads.empty()) take(heads, inputs, ask);
            std::move(heads.begin(), heads.end(), std::back_inserter(rows));
        }
        return transaction.finish({});
    };
    db::retrying(queue_.database, [&] { return queue_.database.transact(work, claim_limits); });
    if (!queue_.statements.taken.empty() && !rows.empty()) read_taken(rows);
    return rows;
}

// Loads the contents of newly leased rows. Removes rows whose update a trigger ignored.
void LeaseClaims::read_taken(std::vector<ClaimedRow>& rows) {
    auto inputs = inputs_of(rows);
    inputs.expiry = rows.front().token.value();
    const auto& taken = queue_.statements.taken;
    db::Result found;
    try {
        found = query::ask(queue_.database, taken, inputs);
    } catch (...) {
        return_unread(rows);
        throw;
    }
    std::map<Id, Content> contents;
    for (std::size_t i = 0; i < found.rows(); ++i) {
        auto content = read_claimed(taken.statement(), found, i).content;
        contents.emplace(content.id, std::move(content));
    }
    std::erase_if(rows, [&](ClaimedRow& row) {
        const auto place = contents.find(row.content.id);
        if (place == contents.end()) return true;
        Content& content = place->second;
        content.lease_expired = row.content.lease_expired;
        content.attempt_spared = row.content.attempt_spared;
        if (content.attempt_spared) content.attempt = row.content.attempt;
        row.content = std::move(content);
        return false;
    });
}

// Releases rows whose contents could not be loaded and refunds their attempts. If that fails too,
// the jobs are redelivered when their leases expire.
void LeaseClaims::return_unread(const std::vector<ClaimedRow>& rows) noexcept try {
    for (const auto& row : rows) release(row.content, row.token.value(), true);
} catch (...) {
    return;
}

std::vector<ClaimedRow> LeaseClaims::read(Candidates& due, std::size_t n) const {
    std::vector<ClaimedRow> rows;
    while (rows.size() < n) {
        auto page = due.next(static_cast<std::int64_t>(n - rows.size()));
        if (page.rows() == 0) break;
        rows.reserve(rows.size() + page.rows());
        for (std::size_t i = 0; i < page.rows(); ++i)
            rows.push_back(read_claimed(queue_.statements.candidates.statement(), page, i));
    }
    return rows;
}

void LeaseClaims::take(std::vector<ClaimedRow>& rows, Inputs inputs, const Ask& ask) const {
    for (auto& row : rows) row.token = inputs.expiry;
    mark_spared(rows, inputs.suspect_threshold);
    inputs.ids = inputs_of(rows).ids;
    const auto taken = ask(queue_.statements.take.call(inputs));
    if (taken.affected == static_cast<std::int64_t>(rows.size())) return;
    std::erase_if(rows, [&](const ClaimedRow& row) { return !is_taken(row, ask); });
}

// Checks that the lease was written; a trigger may have ignored the update.
bool LeaseClaims::is_taken(const ClaimedRow& row, const Ask& ask) const {
    Inputs inputs;
    inputs.id = row.content.id;
    const auto& look = queue_.statements.look;
    auto found = ask(look.call(inputs));
    return found.rows() > 0 && read_claimed(look.statement(), found, 0).token == row.token;
}

// A short claim that started at the cursor may have missed rows at the head. It is therefore
// reported as full, or repeated from the head if it found nothing.
Claimed LeaseClaims::claim(std::size_t n, std::stop_token stop) {
    if (queue_.table.all_groups()) {
        auto rows = queue_.gate->pass([&] {
            return refused_heads_.pass(n, [&](std::size_t most) { return take_heads(most); });
        });
        const bool full = rows.size() >= n;
        return keep(std::move(rows), full);
    }
    for (;;) {
        std::unique_lock turn(turn_);
        if (stop.stop_requested()) return {};
        auto begun = cursor_.begin();
        auto rows = queue_.gate->pass([&] {
            return refused_.pass(begun.behind(), n, [&](const auto& behind, std::size_t most) {
                return take(behind, most);
            });
        });
        const bool full = rows.size() >= n;
        if (full)
            begun.found(place_of(rows.back()));
        else
            begun.ended();
        turn.unlock();
        if (!rows.empty() || !begun.behind()) return keep(std::move(rows), full || begun.behind());
    }
}

Claimed LeaseClaims::keep(std::vector<ClaimedRow> rows, bool full) {
    refuse_late(rows);
    Claimed claimed;
    claimed.full = full;
    for (auto& row : rows) {
        if (!queue_.group.empty()) row.content.queue = queue_.group;
        auto held = std::make_unique<HeldByLease>(std::move(row.content), queue_, leases_);
        held->first_end = row.token.value();
        held->number = leases_.keep(held->content.id, held->first_end, held->signal);
        claimed.rows.push_back(std::move(held));
    }
    return claimed;
}

// Throws if the claim took so long that the lease, which is the same for all its rows, has already
// expired. First releases the rows that no other worker has claimed, and refunds their attempts.
void LeaseClaims::refuse_late(const std::vector<ClaimedRow>& rows) {
    if (rows.empty() || rows.front().token > queue_.clock.now()) return;
    for (const auto& row : rows) {
        if (row.has_id && row.token) release(row.content, *row.token, true);
    }
    throw Error(
        ErrorCode::database,
        fmt::format(
            "a claim took longer than the lease of {} ms, so its {} jobs were released "
            "without running: use longer leases, or check why the database is slow",
            queue_.lease.count(), rows.size()));
}

void LeaseClaims::settle(Finished finished, bool flush_now) {
    const auto number = static_cast<HeldByLease&>(*finished.held).number;
    if (finished.held->wrote()) {
        const auto release_held = [&](Held& held, bool unstarted) { release(held, unstarted); };
        if (settle_with_writes(
                queue_, reports_, finished, leases_.begin_settling(number), release_held))
            return;
        leases_.resume(number);
    }
    outcomes_.add({std::move(finished), {}, number}, flush_now);
}

void LeaseClaims::settle_batch(std::vector<Finished> batch, bool flush_now) {
    std::vector<Settler::SettleQueue::Arrival> outcomes;
    outcomes.reserve(batch.size());
    for (auto& finished : batch) {
        const auto number = static_cast<HeldByLease&>(*finished.held).number;
        outcomes.push_back({std::move(finished), {}, number});
    }
    outcomes_.add(std::move(outcomes), flush_now);
}

void LeaseClaims::release(Held& held, bool unstarted) {
    static_cast<HeldByLease&>(held).loan.reset();
    for (const auto token : leases_.begin_settling(static_cast<HeldByLease&>(held).number))
        release(held.content, token, unstarted);
}

void LeaseClaims::release(const Content& job, Timestamp token, bool unstarted) {
    auto inputs = queue_.inputs();
    inputs.id = job.id;
    inputs.token = token;
    const auto calls =
        unstarted ? settlement_calls(
                        queue_, job, {.kind = Outcome::Kind::retry, .unstarted = true}, token)
                  : SettlementCalls{queue_.statements.retry.call(inputs)};
    // After a lock timeout, the job is redelivered when its lease expires.
    const db::Limits limits{.lock = std::chrono::seconds(1)};
    static_cast<void>(queue_.database.write(calls, limits));
}

} // namespace

std::unique_ptr<Claims> lease_claims(
    const Queue& queue, Settler& settler, LeaseRenewer& renewer, Reports reports) {
    return std::make_unique<LeaseClaims>(queue, settler, renewer, std::move(reports));
}

} // namespace rowq::detail::claim

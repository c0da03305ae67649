// The lease claim strategy. A claim writes an expiry time into the row, and that value serves as
// the fencing token for renewals and the settlement.
#include "core/engine/claim/candidates.hpp"
#include "core/engine/claim/detached_claim.hpp"
#include "core/engine/claim/fifo/sequences.hpp"
#include "core/engine/claim/settle/settlement.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/sql/claims/key_survey.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <iterator>
#include <map>
#include <mutex>
#include <utility>

namespace rowq::detail::claim {

namespace {

class LeaseClaim final : public DetachedClaim {
public:
    LeaseClaim(Content&& c, const Queue& queue, LeaseSet& l)
        : DetachedClaim(std::move(c), queue), leases(l) {}
    ~LeaseClaim() override { leases.remove(lease); }
    bool ended(Timestamp now) override { return first_expiry <= now && leases.ended(lease, now); }
    bool may_be_taken(Timestamp now) override {
        return first_expiry <= now && leases.may_be_taken(lease, now);
    }

    LeaseSet& leases;
    Timestamp first_expiry; // the expiry written by the claim, before any renewal

private:
    // Suspends renewal while the handler holds SQLite's write lock. A renewal would block, and no
    // other worker can claim the row meanwhile.
    void before_write_lock() override { static_cast<void>(leases.begin_settling(lease)); }
};

// Appends the rows that a claim returned, except those whose lease a trigger prevented.
void append_leased(
    std::vector<ClaimedRow>& rows, const sql::ClaimQuery& claim, db::Result result, Timestamp now) {
    query::append_claimed(rows, claim.from_head, std::move(result));
    std::erase_if(rows, [&](const ClaimedRow& row) { return row.token <= now; });
}

// Whether the size of these jobs has ended their claim.
bool is_cut(std::span<const ClaimedRow> rows, const Filter& filter) noexcept {
    return query::bytes_of(rows) >= filter.max_bytes;
}

class LeaseClaims final : public DetachedClaims {
public:
    using DetachedClaims::DetachedClaims;

    ClaimResult claim(const ClaimRequest& request) override;
    ClaimResult claim_keys(const ClaimRequest& request, std::span<KeyShare> shares) override;
    std::size_t max_prefetch() const noexcept override { return SIZE_MAX; }
    void release(ClaimedJob& held, bool unstarted) override;
    void recover_expired_jobs(const Filter& filter) override;

    bool shares_transactions() const noexcept override;
    bool can_share_next_claim() const override;
    std::unique_ptr<SharedClaim> share_claim(const ClaimRequest& request) override;

private:
    using Plan = sql::LeasePlan;
    using Rows = std::vector<ClaimedRow>;
    class Shared;

    // A trigger that ignores the update of a row makes a claim empty. But most empty claims have only lost a
    // race, and the search for such a row costs a round trip.
    static constexpr std::size_t empty_claims_per_search = 4;

    // One transaction of a claim, and the rows that it has leased so far.
    struct ClaimTransaction {
        db::Transaction& transaction;
        const Filter& filter;
        Inputs inputs;
        Rows& rows;
        RunCall run = query::run_in(transaction);
        RunCalls run_all = [this](auto calls) { return transaction.run(calls); };

        [[nodiscard]] std::size_t bytes_left() const noexcept {
            return filter.max_bytes - std::min(query::bytes_of(rows), filter.max_bytes);
        }
        [[nodiscard]] bool wants_more(std::size_t n) const noexcept {
            return rows.size() < n && bytes_left() > 0;
        }
    };

    using ShareOf = std::map<Id, std::size_t>; // the index of each job's share

    // Leaves out the subscription's own leases and the blocked groups.
    [[nodiscard]] Filter narrowed(Filter filter) {
        filter.oldest_lease = leases_->oldest_expiry();
        if (fifo_group_cursor_)
            std::ranges::copy_if(
                blocked_fifo_groups_.ids(), std::back_inserter(filter.excluded_fifo_groups),
                [](const Id& name) { return is_text_id(rowq::to_string(name)); });
        return sparing_locked_out_leases(std::move(filter));
    }
    [[nodiscard]] Filter sparing_locked_out_leases(Filter filter) const;
    [[nodiscard]] Filter after_wait(const Filter& filter, runtime::Time since) const;
    template <class Step>
    [[nodiscard]] Rows lease(const Filter& asked, const Step& step);
    void lease_shares(
        const Plan::UpdateReturning& method, ClaimTransaction& tx, std::span<KeyShare> shares,
        ShareOf& share_of) const;
    void lease_shares(
        const Plan::SelectUpdate& method, ClaimTransaction& tx, std::span<KeyShare> shares,
        ShareOf& share_of) const;
    [[nodiscard]] std::map<std::size_t, ClaimedRow> lock_first_jobs(
        ClaimTransaction& tx, std::span<const KeyShare> shares) const;
    void lease_due(
        const Plan::UpdateReturning& method, ClaimTransaction& tx, const Cursor& cursor,
        std::size_t n) const;
    void lease_due(
        const Plan::SelectUpdate& method, ClaimTransaction& tx, const Cursor& cursor,
        std::size_t n) const;
    struct Heads {
        Rows rows;
        bool has_more = false; // some groups were not looked at
    };
    [[nodiscard]] Heads lease_heads(const Filter& filter, std::size_t n);
    [[nodiscard]] Heads lease_heads_scan_by_scan(
        const Plan::UpdateReturning& method, const Filter& filter, std::size_t n);
    void select_and_lease_heads(
        const Plan::SelectUpdate& method, ClaimTransaction& tx, std::size_t n);
    [[nodiscard]] Rows read_heads(
        const Plan::SelectUpdate& method, ClaimTransaction& tx, const RoundRobinCursor::Pass& pass,
        const std::vector<std::string>& groups) const;
    void write_leases(const Plan::SelectUpdate& method, ClaimTransaction& tx, Rows rows) const;
    [[nodiscard]] std::optional<ClaimResult> claim_ordered_batch(const ClaimRequest& request);
    [[nodiscard]] Rows lease_claimable(const Scan& scan, std::size_t& n);
    [[nodiscard]] std::optional<Id> first_candidate(const Scan& scan) const;
    [[nodiscard]] ClaimResult claim_heads(const ClaimRequest& request);
    void load_contents(const Plan::SelectUpdateRead& method, Rows& rows);
    void release_unread(const Rows& rows) noexcept;
    [[nodiscard]] std::string id_list(const Rows& rows) const;
    [[nodiscard]] ClaimResult to_jobs(std::vector<ClaimedRow> rows, bool full);
    void throw_if_expired(const std::vector<ClaimedRow>& rows);
    bool release(const Content& job, Timestamp token, bool unstarted); // true if the token matched

    const sql::LeasePlan& plan_ = std::get<sql::LeasePlan>(queue_.plan.claim);
    std::mutex claim_mutex_; // serializes claims, which would otherwise contend for the same rows
    SkippedRows blocked_fifo_groups_{
        queue_, {}}; // by name: the database rejects the lease of their head
    std::atomic<std::size_t> empty_claims_ = 0; // in a row
    std::atomic<Timestamp> last_recovery_{};
    std::atomic<bool> claims_keys_singly_ = false; // a trigger ignored an update of the last claim
};

std::string LeaseClaims::id_list(const Rows& rows) const {
    std::vector<Id> ids;
    for (const auto& row : rows) ids.push_back(row.content.id);
    return queue_.dialect.list_of(ids);
}

// A lock on the table has also blocked the renewals of other workers, so these get time to catch up. A claim may
// first meet the lock when it comes for an expired lease, so the lock is taken to be one lease older than that.
Filter LeaseClaims::sparing_locked_out_leases(Filter filter) const {
    constexpr std::chrono::seconds time_to_renew{2};
    if (const auto began = queue_.gate->lock_within(time_to_renew)) {
        const auto age = std::chrono::ceil<Timestamp::duration>(queue_.timeline.now() - *began);
        filter.oldest_lease =
            std::min(filter.oldest_lease, queue_.clock.now() - age - queue_.lease);
    }
    return filter;
}

// Call when a transaction has begun. With a single writer, it may have waited out a lock for that.
Filter LeaseClaims::after_wait(const Filter& filter, runtime::Time since) const {
    if (!queue_.dialect.capabilities().single_writer ||
        queue_.timeline.now() < since + claim_limits.lock)
        return filter;
    queue_.gate->record_wait(since);
    return sparing_locked_out_leases(filter);
}

// Runs one transaction, in which `step` leases rows by the method of the filter's plan.
template <class Step>
LeaseClaims::Rows LeaseClaims::lease(const Filter& asked, const Step& step) {
    Rows rows;
    const auto asked_at = queue_.timeline.now();
    const auto work = [&](db::Transaction& transaction) {
        rows.clear(); // discard the results of a rolled-back try
        const Filter filter = after_wait(asked, asked_at);
        // The clock is read only now, so that waiting for the connection does not shorten the
        // lease.
        ClaimTransaction tx{transaction, filter, queue_.inputs(filter), rows};
        tx.inputs.expiry = queue_.lease_expiry(tx.inputs.now);
        skipped_.exclude_from(tx.inputs);
        std::visit(
            [&](const auto& method) { step(method, tx); }, queue_.claim_plan<Plan>(filter).method);
        return db::Results();
    };
    queue_.transact(claim_limits, work);
    const auto* method = std::get_if<Plan::SelectUpdateRead>(&plan_.method);
    if (method != nullptr && !rows.empty()) load_contents(*method, rows);
    return rows;
}

void LeaseClaims::lease_due(
    const Plan::UpdateReturning& method, ClaimTransaction& tx, const Cursor& cursor,
    std::size_t n) const {
    tx.inputs.limit = static_cast<std::int64_t>(n);
    tx.inputs.cursor = cursor ? &*cursor : nullptr;
    ClaimCalls calls;
    append_claim(calls, method.claim, tx.inputs);
    auto results = tx.transaction.finish(calls);
    append_leased(tx.rows, method.claim, std::move(results.back()), tx.inputs.now);
}

void LeaseClaims::lease_due(
    const Plan::SelectUpdate& method, ClaimTransaction& tx, const Cursor& cursor,
    std::size_t n) const {
    for (const auto& statement : method.setup) tx.run(query::bind(statement, tx.inputs));
    if (!method.setup.empty()) tx.inputs.expiry = queue_.lease_expiry(queue_.clock.now());
    const auto& scan = queue_.claim_plan<Plan>(tx.filter).candidates.value();
    Candidates due(queue_, scan, tx.run, cursor, tx.filter);
    due.exclude(skipped_);
    while (tx.wants_more(n)) {
        auto found = due.take(n - tx.rows.size());
        if (found.empty()) break;
        write_leases(method, tx, std::move(found));
    }
    static_cast<void>(tx.transaction.finish({}));
}

// Sends the claims of all keys in one round trip.
void LeaseClaims::lease_shares(
    const Plan::UpdateReturning&, ClaimTransaction& tx, std::span<KeyShare> shares,
    ShareOf& share_of) const {
    const auto statement_for = [&](const KeyShare& share) -> const sql::Statement& {
        return std::get<Plan::UpdateReturning>(queue_.key_plan<Plan>(share.key).method)
            .claim.from_head;
    };
    std::vector<db::Call> calls;
    for (const auto& share : shares) {
        tx.inputs.key = share.key;
        tx.inputs.limit = static_cast<std::int64_t>(share.limit);
        calls.push_back(query::bind(statement_for(share), tx.inputs));
    }
    auto results = tx.transaction.finish(calls);
    for (std::size_t i = 0; i < shares.size(); ++i) {
        for (std::size_t n = 0; n < results[i].rows(); ++n) {
            auto row = read_claimed(statement_for(shares[i]), results[i], n);
            if (row.token <= tx.inputs.now) continue; // a trigger prevented the lease
            share_of[row.content.id] = i;
            tx.rows.push_back(std::move(row));
        }
    }
}

// On MySQL, serves the shares of one job with a single statement. The result has the index of each
// share that needs no statement of its own, with its job, or a row without an id if there is none.
std::map<std::size_t, ClaimedRow> LeaseClaims::lock_first_jobs(
    ClaimTransaction& tx, std::span<const KeyShare> shares) const {
    const auto* method = std::get_if<Plan::SelectUpdateRead>(
        &std::get<Plan>(queue_.key_plans.value().one_key).method);
    std::map<std::string, std::size_t> indexes;
    std::vector<Id> keys;
    for (std::size_t i = 0; method != nullptr && i < shares.size(); ++i) {
        const auto key = as_id(shares[i].key);
        if (!key || shares[i].limit > 1 || std::holds_alternative<Bytes>(shares[i].key)) continue;
        indexes[rowq::to_string(*key)] = i;
        keys.push_back(*key);
    }
    std::map<std::size_t, ClaimedRow> served;
    constexpr std::size_t worth_a_round_trip = 8;
    if (keys.size() < worth_a_round_trip) return served;
    tx.inputs.ids = sql::list_of_keys(queue_.dialect, keys);
    tx.inputs.limit = std::ssize(keys);
    const auto& statement = method->lock_heads.value();
    Rows rows;
    query::append_claimed(rows, statement, tx.run(query::bind(statement, tx.inputs)));
    for (auto& row : rows) {
        const auto index = indexes.find(row.key);
        const bool is_locked = row.seen > 0 && !row.has_id; // the key's next job may be free
        if (index != indexes.end() && !is_locked) served.emplace(index->second, std::move(row));
    }
    return served;
}

// Reads the candidates of all keys, on a server in one round trip, and leases them with one update.
// A collation may treat two of the keys as equal, so that both return the same rows.
void LeaseClaims::lease_shares(
    const Plan::SelectUpdate& method, ClaimTransaction& tx, std::span<KeyShare> shares,
    ShareOf& share_of) const {
    const auto scan_for = [&](std::size_t i) -> const sql::CandidateScan& {
        return queue_.key_plan<Plan>(shares[i].key).candidates.value();
    };
    std::vector<Rows> candidates(shares.size());
    auto firsts = lock_first_jobs(tx, shares);
    std::vector<db::Call> calls;
    std::vector<std::size_t> called;
    Filter filter = tx.filter;
    filter.excluded_jobs = tx.inputs.excluded;
    for (std::size_t i = 0; i < shares.size(); ++i) {
        filter.key = tx.inputs.key = shares[i].key;
        tx.inputs.limit = static_cast<std::int64_t>(shares[i].limit);
        if (const auto first = firsts.find(i); first != firsts.end()) {
            if (first->second.has_id) candidates[i].push_back(std::move(first->second));
        } else if (!queue_.dialect.capabilities().single_writer) {
            calls.push_back(query::bind(scan_for(i).from_head, tx.inputs));
            called.push_back(i);
        } else {
            candidates[i] =
                Candidates(queue_, scan_for(i), tx.run, {}, filter).take(shares[i].limit);
            filter.max_bytes -= std::min(query::bytes_of(candidates[i]), filter.max_bytes);
        }
    }
    auto pages = calls.empty() ? db::Results() : tx.transaction.run(calls);
    for (std::size_t n = 0; n < pages.size(); ++n)
        query::append_claimed(
            candidates[called[n]], scan_for(called[n]).from_head, std::move(pages[n]));
    Rows found;
    for (std::size_t i = 0; i < shares.size(); ++i) {
        for (auto& row : candidates[i]) {
            if (share_of.emplace(row.content.id, i).second) found.push_back(std::move(row));
        }
    }
    if (!found.empty()) write_leases(method, tx, std::move(found));
    static_cast<void>(tx.transaction.finish({}));
}

// For subscriptions to all FIFO groups: finds groups with a claimable head and leases those heads.
// Skips any that turn out to be unavailable.
LeaseClaims::Heads LeaseClaims::lease_heads(const Filter& filter, std::size_t n) {
    if (const auto* method = std::get_if<Plan::UpdateReturning>(&plan_.method))
        return lease_heads_scan_by_scan(*method, filter, n);
    const auto* reading = std::get_if<Plan::SelectUpdateRead>(&plan_.method);
    const auto& method = reading != nullptr ? *reading : std::get<Plan::SelectUpdate>(plan_.method);
    return {lease(filter, [&](const auto&, auto& tx) { select_and_lease_heads(method, tx, n); })};
}

// Each scan commits together with its leases, in one round trip. The first that finds jobs ends the claim, so that no
// later error can lose them.
LeaseClaims::Heads LeaseClaims::lease_heads_scan_by_scan(
    const Plan::UpdateReturning& method, const Filter& filter, std::size_t n) {
    Rows rows;
    RoundRobinCursor::Pass pass(*fifo_group_cursor_, filter, [&](auto fifo_group_scan) {
        db::Results results;
        rows = lease(filter, [&](const auto&, ClaimTransaction& tx) {
            ClaimCalls calls{fifo_group_scan.front()};
            append_claim(calls, method.claim, tx.inputs);
            results = tx.transaction.finish(calls);
            append_leased(tx.rows, method.claim, std::move(results.back()), tx.inputs.now);
        });
        return results;
    });
    while (rows.empty() && !pass.next(n).empty()) pass.save_position();
    return {std::move(rows), !pass.complete()};
}

void LeaseClaims::select_and_lease_heads(
    const Plan::SelectUpdate& method, ClaimTransaction& tx, std::size_t n) {
    RoundRobinCursor::Pass pass(*fifo_group_cursor_, tx.filter, tx.run_all);
    while (tx.wants_more(n)) {
        const auto groups = pass.next(n - tx.rows.size());
        if (groups.empty()) break;
        pass.save_position();
        auto heads = read_heads(method, tx, pass, groups);
        if (!heads.empty()) write_leases(method, tx, std::move(heads));
    }
    static_cast<void>(tx.transaction.finish({}));
}

// MySQL tries one statement for all groups. It misses any group with an expired lease, which looks
// busy until the lease is cleared. In that rare case, all heads are read again one by one.
LeaseClaims::Rows LeaseClaims::read_heads(
    const Plan::SelectUpdate& method, ClaimTransaction& tx, const RoundRobinCursor::Pass& pass,
    const std::vector<std::string>& groups) const {
    Rows heads;
    if (const auto* locking = std::get_if<Plan::SelectUpdateRead>(&plan_.method)) {
        auto inputs = tx.inputs;
        inputs.now = queue_.clock.now(); // must not be earlier than the time of the group scan
        inputs.queue = pass.scanned_after() ? Value{*pass.scanned_after()} : Value{Null{}};
        const bool is_listed = !tx.filter.fifo_groups.empty();
        inputs.ids = is_listed
                         ? sql::list_of_keys(queue_.dialect, pass.listed(groups))
                         : queue_.dialect.list_of(std::vector<Id>(groups.begin(), groups.end()));
        inputs.limit = std::ssize(groups);
        const auto& statement =
            (is_listed ? locking->lock_listed_heads : locking->lock_heads).value();
        query::append_claimed(heads, statement, tx.run(query::bind(statement, inputs)));
        if (heads.size() >= groups.size()) return heads;
        heads.clear();
    }
    const auto& head = plan_.candidates.value().from_head;
    // A single writer's heads come with their data, and its statements need no round trip.
    const std::size_t at_once = queue_.dialect.capabilities().single_writer ? 1 : groups.size();
    std::size_t bytes_left = tx.bytes_left();
    for (std::size_t first = 0; first < groups.size() && bytes_left > 0; first += at_once) {
        std::vector<db::Call> calls;
        for (const auto& group : std::span(groups).subspan(first, at_once)) {
            tx.inputs.queue = group;
            for (const auto& step : method.setup) calls.push_back(query::bind(step, tx.inputs));
            calls.push_back(query::bind(head, tx.inputs));
        }
        auto results = tx.transaction.run(calls);
        const std::size_t known = heads.size();
        for (auto i = method.setup.size(); i < results.size(); i += method.setup.size() + 1)
            query::append_claimed(heads, head, std::move(results[i]));
        bytes_left -= std::min(query::bytes_of(std::span(heads).subspan(known)), bytes_left);
    }
    return heads;
}

// Leases the candidates that fit, and adds them to the claim, except those whose update a trigger ignored.
void LeaseClaims::write_leases(
    const Plan::SelectUpdate& method, ClaimTransaction& tx, Rows rows) const {
    auto end = rows.begin();
    for (std::size_t left = tx.bytes_left(); end != rows.end() && left > 0; ++end) {
        end->token = tx.inputs.expiry;
        left -= std::min(end->bytes, left);
    }
    rows.erase(end, rows.end());
    tx.inputs.ids = id_list(rows);
    if (tx.run(query::bind(method.update, tx.inputs)).affected != std::ssize(rows)) {
        const auto& find_row = queue_.plan.inspection.find_row;
        std::erase_if(rows, [&](const ClaimedRow& row) {
            auto found = tx.run(query::bind(find_row, {.id = row.content.id}));
            return found.rows() == 0 || read_claimed(find_row, found, 0).token != row.token;
        });
    }
    if (tx.rows.empty())
        tx.rows = std::move(rows);
    else
        std::ranges::move(rows, std::back_inserter(tx.rows));
}

// Loads the contents of newly leased rows. Removes rows whose update a trigger ignored.
void LeaseClaims::load_contents(const Plan::SelectUpdateRead& method, Rows& rows) {
    const Inputs inputs{.expiry = rows.front().token.value(), .ids = id_list(rows)};
    std::map<Id, Content> contents;
    try {
        contents = query::read_jobs(queue_.database, method.read_jobs, inputs);
    } catch (...) {
        release_unread(rows);
        throw;
    }
    std::erase_if(rows, [&](ClaimedRow& row) {
        const auto found = contents.find(row.content.id);
        if (found == contents.end()) return true;
        Content& content = found->second;
        content.lease_expired = row.content.lease_expired;
        row.content = std::move(content);
        return false;
    });
}

// Releases rows whose contents could not be loaded and refunds their attempts. If that fails too,
// the jobs are redelivered when their leases expire.
void LeaseClaims::release_unread(const std::vector<ClaimedRow>& rows) noexcept try {
    for (const auto& row : rows) release(row.content, row.token.value(), true);
} catch (...) {
    return;
}

// Claims read only pending jobs, which are one ordered range of a status index. A running job whose
// lease has expired must therefore be made pending before it can be claimed.
void LeaseClaims::recover_expired_jobs(const Filter& filter) {
    constexpr std::chrono::milliseconds recovery_interval{500};
    if (!plan_.requeue_expired ||
        std::chrono::abs(queue_.clock.now() - last_recovery_.load()) < recovery_interval)
        return;
    const auto call = query::bind(*plan_.requeue_expired, queue_.inputs(narrowed(filter)));
    const auto requeue = [&] { return query::run_in(queue_.database, claim_limits)(call); };
    try {
        if (queue_.gate->run([&] { return db::retry_on_conflict(queue_.database, requeue); })
                .affected > 0)
            cursor_.request_rescan();
    } catch (const Error& error) {
        if (!is_rejected_update(queue_, error)) throw;
        const auto text = "jobs with an expired lease cannot be reset to pending: " + error.text();
        callbacks_.error(queue_.located(Error(error.code(), text, error.details())));
    }
    last_recovery_ = queue_.clock.now();
}

// One transaction serves all keys. If the database rejects or ignores the update of a row, the keys
// are claimed one by one, which gets past such rows.
ClaimResult LeaseClaims::claim_keys(const ClaimRequest& request, std::span<KeyShare> shares) {
    if (shares.size() == 1 || claims_keys_singly_.exchange(false))
        return Claims::claim_keys(request, shares);
    std::unique_lock lock(claim_mutex_);
    Filter filter = narrowed(request.filter);
    filter.key = shares.front().key;
    ShareOf share_of;
    Rows rows;
    bool rejected = false;
    try {
        rows = queue_.gate->run([&] {
            return lease(filter, [&](const auto& method, auto& tx) {
                share_of.clear();
                lease_shares(method, tx, shares, share_of);
            });
        });
    } catch (const Error& error) {
        if (!is_rejected_update(queue_, error)) throw;
        rejected = true;
    }
    lock.unlock();
    if (rows.empty() && (rejected || !share_of.empty())) return Claims::claim_keys(request, shares);
    for (const auto& row : rows) ++shares[share_of.at(row.content.id)].claimed;
    const bool was_cut = is_cut(rows, filter);
    const bool ignored = rows.size() < share_of.size() && !was_cut;
    claims_keys_singly_ = ignored;
    for (auto& share : shares)
        share.exhausted = share.claimed < share.limit && !ignored && !was_cut;
    return to_jobs(std::move(rows), false);
}

// Returns nothing if the database rejects or ignores the lease of a job. The caller then claims only
// heads, which finds the job at fault.
std::optional<ClaimResult> LeaseClaims::claim_ordered_batch(const ClaimRequest& request) {
    const Filter asked = narrowed(request.filter);
    const auto asked_at = queue_.timeline.now();
    const auto position = fifo_group_cursor_ ? fifo_group_cursor_->position() : std::nullopt;
    OrderedBatch batch;
    const auto work = [&](db::Transaction& transaction) {
        const Filter filter = after_wait(asked, asked_at);
        batch =
            lock_ordered_batch(queue_, fifo_group_cursor_, filter, request.limit, [&](auto calls) {
                return transaction.run(calls);
            });
        if (batch.rows.empty()) return transaction.finish({});
        auto inputs = queue_.inputs(filter);
        inputs.expiry = queue_.lease_expiry(inputs.now);
        inputs.ids = id_list(batch.rows);
        for (auto& row : batch.rows) row.token = inputs.expiry;
        return transaction.finish(
            ClaimCalls{query::bind(queue_.plan.sequences->lease.value(), inputs)});
    };
    try {
        const auto leased = queue_.gate->run([&] { return queue_.transact(claim_limits, work); });
        if (batch.rows.empty() || leased.front().affected == std::ssize(batch.rows))
            return batch.linked(to_jobs(std::move(batch.rows), false));
        release_unread(batch.rows);
    } catch (const Error& error) {
        if (!is_rejected_update(queue_, error)) throw;
    }
    if (fifo_group_cursor_)
        fifo_group_cursor_->move_to(position); // so that no group loses its turn
    return std::nullopt;
}

// If the database rejects the lease of a head, asks for ever fewer, until that head is the only one.
// Its group is then left out for a while, so that it blocks no other.
ClaimResult LeaseClaims::claim_heads(const ClaimRequest& request) {
    std::set<std::string> rejected;
    for (std::size_t n = request.limit; !request.stop.stop_requested();
         n = std::max<std::size_t>(n / 2, 1)) {
        const Filter filter = narrowed(request.filter);
        const auto position = fifo_group_cursor_->position();
        try {
            auto [rows, has_more] = queue_.gate->run([&] { return lease_heads(filter, n); });
            const bool full = has_more || rows.size() >= n || is_cut(rows, filter);
            return to_jobs(std::move(rows), full);
        } catch (const Error& error) {
            if (!is_rejected_update(queue_, error)) throw;
            fifo_group_cursor_->move_to(position); // so that no group loses its turn
            if (n > 1) continue;
            RoundRobinCursor::Pass pass(*fifo_group_cursor_, filter, [&](auto calls) {
                return queue_.database.write(calls, claim_limits);
            });
            const auto groups = pass.next(1);
            if (groups.empty() || !rejected.insert(groups[0]).second) break;
            pass.save_position();
            if (!blocked_fifo_groups_.add(groups[0], error) || !callbacks_.error) continue;
            const auto text = fmt::format(
                "the first row of FIFO group \"{}\" cannot be claimed, so the group is blocked: {}",
                groups[0], error.text());
            callbacks_.error(queue_.located(Error(error.code(), text, error.details())));
        }
    }
    return {};
}

// A claim that starts mid-queue and finds too few jobs may have missed earlier rows. So it asks for
// another claim (`full`), or repeats from the head at once if it found nothing.
ClaimResult LeaseClaims::claim(const ClaimRequest& request) {
    recover_expired_jobs(request.filter);
    std::size_t n = request.limit;
    if (queue_.plan.sequences) {
        if (auto batch = claim_ordered_batch(request)) return std::move(*batch);
        if (!fifo_group_cursor_) n = 1;
    }
    if (fifo_group_cursor_) return claim_heads(request);
    for (;;) {
        std::unique_lock lock(claim_mutex_);
        if (request.stop.stop_requested()) return {};
        const Filter filter = narrowed(request.filter);
        Scan scan(cursor_, filter);
        auto rows = queue_.gate->run([&] { return lease_claimable(scan, n); });
        const bool full = rows.size() >= n || is_cut(rows, filter);
        scan.finish(rows.empty() ? Cursor() : position_of(rows.back()), full);
        lock.unlock();
        if (!rows.empty() || !scan.is_partial())
            return to_jobs(std::move(rows), full || scan.is_partial());
    }
}

// The ordinary claim on PostgreSQL: what claim() does as long as nothing goes wrong.
class LeaseClaims::Shared final : public SharedClaim {
public:
    Shared(LeaseClaims& claims, const ClaimRequest& request)
        : claims_(claims),
          limit_(request.limit),
          is_paced_(request.is_paced),
          filter_(claims.narrowed(request.filter)) {}

    db::Call bind() override {
        auto inputs = claims_.queue_.inputs(filter_);
        inputs.expiry = claims_.queue_.lease_expiry(inputs.now);
        inputs.limit = static_cast<std::int64_t>(limit_);
        inputs.cursor = scan_.after() ? &*scan_.after() : nullptr;
        sent_at_ = inputs.now;
        ClaimCalls calls;
        append_claim(calls, query_, inputs);
        return std::move(calls.back());
    }

    ClaimResult receive(db::Result result, runtime::Duration time) override {
        Rows rows;
        append_leased(rows, query_, std::move(result), sent_at_);
        const bool full = rows.size() >= limit_ || is_cut(rows, filter_);
        scan_.finish(rows.empty() ? Cursor() : position_of(rows.back()), full, began_ + time);
        if (!rows.empty())
            claims_.empty_claims_ = 0;
        else if (!is_paced_)
            ++claims_.empty_claims_;
        return claims_.to_jobs(std::move(rows), full || scan_.is_partial());
    }

private:
    LeaseClaims& claims_;
    const sql::ClaimQuery& query_ = std::get<Plan::UpdateReturning>(claims_.plan_.method).claim;
    const std::size_t limit_;
    const bool is_paced_;
    const Filter filter_;
    Scan scan_{claims_.cursor_, filter_};
    const runtime::Time began_ = claims_.queue_.timeline.now();
    Timestamp sent_at_;
};

bool LeaseClaims::shares_transactions() const noexcept {
    const auto* method = std::get_if<Plan::UpdateReturning>(&plan_.method);
    const bool is_one_statement =
        method != nullptr && method->claim.setup.empty() && !plan_.requeue_expired;
    const bool is_custom = queue_.plan.custom.claim || queue_.plan.custom.fetch;
    return is_one_statement && !is_custom && !queue_.table.fifo() && !queue_.table.is_distributed();
}

// Only claim() gets past a row whose update the database rejects or ignores.
bool LeaseClaims::can_share_next_claim() const {
    const bool may_search = (empty_claims_ + 1) % empty_claims_per_search == 0;
    return shares_transactions() && !may_search && skipped_.empty() && !queue_.gate->locked();
}

std::unique_ptr<SharedClaim> LeaseClaims::share_claim(const ClaimRequest& request) {
    return std::make_unique<Shared>(*this, request);
}

// Leases up to `n` rows. If the database rejects the update of one, or seems to ignore it, sets `n` to
// 1 and skips rows until one can be leased. In a FIFO group, the row's error is thrown instead.
LeaseClaims::Rows LeaseClaims::lease_claimable(const Scan& scan, std::size_t& n) {
    std::optional<Error> rejection;
    const auto try_lease = [&]() -> Rows {
        try {
            rejection.reset();
            return lease(scan.filter(), [&](const auto& method, auto& tx) {
                lease_due(method, tx, scan.after(), n);
            });
        } catch (const Error& error) {
            if (queue_.table.fifo() || !is_rejected_update(queue_, error)) throw;
            rejection = error;
            return {};
        }
    };
    auto rows = try_lease();
    // The other methods notice an ignored update themselves, and go on to the next row.
    const auto* method =
        std::get_if<Plan::UpdateReturning>(&queue_.claim_plan<Plan>(scan.filter()).method);
    empty_claims_ = rows.empty() ? empty_claims_ + 1 : 0;
    const bool none_again =
        rows.empty() && (empty_claims_ % empty_claims_per_search == 0 || !skipped_.ids().empty());
    if (!rejection && !(none_again && method != nullptr && method->claim.after_cursor)) return rows;

    // After this many rows, the cause is unlikely to be the rows. The next claim gets further.
    constexpr int max_rejected = 100;
    // A row may also be missed because another claim has locked it for a moment.
    constexpr int min_misses = 3;
    n = 1;
    int rejected = 0, misses = 0;
    for (auto first = first_candidate(scan); first && (rows = try_lease()).empty();) {
        if (const auto tried = std::exchange(first, first_candidate(scan)); tried != first) {
            misses = 0;
        } else if (rejection || ++misses == min_misses) {
            skipped_.add(*first, rejection);
            if (rejection && ++rejected == max_rejected) throw Error(*rejection);
            first = first_candidate(scan);
            misses = 0;
        }
    }
    return rows;
}

std::optional<Id> LeaseClaims::first_candidate(const Scan& scan) const {
    const auto& plan = queue_.claim_plan<Plan>(scan.filter()).candidates.value();
    Candidates due(
        queue_, plan, query::run_in(queue_.database, claim_limits), scan.after(), scan.filter());
    due.exclude(skipped_);
    const auto found = due.take(1);
    return found.empty() ? std::nullopt : std::optional(found.front().content.id);
}

ClaimResult LeaseClaims::to_jobs(std::vector<ClaimedRow> rows, bool full) {
    throw_if_expired(rows);
    ClaimResult claimed;
    claimed.full = full;
    claimed.bytes = query::bytes_of(rows);
    for (auto& row : rows) {
        if (!queue_.name.empty()) row.content.queue = queue_.name;
        auto held = std::make_unique<LeaseClaim>(std::move(row.content), queue_, *leases_);
        held->first_expiry = row.token.value();
        held->lease = leases_->add(held->content.id, held->first_expiry, held->signal);
        claimed.rows.push_back(std::move(held));
    }
    return claimed;
}

// Throws if the claim took so long that the lease, which is the same for all its rows, has already
// expired. First releases the rows that no other worker has claimed, and refunds their attempts.
void LeaseClaims::throw_if_expired(const std::vector<ClaimedRow>& rows) {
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

void LeaseClaims::release(ClaimedJob& held, bool unstarted) {
    static_cast<LeaseClaim&>(held).pooled_transaction.reset();
    for (const auto token : leases_->begin_settling(static_cast<LeaseClaim&>(held).lease))
        if (release(held.content, token, unstarted)) return;
}

bool LeaseClaims::release(const Content& job, Timestamp token, bool unstarted) {
    const auto& retry = queue_.plan.settlement.retry.front(); // never the custom statement
    const auto calls = unstarted
                           ? release_calls(queue_, job, token)
                           : SettlementCalls{query::bind(retry, {.id = job.id, .token = token})};
    // After a lock timeout, the job is redelivered when its lease expires.
    const db::RunOptions limits{.lock = std::chrono::seconds(1)};
    return !changed_nothing(queue_.write(limits, calls));
}

} // namespace

std::unique_ptr<Claims> lease_claims(const ClaimContext& context) {
    return std::make_unique<LeaseClaims>(context);
}

} // namespace rowq::detail::claim

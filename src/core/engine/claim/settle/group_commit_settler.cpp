// Commits batches of outcomes, and isolates and retries those that fail.
#include "core/engine/claim/settle/group_commit_settler.hpp"

#include "core/engine/claim/custom_statements.hpp"
#include "core/engine/claim/detached_claim.hpp"
#include "core/engine/claim/fifo/follower_question.hpp"
#include "core/engine/claim/fifo/sequences.hpp"
#include "core/foundation/base/backoff.hpp"
#include "core/foundation/platform/threads.hpp"
#include "core/storage/db/conflict_retry.hpp"
#include "core/storage/query/bind.hpp"

#include <algorithm>
#include <exception>
#include <functional>
#include <iterator>
#include <set>
#include <system_error>
#include <utility>

namespace rowq::detail::claim {

using namespace std::chrono_literals;

namespace {

constexpr std::size_t max_batch_size = 1'000;
// Claims do not wait for the lock on another job's row, so a transaction that carries them gives up at once.
constexpr auto shared_lock_timeout = 10ms;
constexpr int max_lock_timeouts = 3; // per table and pass; beyond it, outcomes are postponed

// Maximum retry delay for rows that stay locked. Retries back off because each costs a query.
constexpr auto max_blocked_delay = 500ms;

bool is_unreachable(const Error& error) {
    return error.connection_lost() || error.retryable() || error.code() == ErrorCode::connect;
}

// Converts the current exception to an Error. Call from a catch block.
Error current_error() {
    try {
        throw;
    } catch (const Error& error) {
        return error;
    } catch (const std::exception& error) {
        return {ErrorCode::database, error.what()};
    }
}

bool has_dependent_writes(const Settlement& settlement) {
    return !settlement.effects.empty() || settlement.record;
}

Inputs listed_leases(
    const Queue& queue, std::span<const Id> ids, std::span<const Timestamp> tokens) {
    auto inputs = queue.inputs();
    inputs.limit = std::ssize(ids);
    inputs.ids = queue.dialect.list_of(ids);
    inputs.tokens = queue.dialect.list_of(ids, tokens, queue.table.time(Role::locked_until));
    return inputs;
}

const sql::SettlementPlan::ByList* list_statements_of(const Queue& queue) {
    return std::get_if<sql::SettlementPlan::ByList>(&queue.plan.settlement.batching);
}

bool is_listed_ack(const Queue& queue, const Settlement& settlement) {
    return !settlement.unstarted && !settlement.change &&
           custom_settlement(queue, settlement) == nullptr &&
           (settlement.kind == Outcome::Type::ack || settlement.kind == Outcome::Type::drop) &&
           list_statements_of(queue) != nullptr;
}

} // namespace

void SettlementBatch::clear(OnMiss on_miss) noexcept {
    on_miss_ = on_miss;
    count_ = 0;
    singles_.clear();
    acks_.clear();
    calls_.clear();
}

void SettlementBatch::add(
    std::size_t number, const Queue& queue, const Content& content, const Settlement& settlement,
    Timestamp token) {
    ++count_;
    const auto* by_list = list_statements_of(queue);
    if (!is_listed_ack(queue, settlement)) {
        if (on_miss_ == OnMiss::fail && by_list != nullptr)
            calls_.push_back(query::bind(
                by_list->lock_or_fail, listed_leases(queue, {&content.id, 1}, {&token, 1})));
        auto calls = settlement_calls(queue, content, settlement, token);
        singles_.push_back({number, calls.size()});
        std::move(calls.begin(), calls.end(), std::back_inserter(calls_));
        return;
    }
    auto found = std::find_if(acks_.begin(), acks_.end(), [&](const Acks& acks) {
        return acks.queue == &queue ||
               std::ranges::equal(
                   acks.steps, by_list->ack, {}, &sql::Statement::query, &sql::Statement::query);
    });
    if (found == acks_.end()) found = acks_.insert(acks_.end(), {&queue, by_list->ack, {}, {}, {}});
    found->numbers.push_back(number);
    found->ids.push_back(content.id);
    found->tokens.push_back(token);
}

std::vector<db::Call>& SettlementBatch::calls(std::vector<db::Call> more) {
    for (const auto& acks : acks_) {
        const auto inputs = listed_leases(*acks.queue, acks.ids, acks.tokens);
        calls_.push_back(query::bind(
            on_miss_ == OnMiss::fail ? list_statements_of(*acks.queue)->ack_or_fail
                                     : acks.steps.front(),
            inputs));
        for (const auto& step : acks.steps.subspan(1)) calls_.push_back(query::bind(step, inputs));
    }
    std::ranges::move(more, std::back_inserter(calls_));
    return calls_;
}

std::vector<bool> SettlementBatch::changed(db::Results results) const {
    std::vector<bool> changed(count_, true);
    std::size_t call = 0;
    for (const auto& single : singles_) {
        if (on_miss_ == OnMiss::fail) ++call;
        if (single.calls > 0) changed[single.number] = results.at(call).affected > 0;
        call += single.calls;
    }
    for (const auto& acks : acks_) {
        auto& result = results.at(call);
        call += acks.steps.size();
        const bool all = result.rows() == 1 && std::holds_alternative<Null>(result.at(0, 0));
        if (all || result.rows() == acks.ids.size()) continue;
        // Match the token too: the batch may also contain an ack from an older lease on the row.
        std::set<std::pair<Id, Timestamp>> settled;
        for (std::size_t i = 0; i < result.rows(); ++i) {
            auto row = query::read_claimed(acks.steps.front(), result, i);
            settled.emplace(std::move(row.content.id), row.token.value());
        }
        for (std::size_t i = 0; i < acks.ids.size(); ++i)
            changed[acks.numbers[i]] = settled.contains({acks.ids[i], acks.tokens[i]});
    }
    return changed;
}

// Releases the claim first, because the owner may immediately try to claim the next job with the
// same key.
void Settler::report_result(Item& item, const std::exception_ptr& failure) noexcept {
    if (!failure && acks_in_order(item)) item.held->sequence->acked = item.held->place + 1;
    item.held.reset();
    item.owner->settled(failure ? failure : item.out_of_turn);
}

Settler::Item Settler::SettleQueue::item_of(FinishedJob finished, Timestamp deadline) {
    const auto lease = static_cast<DetachedClaim&>(*finished.held).lease;
    Item item{std::move(finished), this, {}, lease};
    if (leases_ == nullptr) item.tokens.push_back(deadline);
    item.alone = confirms_token(queue_, item.settlement);
    item.slow = item.settlement.kind == Outcome::Type::dead_letter &&
                (item.alone || !queue_.table.moves_dead_letters_to_queue());
    ++pending_;
    return item;
}

void Settler::SettleQueue::add(std::span<FinishedJob> outcomes) {
    const auto deadline = leases_ == nullptr ? queue_.clock.now() + queue_.lease : Timestamp();
    const std::lock_guard lock(settler_.mutex_);
    for (auto& outcome : outcomes) {
        if (outcome.held) settler_.schedule(item_of(std::move(outcome), deadline));
    }
}

void Settler::add(std::span<Acks> acks) {
    const std::lock_guard lock(mutex_);
    for (auto& [source, jobs] : acks) {
        for (auto& job : jobs) schedule(source.item_of(std::move(job)));
    }
}

// An ack that would need more than the usual statement, or a wait for its renewal, cannot join the claims.
bool Settler::begin_sharing(Item& item) {
    const auto& queue = item.source->queue_;
    if (item.alone || list_statements_of(queue) == nullptr ||
        queue.table.isolation() > Isolation::read_committed)
        return false;
    item.tokens = item.source->leases_->try_begin_settling(item.lease);
    return !item.tokens.empty();
}

Settler::Items Settler::take_shareable(std::span<Acks> acks) {
    Items all, shareable;
    Lock lock(mutex_);
    for (auto& [source, jobs] : acks) {
        for (auto& job : jobs) all.push_back(source.item_of(std::move(job)));
    }
    lock.unlock();
    shareable.reserve(all.size());
    for (auto& item : all) {
        if (begin_sharing(item)) {
            shareable.push_back(std::move(item));
        } else {
            const std::lock_guard scheduling(mutex_);
            schedule(std::move(item));
        }
    }
    return shareable;
}

// This is only a first try. Whatever it does not settle goes to the lanes, which find out what is wrong.
std::optional<db::Results> Settler::commit_with_claims(
    const Queue& queue, std::span<Acks> acks,
    const std::function<std::vector<db::Call>()>& claims) {
    Items items = take_shareable(acks);
    std::vector<SettleQueue*> sources;
    for (const auto& item : items) sources.push_back(item.source);

    RecordWrites records;
    SettlementBatch batch;
    std::vector<bool> changed(items.size(), false);
    db::Results claimed;
    std::optional<Error> error;
    bool has_committed = false;
    try {
        using OnMiss = SettlementBatch::OnMiss;
        for (const auto& item : items) records.add(item.settlement.record);
        fill(batch, items, records.empty() ? OnMiss::report : OnMiss::fail);
        auto& calls = batch.calls(records.calls());
        const auto first_claim = std::ssize(calls);
        auto results =
            queue.transact({.lock = shared_lock_timeout}, [&](db::Transaction& transaction) {
                calls.erase(calls.begin() + first_claim, calls.end()); // those of an earlier try
                std::ranges::move(claims(), std::back_inserter(calls));
                return transaction.finish(calls);
            });
        has_committed = true;
        for (auto i = static_cast<std::size_t>(first_claim); i < results.size(); ++i)
            claimed.push_back(std::move(results[i]));
        changed = batch.changed(std::move(results));
    } catch (...) {
        error = current_error();
    }
    const bool has_no_reply = error && (error->connection_lost() || error->outcome_unknown() ||
                                        error->code() == ErrorCode::connect);
    if (error && error->cause() == ErrorCause::timeout) records.failed(*error);

    Pass pass{batch};
    for (std::size_t i = 0; i < items.size(); ++i) {
        if (changed[i]) {
            report_result(items[i], nullptr);
        } else if (has_no_reply) {
            retry_or_fail(items[i], *error, pass);
        } else {
            items[i].source->leases_->resume(items[i].lease);
            pass.retries.push_back(std::move(items[i]));
        }
    }
    items.clear(); // destroy the settled jobs outside the mutex
    const std::lock_guard lock(mutex_);
    end_pass(sources, std::move(pass.retries));
    if (has_no_reply) throw Error(*error);
    return has_committed ? std::optional(std::move(claimed)) : std::nullopt;
}

void Settler::SettleQueue::abandon() noexcept {
    abandoned_ = true;
    const std::lock_guard lock(settler_.mutex_);
    for (Lane* lane : {&settler_.fast_, &settler_.slow_}) {
        lane->next = Time::min();
        lane->arrived.notify_one();
    }
}

Settler::Settler(db::Database& database) : database_(database) { start(fast_); }

void Settler::start(Lane& lane) {
    if (!lane.thread.joinable())
        lane.thread = platform::start_thread("rowq-settler", [this, &lane] { run(lane); });
}

Settler::~Settler() {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
    fast_.arrived.notify_one();
    slow_.arrived.notify_one();
}

// Starts the thread for slow settlements. Returns false on SQLite (one writer) or if out of
// threads.
bool Settler::start_slow_lane() noexcept try {
    if (sql::capabilities_of(database_.kind()).single_writer) return false;
    start(slow_);
    return true;
} catch (const std::system_error&) {
    return false;
}

// Requires the mutex.
void Settler::schedule(Item item) {
    Lane& lane = item.slow && start_slow_lane() ? slow_ : fast_;
    if (item.retry_at < lane.next) lane.arrived.notify_one();
    lane.next = std::min(lane.next, item.retry_at);
    lane.waiting.push_back(std::move(item));
}

void Settler::finish(SettleQueue& source) noexcept {
    source.abandon();
    Lock lock(mutex_);
    pass_finished_.wait(lock, [&] { return source.pending_ == 0; });
}

void Settler::run(Lane& lane) {
    Lock lock(mutex_);
    while (!stopping_ || !lane.waiting.empty()) {
        if (lane.next <= database_.timeline().now())
            settle_waiting(lane, lock);
        else if (lane.next == Time::max())
            lane.arrived.wait(lock);
        else
            database_.timeline().deadline(lane.next).wait(lane.arrived, lock);
    }
}

void Settler::settle_waiting(Lane& lane, Lock& lock) {
    auto due = take_due(lane, lock);
    std::vector<SettleQueue*> sources;
    for (const auto& item : due) sources.push_back(item.source);
    lock.unlock();
    Pass pass{lane.batch};
    settle_due(due, pass);
    due.clear(); // destroy the settled jobs outside the mutex
    lock.lock();
    end_pass(sources, std::move(pass.retries));
}

void Settler::end_pass(std::span<SettleQueue* const> sources, Items retries) {
    for (auto* source : sources) --source->pending_;
    for (auto& item : retries) {
        ++item.source->pending_;
        schedule(std::move(item));
    }
    pass_finished_.notify_all();
}

// Removes the due outcomes from the lane and keeps the rest in order. Stops scanning after
// `max_batch_size`, because thousands may be waiting.
Settler::Items Settler::take_due(Lane& lane, Lock&) {
    const auto now = database_.timeline().now();
    Items due;
    due.reserve(std::min(lane.waiting.size(), max_batch_size));
    lane.next = Time::max();
    auto kept = lane.waiting.begin();
    auto item = lane.waiting.begin();
    for (; item != lane.waiting.end() && due.size() < max_batch_size; ++item) {
        if (item->retry_at <= now || item->source->abandoned_) {
            due.push_back(std::move(*item));
            continue;
        }
        lane.next = std::min(lane.next, item->retry_at);
        if (kept != item) *kept = std::move(*item);
        ++kept;
    }
    if (item != lane.waiting.end()) lane.next = Time::min();
    lane.waiting.erase(kept, item);
    return due;
}

// Postpones outcomes whose table is known to be locked, and settles the rest table by table. No
// transaction spans two tables, because they can lie on different nodes, of which one may fail.
void Settler::settle_due(std::span<Item> due, Pass& pass) {
    const auto closed = std::stable_partition(due.begin(), due.end(), [](const Item& item) {
        return item.source->abandoned_ || !item.source->queue_.gate->closed();
    });
    postpone({closed, due.end()}, pass);
    due = {due.begin(), closed};
    const auto table = [](const Item& item) {
        return std::string_view(item.source->queue_.table.name());
    };
    if (!std::ranges::is_sorted(due, {}, table)) std::ranges::stable_sort(due, {}, table);
    while (!due.empty()) {
        const auto end = std::ranges::upper_bound(due, table(due[0]), {}, table);
        settle_table({due.begin(), end}, pass);
        due = {end, due.end()};
    }
}

// Tries the outcomes of one table in one transaction. If that fails, settles each subscription
// separately, so that none waits for locks on another's rows. Outcomes that were blocked before run
// alone, so that they cannot fail a batch again.
void Settler::settle_table(std::span<Item> due, Pass& pass) {
    const auto kind = [](const Item& item) { return std::pair(item.alone, item.source); };
    if (!std::ranges::is_sorted(due, {}, kind)) std::ranges::stable_sort(due, {}, kind);
    const auto batchable = static_cast<std::size_t>(
        std::count_if(due.begin(), due.end(), [](const Item& item) { return !item.alone; }));
    const bool several = batchable > 0 && due[0].source != due[batchable - 1].source;
    const bool can_share = std::ranges::all_of(due.first(batchable), [&](const Item& item) {
        return item.source->queue_.table.isolation() == due[0].source->queue_.table.isolation();
    });
    if (several && can_share && !commit(due.first(batchable), pass)) due = due.subspan(batchable);
    while (!due.empty()) {
        const auto end = std::find_if(
            due.begin(), due.end(), [&](const Item& item) { return kind(item) != kind(due[0]); });
        const auto group = due.first(static_cast<std::size_t>(end - due.begin()));
        due = due.subspan(group.size());
        if (group[0].alone)
            settle_one_by_one(group, pass);
        else
            settle(group, pass);
    }
}

// Commits outcomes of one subscription. If the batch is rejected, bisects it, so that finding one
// bad row takes a logarithmic number of commits.
void Settler::settle(std::span<Item> items, Pass& pass) {
    if (items.size() == 1) return settle_alone(items[0], pass);
    if (out_of_lock_waits(items[0], pass)) return postpone(items, pass);
    const auto failure = commit(items, pass);
    if (!failure) return;
    if (failure->cause() == ErrorCause::lock_not_available) {
        const auto free = postpone_locked(items, std::make_shared<const Error>(*failure), pass);
        if (free.size() < items.size()) return free.empty() ? void() : settle(free, pass);
        // The lock is not on the jobs' own rows. Settle each job alone to see which ones it blocks.
        if (items[0].source->abandoned_) return settle_one_by_one(items, pass);
        for (auto& item : items) {
            item.alone = item.slow = true;
            retry_blocked(item, 0ms, pass);
        }
        return;
    }
    settle(items.first(items.size() / 2), pass);
    settle(items.subspan(items.size() / 2), pass);
}

// Settles each job in its own transaction, least recently tried first, because a pass allows only a
// few lock waits. Postpones jobs whose rows are still locked, unless their lease has expired.
void Settler::settle_one_by_one(std::span<Item> items, Pass& pass) {
    const auto known = std::stable_partition(items.begin(), items.end(), [](const Item& item) {
        return !item.locked || expired_while_blocked(item);
    });
    auto count = static_cast<std::size_t>(known - items.begin());
    if (count < items.size()) count += postpone_locked(items.subspan(count), nullptr, pass).size();
    items = items.first(count);
    std::stable_sort(items.begin(), items.end(), [](const Item& a, const Item& b) {
        return a.tried_at < b.tried_at;
    });
    for (auto& item : items) settle_alone(item, pass);
}

// Commits `items` in one transaction. Returns nothing if each was finished or scheduled for a
// retry. Otherwise returns the database's error, and the caller must find the item that caused it.
std::optional<Error> Settler::commit(std::span<Item> items, Pass& pass) {
    if (!are_in_turn(items)) return out_of_turn_error();
    std::vector<bool> committed;
    try {
        prepare_leases(items);
        committed = commit_batch(items, pass.batch);
    } catch (...) {
        auto error = current_error();
        const bool locked = error.cause() == ErrorCause::lock_not_available;
        if (locked) ++pass.lock_timeouts_of(items[0]).rows;
        if (!is_unreachable(error) || locked) {
            for (auto& item : items) {
                if (item.source->leases_ != nullptr) item.source->leases_->resume(item.lease);
            }
            return error;
        }
        for (auto& item : items) retry_or_fail(item, error, pass);
        return std::nullopt;
    }
    for (std::size_t i = 0; i < items.size(); ++i) {
        if (committed[i])
            report_result(items[i], nullptr);
        else
            settle_alone(items[i], pass);
    }
    return std::nullopt;
}

void Settler::fill(
    SettlementBatch& batch, std::span<const Item> items, SettlementBatch::OnMiss on_miss) {
    batch.clear(on_miss);
    for (std::size_t i = 0; i < items.size(); ++i)
        batch.add(
            i, items[i].source->queue_, items[i].held->content, items[i].settlement,
            items[i].tokens.front());
}

// Records, and the effects of acks, are too common to cost a second round trip. They are sent along, behind statements
// that fail if a lease is lost. Returns nothing if this does not apply or the database has rejected it. The caller then
// takes two steps, which tell what is wrong.
std::optional<std::vector<bool>> Settler::commit_in_one_step(
    std::span<const Item> items, const db::RunOptions& limits, SettlementBatch& batch) {
    const auto& first = items[0].source->queue_;
    RecordWrites records;
    EffectCalls effects;
    FollowerQuestion followers(first);
    for (const auto& item : items) {
        const auto& queue = item.source->queue_;
        // A trigger on PostgreSQL can ignore a change, which only the statement for acks notices. After a timeout,
        // two steps tell whether the effects or the records were slow.
        const bool may_have_effects = is_listed_ack(queue, item.settlement) && item.tries == 0;
        if (item.alone || list_statements_of(queue) == nullptr ||
            (!item.settlement.effects.empty() && !may_have_effects))
            return std::nullopt;
        records.add(item.settlement.record);
        effects.add(item.settlement.effects);
        followers.add(queue, item.held->content);
    }
    auto more = std::move(effects).finish();
    const bool has_effects = !more.empty();
    std::ranges::move(records.calls(), std::back_inserter(more));
    auto question = followers.call();
    if (question) more.push_back(std::move(*question));
    if (more.empty()) return std::nullopt;
    fill(batch, items, SettlementBatch::OnMiss::fail);
    try {
        auto results = first.write(limits, batch.calls(std::move(more)));
        if (question && !FollowerQuestion::has_found(results.back())) {
            for (const auto& item : items) item.owner->group_was_empty();
        }
        return batch.changed(std::move(results));
    } catch (const Error& error) {
        if (error.cause() == ErrorCause::timeout && !has_effects)
            records.failed(error); // the retry goes without them
        if (error.connection_lost() || error.outcome_unknown() ||
            error.code() == ErrorCode::connect)
            throw;
        return std::nullopt;
    }
}

std::vector<bool> Settler::commit_batch(std::span<const Item> items, SettlementBatch& batch) {
    auto limits = items.front().source->queue_.limits();
    limits.lock = settlement_lock_timeout;
    if (auto changed = commit_in_one_step(items, limits, batch)) return std::move(*changed);
    fill(batch, items, SettlementBatch::OnMiss::report);
    const auto& calls = batch.calls();
    // On a server, the statements themselves fail if an ack of a sequence misses its row.
    const auto needs_results = [&](const Item& one) {
        return has_dependent_writes(one.settlement) ||
               (sql::capabilities_of(database_.kind()).single_writer && acks_in_order(one));
    };
    if (std::ranges::any_of(items, needs_results))
        return commit_with_effects(items, limits, [&](db::Transaction& transaction) {
            auto changed = batch.changed(transaction.run(calls));
            for (std::size_t i = 0; i < items.size(); ++i) {
                if (!changed[i] && acks_in_order(items[i])) throw out_of_turn_error();
            }
            return changed;
        });
    return batch.changed(items[0].source->queue_.write(limits, calls));
}

// Tries each possible lease token. Returns true if one matched and the row was settled.
bool Settler::commit_alone(const Item& item, SettlementBatch& batch) {
    auto limits = item.source->queue_.limits();
    limits.lock = expired_while_blocked(item) ? max_blocked_delay : settlement_lock_timeout;
    if (const auto changed = commit_in_one_step({&item, 1}, limits, batch)) return changed->front();
    const auto& queue = item.source->queue_;
    const auto& job = item.held->content;
    return std::any_of(item.tokens.begin(), item.tokens.end(), [&](Timestamp token) -> bool {
        const bool is_custom = confirms_token(queue, item.settlement);
        const auto calls =
            is_custom ? SettlementCalls() : settlement_calls(queue, job, item.settlement, token);
        if (!is_custom && !has_dependent_writes(item.settlement))
            return !changed_nothing(queue.write(limits, calls));
        const auto change = [&](db::Transaction& transaction) {
            const auto run = query::run_in(transaction);
            return std::vector{
                is_custom ? settle_with_custom_sql(queue, job, item.settlement, token, run)
                          : !changed_nothing(transaction.run(calls))};
        };
        return commit_with_effects({&item, 1}, limits, change).front();
    });
}

std::vector<bool> Settler::commit_with_effects(
    std::span<const Item> items, const db::RunOptions& limits,
    const std::function<std::vector<bool>(db::Transaction&)>& change) {
    const auto& queue = items[0].source->queue_;
    std::vector<bool> changed;
    const auto work = [&](db::Transaction& transaction) {
        changed = change(transaction);
        EffectCalls effects;
        RecordWrites records;
        for (std::size_t i = 0; i < items.size(); ++i) {
            if (!changed[i]) continue;
            effects.add(items[i].settlement.effects);
            records.add(items[i].settlement.record);
        }
        return transaction.finish(std::move(effects).finish(), records.optional());
    };
    queue.transact(limits, work);
    return changed;
}

void Settler::settle_alone(Item& item, Pass& pass) {
    if (out_of_lock_waits(item, pass)) return postpone({&item, 1}, pass);
    const auto& queue = item.source->queue_;
    if (const auto& sequence = item.held->sequence; acks_in_order(item)) {
        const std::size_t turn = sequence->acked;
        if (turn < item.held->place && !sequence->unacked[turn]) return postpone({&item, 1}, pass);
        if (turn < item.held->place) {
            item.settlement = {.kind = Outcome::Type::retry, .unstarted = true};
            item.out_of_turn = std::make_exception_ptr(out_of_turn_error());
        }
    }
    item.tried_at = database_.timeline().now();
    try {
        prepare_leases({&item, 1});
        if (commit_alone(item, pass.batch)) return report_result(item, nullptr);
    } catch (const Error& error) {
        if (error.cause() == ErrorCause::lock_not_available) ++pass.lock_timeouts_of(item).rows;
        return retry_or_fail(item, error, pass);
    } catch (...) {
        return report_result(item, std::current_exception());
    }
    try {
        auto found = queue.database.read(find_row_calls(queue, item.held->content));
        report_result(item, resolve_unchanged(item, std::move(found)));
    } catch (const Error& error) {
        auto details = error.details();
        details.outcome_unknown = false; // the failed statement was only a read
        retry_or_fail(item, Error(error.code(), error.text(), std::move(details)), pass);
    } catch (...) {
        report_result(item, std::current_exception());
    }
}

// Decides the result of a settlement that changed no row; null means success.
//
// If an earlier commit's reply was lost, a missing token does not prove that it succeeded: a
// failover may have lost the claim or a renewal instead. A missing row does show that the job has
// ended, and while the lease is valid no other worker should have ended it. The earliest token
// counts, since an unconfirmed renewal may have failed.
std::exception_ptr Settler::resolve_unchanged(const Item& item, db::Results found_rows) {
    const auto& queue = item.source->queue_;
    const auto kind = item.settlement.kind;
    const Id& id = item.held->content.id;
    const bool row_exists = found_rows.front().rows() > 0;
    const Error unchanged = unchanged_error(queue, kind, id, std::move(found_rows), item.tokens);
    const bool lost =
        unchanged.code() == ErrorCode::lease_lost || unchanged.code() == ErrorCode::lock_lost;
    if (!lost || !item.outcome_unknown) return std::make_exception_ptr(unchanged);
    const auto end = *std::min_element(item.tokens.begin(), item.tokens.end());
    if (!row_exists && queue.clock.now() < end) return nullptr;
    Error::Details details;
    details.connection_lost = details.outcome_unknown = true;
    const Error error(
        ErrorCode::database,
        "the connection was lost before the commit was confirmed, and the row no longer has this "
        "worker's lease; either the outcome was saved or the job runs again",
        std::move(details));
    return std::make_exception_ptr(settlement_error(queue, error, kind, id));
}

// Retries or reports a failed settlement. A lock or an outage is waited out however long it lasts, because the
// fencing token protects a job that another worker has taken meanwhile. But a settlement that fails by itself would
// hold up all others for ever. So it is given up if it times out just after the database has extended its lease.
// SQLite has no outages, and there it is given up when its lease ends.
void Settler::retry_or_fail(Item& item, const Error& error, Pass& pass) {
    const auto& queue = item.source->queue_;
    const auto end = *std::max_element(item.tokens.begin(), item.tokens.end());
    const bool locked = error.cause() == ErrorCause::lock_not_available;
    item.outcome_unknown = item.outcome_unknown || error.outcome_unknown();
    // If the unconfirmed commit requeued the job, a claim in the same second has the same token.
    const auto kind = item.settlement.kind;
    const bool token_may_be_reused = item.outcome_unknown && kind != Outcome::Type::ack &&
                                     kind != Outcome::Type::drop &&
                                     queue.table.time(Role::locked_until).step >= 1s;
    const bool has_timed_out =
        error.cause() == ErrorCause::timeout && error.code() != ErrorCode::connect;
    const bool is_late = queue.dialect.capabilities().single_writer
                             ? queue.clock.now() >= end
                             : std::exchange(item.was_extended, false) && has_timed_out;
    if ((!locked && (!is_unreachable(error) || is_late)) || token_may_be_reused ||
        item.source->abandoned_) {
        auto details = error.details();
        details.outcome_unknown = item.outcome_unknown; // includes earlier tries
        const auto why = settlement_error(
            queue, Error(error.code(), error.text(), std::move(details)), item.settlement.kind,
            item.held->content.id);
        return report_result(item, std::make_exception_ptr(why));
    }
    item.alone = locked || item.outcome_unknown || confirms_token(queue, item.settlement);
    item.locked = locked ? std::make_shared<const Error>(error) : nullptr;
    ++item.tries;
    if (locked) {
        item.slow = true;
        return retry_blocked(
            item,
            expired_while_blocked(item) ? 1ms
                                        : std::min(max_blocked_delay, blocked_delay * item.tries),
            pass);
    }
    item.retry_at = database_.timeline().now() + Backoff{200ms, 2s}.delay(item.tries);
    pass.retries.push_back(std::move(item));
}

// Postpones the items whose rows are still locked, since waiting for each would delay all others,
// and returns the rest. All items are of one subscription. `locked` is the lock error of the
// batch; if it is null, each item's own is used.
std::span<Settler::Item> Settler::postpone_locked(
    std::span<Item> items, const std::shared_ptr<const Error>& locked, Pass& pass) {
    const SettleQueue& source = *items[0].source;
    if (std::holds_alternative<sql::SettlementPlan::RowByRow>(
            source.queue_.plan.settlement.batching) ||
        source.abandoned_)
        return items;
    std::vector<bool> row_locked;
    try {
        row_locked = are_locked(items);
    } catch (const Error& error) {
        if (error.cause() != ErrorCause::lock_not_available)
            return items; // the next commit handles the error if it persists
        pass.lock_timeouts_of(items[0]).table = true;
        postpone(items, pass);
        return {};
    }
    std::size_t free = 0;
    for (std::size_t i = 0; i < items.size(); ++i) {
        if (row_locked[i])
            retry_or_fail(items[i], locked ? *locked : *items[i].locked, pass);
        else if (free++ != i)
            items[free - 1] = std::move(items[i]);
    }
    return items.first(free);
}

// For each item, whether its row exists but is locked by another session. Throws if the whole table
// is locked.
std::vector<bool> Settler::are_locked(std::span<const Item> items) const {
    const auto& queue = items[0].source->queue_;
    const auto& lock_rows =
        std::get<sql::SettlementPlan::ByList>(queue.plan.settlement.batching).lock_rows;
    std::vector<Id> ids;
    for (const auto& item : items) ids.push_back(item.held->content.id);
    const std::array calls{query::bind(lock_rows, {.ids = queue.dialect.list_of(ids)})};
    auto limits = queue.limits();
    limits.lock = settlement_lock_timeout;
    std::set<Id> free;
    for (auto& found : queue.write(limits, calls)) {
        for (std::size_t i = 0; i < found.rows(); ++i)
            free.insert(read_claimed(lock_rows, found, i).content.id);
    }
    std::vector<bool> locked;
    std::vector<db::Call> lookups;
    for (const auto& item : items) {
        const Content& job = item.held->content;
        locked.push_back(!free.contains(job.id));
        if (locked.back())
            std::ranges::move(find_row_calls(queue, job), std::back_inserter(lookups));
    }
    if (lookups.empty()) return locked;
    const auto found_rows = queue.database.read(lookups);
    auto lookup = found_rows.begin();
    for (std::size_t i = 0; i < items.size(); ++i)
        if (locked[i]) locked[i] = (lookup++)->rows() > 0;
    return locked;
}

Settler::LockTimeouts& Settler::Pass::lock_timeouts_of(const Item& item) {
    return lock_timeouts[item.source->queue_.table.name()];
}

bool Settler::out_of_lock_waits(const Item& item, Pass& pass) {
    if (pass.lock_timeouts.empty() || item.source->abandoned_) return false;
    const auto& timeouts = pass.lock_timeouts_of(item);
    return timeouts.table || timeouts.rows > max_lock_timeouts;
}

void Settler::postpone(std::span<Item> items, Pass& pass) {
    for (auto& item : items) retry_blocked(item, blocked_delay, pass);
}

void Settler::retry_blocked(Item& item, std::chrono::milliseconds delay, Pass& pass) {
    if (item.source->leases_ != nullptr) item.source->leases_->resume(item.lease);
    const auto now = item.source->queue_.timeline.now();
    if (!item.warn_at) item.warn_at = now + std::chrono::seconds(1);
    if (now >= *item.warn_at &&
        (item.locked || !item.alone || item.source->queue_.gate->locked())) {
        item.warn_at = Time::max();
        LockWaitWarning(
            item.source->callbacks_, item.held->content.id, event_name(item.settlement.kind))
            .blocked();
    }
    item.retry_at = now + delay;
    pass.retries.push_back(std::move(item));
}

// True if a lock has also prevented renewal and the lease has expired. Other brokers can claim the
// job once the lock ends, so its settlement waits in the server's lock queue instead of polling.
bool Settler::expired_while_blocked(const Item& item) {
    const SettleQueue& source = *item.source;
    return item.locked && !source.abandoned_ && source.leases_ != nullptr &&
           !source.queue_.dialect.capabilities().single_writer &&
           source.leases_->ended(item.lease, source.queue_.clock.now());
}

// Suspends lease renewal for the coming commit and fetches the current fencing tokens. Leases that
// could expire while that commit waits for a lock are extended first.
void Settler::prepare_leases(std::span<Item> items) const {
    const auto margin = database_.max_lock_wait(settlement_lock_timeout);
    const auto needed_until = items.front().source->queue_.clock.now() + margin;
    std::map<LeaseSet*, std::vector<LeaseTable::Number>> expiring;
    for (auto& item : items) {
        auto* const leases = item.source->leases_;
        if (leases == nullptr) continue;
        item.tokens = leases->begin_settling(item.lease);
        if (item.tokens.front() < needed_until) expiring[leases].push_back(item.lease);
    }
    if (expiring.empty() || sql::capabilities_of(database_.kind()).single_writer) return;
    std::set<const LeaseSet*> extended;
    for (const auto& [leases, numbers] : expiring) {
        try {
            if (leases->extend(numbers, margin)) extended.insert(leases);
        } catch (const Error& error) {
            if (error.retryable()) throw; // otherwise the settlement itself may still succeed
        }
    }
    for (auto& item : items) {
        if (item.source->leases_ == nullptr) continue;
        item.tokens = item.source->leases_->begin_settling(item.lease);
        item.was_extended = extended.contains(item.source->leases_);
    }
}

} // namespace rowq::detail::claim

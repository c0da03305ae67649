#include "features/limits/limit_gate.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::limits {

using namespace std::chrono_literals;
using claim::ClaimRequest;
using claim::ClaimResult;

namespace {

bool reads_every_queue(const TableSpec& table) {
    return table.all_fifo_groups() && !table.ordered_by_key();
}

constexpr auto without_token = claim::ExcludedKeys::Reason::gate;

// Returns whether the limit concerns the subscription, and removes what it need not enforce.
bool fit_to(const claim::Queue& queue, const IsOwnQueue& is_own_queue, Limit& limit) {
    const TableSpec& table = queue.table;
    if (reads_every_queue(table) ? limit.queue == queue.dead_letter : !is_own_queue(limit.queue))
        return false;
    // Without batches, a FIFO group runs one job at a time anyway.
    if (table.fifo() && queue.batch == 1 &&
        (limit.per_partition_key || limit.partition_key || !table.ordered_by_key()))
        limit.concurrency.reset();
    return true;
}

Planner::Config planner_config(const claim::Queue& queue, std::chrono::milliseconds poll_interval) {
    const TableSpec& table = queue.table;
    return {
        .lease = queue.lease,
        .search_interval = std::min(poll_interval, Planner::recheck_interval),
        .reads_every_queue = reads_every_queue(table),
        .can_name_keys = queue.key_plans.has_value(),
        .may_overclaim =
            table.has_ordered_batches() || (table.has_custom_claim() && queue.batch == 1),
        .fair = table.fair(),
        .batches = queue.batch > 1,
        .weights = queue.key_weights,
        .seed = static_cast<std::uint32_t>(runtime::random_number())};
}

} // namespace

Limits select_limits(
    const claim::Queue& queue, std::vector<Limit> limits, const IsOwnQueue& is_own_queue,
    std::span<const std::string> with_own_limits) {
    const TableSpec& table = queue.table;
    std::vector<Limit> fitted;
    for (Limit& limit : limits) {
        if (fit_to(queue, is_own_queue, limit) && (limit.concurrency || limit.rate))
            fitted.push_back(std::move(limit));
    }
    for (const auto& name : with_own_limits) {
        const auto covers_its_keys = [&](const Limit& limit) {
            return limit.per_partition_key && (name.empty() || limit.queue == name);
        };
        if (std::ranges::none_of(fitted, covers_its_keys))
            fitted.push_back({name.empty() ? queue.name : name, true});
    }
    Limits selected;
    for (Limit& limit : fitted) {
        if (!limit.per_partition_key || table.keyed() || table.ordered_by_key()) {
            selected.all.push_back(std::move(limit));
            continue;
        }
        if (reads_every_queue(table)) selected.closed_queues.insert(limit.queue);
        selected.problem = fmt::format(
            "cannot enforce the per-key limit of {}, because the table's description has no "
            "partition key: add one, or remove the limit with \"rowq limit --delete\" and that "
            "limit's --queue",
            limit.queue.empty() ? "the table" : "queue " + printable(limit.queue));
    }
    return selected;
}

std::vector<Limit> fit_own_limits(
    const claim::Queue& queue, std::span<const Limit> changed, const IsOwnQueue& is_own_queue) {
    std::vector<Limit> fitted;
    for (Limit limit : changed) {
        if (fit_to(queue, is_own_queue, limit)) fitted.push_back(std::move(limit));
    }
    return fitted;
}

// Claims from the partition keys in turn, and searches for keys as needed.
class LimitGate::KeyTurns {
public:
    KeyTurns(LimitGate& owner, ClaimPlan& plan, const ClaimRequest& request)
        : owner_(owner), plan_(plan), request_(request) {}

    // The result is empty only after all keys were tried, because the subscription then idles.
    ClaimResult claim() && {
        const auto& turns = planner_.turns();
        if (!turns.empty() && turns.wants_keys() && !owner_.searches_.busy && !knows_all_keys()) {
            const IoTurn turn(owner_.searches_, lock_);
            add(next_keys(due_keys_.pace()));
        }
        take_turns();
        if (wants_jobs()) search_until_claimed();
        claimed_.full = !turns.empty() || !knows_all_keys();
        return std::move(claimed_);
    }

private:
    [[nodiscard]] bool wants_jobs() const {
        return claimed_.rows.empty() && !request_.stop.stop_requested();
    }
    // A claim that no limit has held back would not be repeated, so it relies on no earlier search.
    [[nodiscard]] bool knows_all_keys() const {
        return searched_all_ || (plan_.retry_at != Time::max() &&
                                 planner_.knows_all_keys(owner_.queue_.timeline.now()));
    }

    void search_until_claimed() {
        const IoTurn turn(owner_.searches_, lock_);
        take_turns(); // another claim may have searched in the meantime
        if (!wants_jobs() || knows_all_keys()) return;
        auto found = unlocked(lock_, [&] { return due_keys_.at_front(request_.filter); });
        searched_all_ = found.is_last;
        add(std::move(found));
        if (searched_all_) return take_turns();
        bool from_first_key = false;
        for (std::size_t count = due_keys_.pace(); !searched_all_ && wants_jobs();
             count = std::min(count * 4, DueKeys::max_step)) {
            from_first_key |= due_keys_.at_first_key();
            found = next_keys(count);
            searched_all_ = found.is_last && from_first_key;
            add(std::move(found));
            take_turns();
        }
    }

    [[nodiscard]] DueKeys::Found next_keys(std::size_t count) {
        const auto known = planner_.known_keys(plan_);
        return unlocked(lock_, [&] { return due_keys_.next(request_.filter, count, known); });
    }
    void add(DueKeys::Found found) {
        planner_.add_keys(plan_, std::move(found), searched_all_, owner_.queue_.timeline.now());
    }

    void take_turns() {
        while (wants_jobs() && !planner_.turns().empty()) {
            auto shares = planner_.next_turns(plan_, request_.limit);
            owner_.limiter_.reserve(lock_, plan_.allowance);
            planner_.fit_turns(plan_, shares);
            if (!shares.empty()) claim_shares(shares);
        }
    }

    void claim_shares(Planner::Shares& shares) try {
        const bool was_blocked = claimed_.blocked;
        claimed_ = unlocked(lock_, [&] { return owner_.strategy_.claim_keys(request_, shares); });
        claimed_.blocked |= was_blocked;
        planner_.end_turns(plan_, shares, claimed_);
    } catch (const Error&) {
        // Otherwise a key whose claims always fail would fail the claims of all others.
        planner_.turns().remove(shares.front().key);
        throw;
    }

    LimitGate& owner_;
    ClaimPlan& plan_;
    const ClaimRequest& request_;
    Planner& planner_ = owner_.planner_;
    DueKeys& due_keys_ = owner_.due_keys_.value();
    ClaimResult claimed_;
    bool searched_all_ = false; // this claim has found every key with due jobs
    Lock lock_{owner_.mutex_};
};

LimitGate::LimitGate(
    admission::ClaimSender& sender, const runtime::Runtime& runtime, HolderLocks& holder_locks,
    std::chrono::milliseconds poll_interval)
    : sender_(sender),
      planner_(planner_config(queue_, poll_interval)),
      limiter_(queue_, runtime, holder_locks, planner_.book(), mutex_) {
    if (queue_.key_plans) due_keys_.emplace(queue_, strategy_.key_watch());
    if (queue_.table.fair()) strategy_.key_watch().set_wanted(true);
}

Admitted LimitGate::claim(const Request& request, const Names& paused) {
    ClaimResult claimed;
    Lock lock(mutex_);
    auto plan = planner_.begin(request.limit, queue_.timeline.now(), paused);
    plan.allowance.lead = request.max_wait;
    auto& excluded = strategy_.excluded_keys();
    for (const auto& [key, until] : plan.without_token) excluded.set(without_token, key, until);
    plan.is_excluded_key = [&](const Value& key) {
        const auto text = excluded.size() > 0 ? as_text(key) : std::nullopt;
        return text && excluded.contains(*text, queue_.timeline.now());
    };
    try {
        // The question would read a bloated head, which the claim skips.
        const bool asks_first = planner_.needs_due_jobs(plan) && !strategy_.has_bloated_head();
        if (asks_first && !has_due_jobs(lock, request.filter)) plan.cancel();
        limiter_.reserve(lock, plan.allowance);
        planner_.fit_size(plan, queue_.timeline.now());
        if (plan.size > 0) claimed = unlocked(lock, [&] { return claim_jobs(plan, request); });
        planner_.ask_for(plan, claimed);
        limiter_.reserve(lock, plan.allowance);
    } catch (...) {
        static_cast<void>(admit(lock, plan, request, {}));
        lock.unlock();
        sender_.release(claimed);
        throw;
    }
    auto result = admit(lock, plan, request, std::move(claimed));
    if (plan.retry_at == Time::max()) return result;
    const bool found_jobs = !result.rows.empty() || !result.rejected.empty();
    if (found_jobs || has_due_jobs(lock, request.filter))
        planner_.wait_for_limit(plan, result, queue_.timeline.now());
    return result;
}

Admitted LimitGate::admit(
    Lock& lock, ClaimPlan& plan, const Request& request, ClaimResult claimed) {
    auto result = planner_.admit(plan, std::move(claimed), queue_.timeline.now());
    // Unless the claim was short, the next one follows soon and returns the unused tokens.
    if (limiter_.confirm(lock, plan.allowance, result.rows.size() < request.limit)) return result;
    for (auto& job : std::exchange(result.rows, {})) result.rejected.push_back(std::move(job));
    result.full = true;
    return result;
}

bool LimitGate::has_due_jobs(Lock& lock, const claim::Filter& filter) {
    const Time now = queue_.timeline.now();
    if (planner_.knows_of_due_jobs(now)) return true;
    const bool found = unlocked(lock, [&] {
        // The question would read the keys that wait. A watch does not know about jobs without a key.
        if (strategy_.key_watch().catch_up())
            return strategy_.key_watch().has_candidates() ||
                   (due_keys_ && due_keys_->has_jobs_without_key());
        auto inputs = queue_.inputs(filter);
        inputs.ids = queue_.dialect.list_of(std::array{Id(queue_.name)});
        const auto due = claim::retry_on_schema_change(queue_, [&] {
            const std::array calls{query::bind(queue_.plan.inspection.due_queues, inputs)};
            return queue_.gate->run([&] { return queue_.database.read(calls, {.lock = 250ms}); });
        });
        return due.front().rows() > 0;
    });
    if (found) planner_.saw_due_jobs(now);
    return found;
}

ClaimResult LimitGate::claim_jobs(ClaimPlan& plan, const Request& request) {
    const ClaimRequest sized{plan.size, request.stop, request.filter};
    if (!plan.takes_turns) return sender_.claim(sized, plan.excluded);
    return sender_.claim(sized, plan.excluded, [&](const ClaimRequest& narrowed) {
        strategy_.recover_expired_jobs(narrowed.filter);
        return KeyTurns(*this, plan, narrowed).claim();
    });
}

void LimitGate::wake() {
    const Lock lock(mutex_);
    planner_.wake();
}

Restrictions LimitGate::restrictions(Time now) const {
    const Lock lock(mutex_);
    return planner_.restrictions(now);
}

void LimitGate::adopt(const Content& job, const claim::Cancellation& signal) {
    const Lock lock(mutex_);
    planner_.adopt(job, signal);
    limiter_.keep_maintaining();
}

void LimitGate::finish(
    const Content& job, const claim::Cancellation& signal, bool unstarted, Time now) noexcept {
    const Lock lock(mutex_);
    if (planner_.finish(job, signal, unstarted, now) && job.partition_key)
        strategy_.excluded_keys().set(without_token, *job.partition_key, {});
}

void LimitGate::set_collations(sql::Collation of_keys, sql::Collation of_queues) {
    const Lock lock(mutex_);
    planner_.set_collations(of_keys, of_queues);
}

bool LimitGate::set_limits(const Limits& limits, std::shared_ptr<const sql::LimitSql> sql) {
    const Lock lock(mutex_);
    if (limits.any()) limiter_.open(std::move(sql));
    if (!planner_.set_limits(limits)) return false;
    strategy_.excluded_keys().clear(without_token);
    if (queue_.key_plans)
        strategy_.key_watch().set_wanted(
            queue_.table.fair() || std::ranges::any_of(limits.all, &Limit::per_partition_key));
    return true;
}

bool LimitGate::set_own_limits(std::span<const Limit> changed) {
    const Lock lock(mutex_);
    for (const Limit& limit : changed) {
        planner_.set_own_limit(limit);
        strategy_.excluded_keys().set(without_token, limit.partition_key.value(), {});
    }
    return !changed.empty();
}

std::vector<std::string> LimitGate::queues_with_own_limits() const {
    const Lock lock(mutex_);
    return planner_.book().queues_with_own_limits();
}

bool LimitGate::is_limited() const {
    const Lock lock(mutex_);
    return planner_.limited();
}

} // namespace rowq::detail::limits

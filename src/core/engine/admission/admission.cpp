#include "core/engine/admission/admission.hpp"

#include "core/engine/claim/custom_statements.hpp"
#include "core/engine/claim/schema_tracker.hpp"
#include "core/engine/claim/topology_guard.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

namespace rowq::detail::admission {

using namespace std::chrono_literals;
using claim::ClaimRequest;
using claim::ClaimResult;

namespace {

bool reads_every_queue(const TableSpec& table) {
    return table.all_fifo_groups() && !table.ordered_by_key();
}

Planner::Config planner_config(const claim::Queue& queue, const Admission::Options& options) {
    const TableSpec& table = queue.table;
    return {
        .database = queue.database.kind(),
        .lease = queue.lease,
        .search_interval = std::min(options.poll_interval, Planner::recheck_interval),
        .reads_every_queue = reads_every_queue(table),
        .can_name_keys = queue.key_plans.has_value(),
        .may_overclaim =
            table.has_ordered_batches() || (table.has_custom_claim() && queue.batch == 1),
        .fair = table.fair(),
        .batches = queue.batch > 1,
        .weights = queue.key_weights,
        .seed = static_cast<std::uint32_t>(runtime::random_number())};
}

ClaimRequest request_for(
    const claim::Queue& queue, const ClaimPlan& plan, const Admission::Request& asked) {
    ClaimRequest request{plan.size, asked.stop, asked.filter};
    std::vector<Id> names;
    for (const auto& name : plan.excluded) {
        if (is_text_id(name)) names.emplace_back(name); // others would make the statement fail
    }
    if (queue.table.all_fifo_groups())
        request.filter.excluded_fifo_groups = std::move(names);
    else if (!names.empty())
        request.filter.excluded_keys = queue.dialect.list_of(names);
    return request;
}

} // namespace

Limits select_limits(
    const claim::Queue& queue, std::span<const Limit> limits,
    const std::function<bool(const std::string&)>& is_own_queue) {
    const TableSpec& table = queue.table;
    Limits selected;
    for (Limit limit : limits) {
        if (reads_every_queue(table) ? limit.queue == queue.dead_letter
                                     : !is_own_queue(limit.queue))
            continue;
        // Without batches, a FIFO group runs one job at a time anyway.
        if (table.fifo() && queue.batch == 1 &&
            (limit.per_partition_key || !table.ordered_by_key()))
            limit.concurrency.reset();
        if (!limit.concurrency && !limit.rate) continue;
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

// Claims from the partition keys in turn, and searches for keys as needed.
class Admission::KeyTurns {
public:
    KeyTurns(Admission& owner, ClaimPlan& plan, const ClaimRequest& request)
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

    Admission& owner_;
    ClaimPlan& plan_;
    const ClaimRequest& request_;
    Planner& planner_ = owner_.planner_;
    DueKeys& due_keys_ = owner_.due_keys_.value();
    ClaimResult claimed_;
    bool searched_all_ = false; // this claim has found every key with due jobs
    Lock lock_{owner_.mutex_};
};

Admission::Admission(
    const claim::Queue& queue, claim::Claims& strategy, const runtime::Runtime& runtime,
    HolderLocks& holder_locks, const Options& options)
    : queue_(queue),
      strategy_(strategy),
      report_(options.report),
      planner_(planner_config(queue, options)),
      limiter_(queue, runtime, holder_locks, planner_.book(), mutex_) {
    if (queue.key_plans) due_keys_.emplace(queue);
}

Admission::Result Admission::claim(const Request& request) {
    ClaimResult claimed;
    Lock lock(mutex_);
    auto plan = planner_.begin(request.limit, queue_.timeline.now());
    plan.allowance.lead = request.max_wait;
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
        release(claimed);
        throw;
    }
    auto result = admit(lock, plan, request, std::move(claimed));
    if (plan.retry_at == Time::max()) return result;
    const bool found_jobs = !result.rows.empty() || !result.rejected.empty();
    if (found_jobs || has_due_jobs(lock, request.filter))
        planner_.wait_for_limit(plan, result, queue_.timeline.now());
    return result;
}

std::optional<Admission::Result> Admission::settle_and_claim(
    claim::FinishedJob finished, const Request& request) {
    const bool can_chain = !queue_.plan.custom.claim && queue_.topology->is_current();
    Lock lock(mutex_);
    if (!can_chain || planner_.limited()) {
        lock.unlock();
        strategy_.settle(std::move(finished), true);
        return std::nullopt;
    }
    auto plan = planner_.begin(request.limit, {}); // without limits, it needs no time
    lock.unlock();
    queue_.schema->poll_missing_indexes(queue_);
    std::optional<ClaimResult> claimed;
    try {
        claimed =
            strategy_.settle_and_claim(std::move(finished), request_for(queue_, plan, request));
    } catch (const Error& error) {
        if (error.code() != ErrorCode::schema) throw;
        return claim(request);
    }
    if (!claimed) return std::nullopt;
    load_jobs(*claimed);
    lock.lock();
    return admit(lock, plan, request, std::move(*claimed));
}

Admission::Result Admission::admit(
    Lock& lock, ClaimPlan& plan, const Request& request, ClaimResult claimed) {
    has_backlog_ |= claimed.full;
    auto result = planner_.admit(plan, std::move(claimed), queue_.timeline.now());
    // Unless the claim was short, the next one follows soon and returns the unused tokens.
    if (limiter_.confirm(lock, plan.allowance, result.rows.size() < request.limit)) return result;
    for (auto& job : std::exchange(result.rows, {})) result.rejected.push_back(std::move(job));
    result.full = true;
    return result;
}

bool Admission::has_due_jobs(Lock& lock, const claim::Filter& filter) {
    const Time now = queue_.timeline.now();
    if (planner_.knows_of_due_jobs(now)) return true;
    const bool found = unlocked(lock, [&] {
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

ClaimResult Admission::claim_jobs(ClaimPlan& plan, const Request& request) {
    queue_.topology->before_claim();
    queue_.schema->poll_missing_indexes(queue_);
    const auto narrowed = request_for(queue_, plan, request);
    auto claimed = claim::retry_on_schema_change(queue_, [&] {
        if (queue_.plan.custom.claim) return custom_claim_.claim(narrowed);
        if (!plan.takes_turns) return strategy_.claim(narrowed);
        strategy_.recover_expired_jobs(narrowed.filter);
        return KeyTurns(*this, plan, narrowed).claim();
    });
    load_jobs(claimed);
    return claimed;
}

void Admission::load_jobs(ClaimResult& claimed) try {
    queue_.topology->after_claim();
    if (queue_.plan.custom.fetch && !claimed.rows.empty())
        claim::run_custom_fetch(queue_, claimed.rows, report_);
} catch (...) {
    release(claimed);
    throw;
}

void Admission::release(ClaimResult& claimed) {
    for (auto& job : claimed.rows) strategy_.release(*job, true);
}

void Admission::wake() {
    strategy_.wake();
    const Lock lock(mutex_);
    planner_.wake();
}

Restrictions Admission::restrictions(Time now) const {
    const Lock lock(mutex_);
    return planner_.restrictions(now);
}

void Admission::adopt(const Content& job, const claim::Cancellation& signal) {
    const Lock lock(mutex_);
    planner_.adopt(job, signal);
    limiter_.keep_maintaining();
}

void Admission::finish(
    const Content& job, const claim::Cancellation& signal, bool unstarted, Time now) noexcept {
    const Lock lock(mutex_);
    planner_.finish(job, signal, unstarted, now);
}

bool Admission::set_pauses(bool paused, const Names& groups) {
    const Lock lock(mutex_);
    return planner_.set_pauses(paused, groups);
}

bool Admission::set_limits(const Limits& limits, std::shared_ptr<const sql::LimitSql> sql) {
    const Lock lock(mutex_);
    if (limits.any()) limiter_.open(std::move(sql));
    return planner_.set_limits(limits);
}

void Admission::set_suspended(bool suspended) {
    const Lock lock(mutex_);
    planner_.set_suspended(suspended);
}

bool Admission::paused() const {
    const Lock lock(mutex_);
    return planner_.paused();
}

bool Admission::limited() const {
    const Lock lock(mutex_);
    return planner_.limited();
}

bool Admission::take_backlog() {
    const Lock lock(mutex_);
    return std::exchange(has_backlog_, false);
}

} // namespace rowq::detail::admission

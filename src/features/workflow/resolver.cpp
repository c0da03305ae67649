#include "features/workflow/resolver.hpp"

#include "core/storage/db/errors.hpp"
#include "features/control/shared_state.hpp"
#include "features/workflow/retention.hpp"
#include "features/workflow/sql/waits.hpp"
#include "features/workflow/sql/wakeups.hpp"
#include "features/workflow/wakeups.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

using namespace std::chrono_literals;
using sql::WorkflowSql;

namespace {

constexpr auto agenda_interval = 1s;
// The maintainer has polled within this time, so it knows of a wait that is longer. It is also how
// long the other processes leave a timeout to it.
constexpr auto maintainer_delay = 2 * agenda_interval;
constexpr auto sweep_interval = 5s;
constexpr auto pruning_interval = 10s;
constexpr auto hook_check_interval = 10s;

std::optional<sql::SweepPosition> sweep_position_in(const db::Result& agenda) {
    const auto swept_us = as_integer(agenda.at(0, 4));
    if (!swept_us) return std::nullopt;
    return sql::SweepPosition{*swept_us, as_integer(agenda.at(0, 5)).value_or(INT64_MAX)};
}

// Whether a pass may have failed because of one of its jobs: a trigger or a constraint has rejected
// the change, or an application's transaction has locked the job's promise.
bool may_concern_one_job(const Error& error) {
    return error.cause() == ErrorCause::lock_not_available ||
           (!db::is_outage(error) && !control::is_unavailable(error));
}

} // namespace

Resolver::Resolver(
    const runtime::Runtime& runtime, const std::shared_ptr<notify::TablePoll>& poll,
    std::shared_ptr<Store> store, Callbacks callbacks)
    : store_(std::move(store)),
      callbacks_(std::move(callbacks)),
      next_promise_check_(poll),
      agenda_(poll),
      stored_hooks_(poll),
      resolving_(runtime, [this](Time now) { return resolve_due(now); }),
      pruning_(runtime, [this](Time now) { return prune(now); }) {}

void Resolver::notify(std::optional<Timestamp> timeout) {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(is_notified_, true)) resolving_.wake(next_pass_);
    if (!timeout || *timeout > store_->now() + maintainer_delay) return;
    own_timers_.insert(*timeout);
    next_timer_ = std::min(next_timer_, *timeout);
}

// A table that cannot have workflows is no problem until a push or a handler asks for one.
bool Resolver::is_usable(Time now) try {
    if (store_->is_open() || now < next_search_ || !callbacks_.has_control_tables())
        return store_->is_open();
    store_->statements();
    return true;
} catch (const Error& error) {
    if (!control::is_unavailable(error) && error.code() != ErrorCode::invalid_config) throw;
    next_search_ = now + 3s;
    return false;
}

void Resolver::open_store() {
    attempt("look for the tables of workflows", [&] {
        static_cast<void>(is_usable(store_->timeline().now()));
    });
}

void Resolver::withdraw_hooks_of(std::set<sql::HookedKind> kinds) {
    kinds_without_hook_ = std::move(kinds);
    withdraw_hooks_once();
}

void Resolver::withdraw_hooks_once() {
    if (has_withdrawn_hooks_ || kinds_without_hook_.empty()) return;
    attempt("withdraw the death hooks that no process declares", [&] {
        const auto database = store_->database();
        control::Schema schema(*database, store_->described().name(), 500ms);
        if (schema.locate(sql::death_hooks_table) != control::TableAccess::readable) return;
        withdraw_old_hooks(schema.read(sql::select_death_hooks(schema.statements())));
        has_withdrawn_hooks_ = true;
    });
}

// A process that still declared a hook when this one started may have ended since.
void Resolver::recheck_hooks() {
    if (kinds_without_hook_.empty() || !stored_hooks_.is_due(store_->timeline().now())) return;
    attempt("withdraw the death hooks that no process declares", [&] {
        const auto select = sql::select_death_hooks(store_->statements().control());
        withdraw_old_hooks(Store::read_briefly(select, stored_hooks_));
    });
    stored_hooks_.repeat(nullptr, hook_check_interval);
}

// After a deploy has removed a hook, its stored copy would go on pushing jobs that nobody handles.
void Resolver::withdraw_old_hooks(const db::Result& stored) {
    std::vector<sql::HookedKind> unwanted;
    for (const auto& [kind, hook] : read_death_hooks(stored)) {
        if (kinds_without_hook_.contains(kind)) unwanted.push_back(kind);
    }
    if (unwanted.empty()) return;
    const auto database = store_->database();
    control::SharedState shared(
        *database, store_->described().name(), database->lock_limits(500ms));
    withdraw_death_hooks(shared, unwanted);
}

// Claims report outages and locks, so this stays silent about them.
bool Resolver::attempt(std::string_view action, const std::function<void()>& work) try {
    work();
    return true;
} catch (const Error& error) {
    if (!db::is_outage(error)) warn_once(action, error);
    return false;
}

void Resolver::warn_once(std::string_view action, const Error& error) {
    std::unique_lock lock(mutex_);
    if (!failing_.insert(action).second) return;
    lock.unlock();
    const auto text = fmt::format("cannot {}: {}", action, error.what());
    callbacks_.report(
        {.type = BrokerEvent::Type::warning, .table = store_->described().name(), .text = text});
}

// After a pass that changed nothing, wake-ups gather for a while. That bounds the load of a large
// group, each of whose members leaves one, and does not slow down a chain.
Resolver::Time Resolver::resolve_due(Time now) {
    const std::lock_guard pass_lock(pass_mutex_);
    std::unique_lock lock(mutex_);
    const bool is_notified = std::exchange(is_notified_, false);
    const bool polls = agenda_.is_due(now) || next_timer_ <= store_->now();
    lock.unlock();
    const auto changes = changes_;
    bool has_more = false;
    const bool succeeded = attempt("wake waiting jobs", [&] {
        if (!is_usable(now)) return;
        if ((polls && poll(agenda_.poll().maintains())) || is_notified)
            has_more = consume_wakeups();
    });
    if (polls) agenda_.repeat(&resolving_);
    const auto ended = store_->timeline().now();
    lock.lock();
    next_pass_ = ended;
    if (!succeeded)
        next_pass_ += 100ms;
    else if (changes_ == changes && !has_more)
        next_pass_ =
            store_->timeline().after_rest(std::min<Time::duration>(10 * (ended - now), 50ms));
    is_notified_ |= has_more;
    if (is_notified_) return next_pass_;
    const auto until_timer = std::clamp<std::chrono::microseconds>(
        next_timer_ - store_->now(), succeeded ? 5ms : 1'000ms, 2 * agenda_interval);
    return std::min(agenda_.deadline(), ended + until_timer);
}

bool Resolver::poll(bool checks_all_timeouts) {
    withdraw_hooks_once();
    recheck_hooks();
    std::unique_lock lock(mutex_);
    // The poll's answer may be older than the wait that has set the timer.
    const auto began = store_->now();
    const bool has_own_timeout = !own_timers_.empty() && *own_timers_.begin() <= began;
    own_timers_.erase(own_timers_.begin(), own_timers_.upper_bound(began));
    if (next_timer_ <= began) {
        next_timer_ = own_timers_.empty() ? Timestamp::max() : *own_timers_.begin();
        agenda_.withdraw();
    }
    lock.unlock();
    const auto agenda = Store::read_briefly(sql::select_agenda(store_->statements()), agenda_);
    if (const auto time = as_timestamp(agenda.at(0, 3))) {
        const auto present = store_->timeline().now();
        store_->database()->server_time()->observe(
            *time, present - agenda_.asked_at(), present - agenda_.answered_at());
    }
    const auto time_at = [&](std::size_t column) {
        const auto& value = agenda.at(0, column);
        return as_integer(value) ? clamped_time<std::chrono::microseconds>(value)
                                 : Timestamp::max();
    };
    const auto now = store_->now(), next_wakeup = time_at(0);
    auto next_check = time_at(1);
    next_due_time_ = std::min(next_wakeup, next_check);
    if (!sql::can_wait(store_->statements().table())) return false;
    if (!checks_all_timeouts && !(has_own_timeout && next_check <= now) &&
        next_check > now - maintainer_delay)
        next_check = Timestamp::max();
    if (next_check <= now && !attempt("check the timeouts of waits", [&] { check_timeouts(); }))
        next_check = Timestamp::max();
    bool is_due = next_wakeup <= now;
    if (as_integer(agenda.at(0, 2)) && agenda_.poll().maintains())
        attempt("check the waiting jobs", [&] { is_due |= sweep(sweep_position_in(agenda)); });
    lock.lock();
    // Deadlines need no precision here, because the worker that claims a job checks its deadline too.
    next_timer_ = std::min(next_timer_, next_check);
    return is_due;
}

bool Resolver::consume_wakeups() {
    constexpr std::size_t max_rows = 128, max_jobs = 2 * page_size;
    const auto& sql = store_->statements();
    if (!sql::can_wait(sql.table()))
        return false; // leaves them to a worker with a fuller description
    store_->confirm_time();
    std::optional<WakePass> pass;
    Names jobs;
    Effects upkeep; // deletes the wake-ups, and leaves new ones for the jobs beyond max_jobs
    bool has_more = false;
    const auto work = [&](db::Transaction& in) {
        jobs.clear();
        upkeep.clear();
        const auto due = sql::read_wakeups(
            store_->read(in, sql::lock_due_wakeups(sql, store_->now(), max_rows)));
        std::set<std::string> subjects;
        for (const auto& wakeup : due) {
            // Each of the later wake-ups' subjects is a job to judge, but few results have a waiter.
            if (subjects.size() >= (wakeup.due_us == 0 ? 16 : 1) * page_size) break;
            subjects.insert(wakeup.subjects.begin(), wakeup.subjects.end());
            upkeep.push_back(store_->bound(sql::remove_wakeup(sql, wakeup)));
        }
        jobs = pass.emplace(*store_, &in, WakePass::Actor::worker).jobs_for(subjects);
        has_more = due.size() == max_rows || upkeep.size() < due.size() || jobs.size() > max_jobs;
        for (; jobs.size() > max_jobs; jobs.pop_back()) recheck_job(*store_, jobs.back(), upkeep);
        const auto effects = pass->resolve(jobs);
        // Skipped jobs are due again at once, but they wait for the next poll.
        const bool adds_wakeups = std::ranges::any_of(effects, &claim::Effect::joins_lists);
        has_more =
            (has_more || adds_wakeups) && (!pass->has_skipped_jobs() || !pass->changes().empty());
        return in.finish(
            claim::effect_calls(effects, claim::effect_calls(upkeep)),
            claim::RecordWrites(pass->records()).optional());
    };
    try {
        // If a crash undoes the pass, it also brings the wake-ups back.
        store_->transact_briefly(work, Store::Durability::may_be_lost);
    } catch (const Error& error) {
        if (jobs.empty() || !may_concern_one_job(error)) throw;
        pass.reset();
        resolve_or_isolate(jobs);
        store_->write_briefly(upkeep);
        return true;
    }
    report(pass.value());
    return has_more;
}

// A job whose change fails must not hold up the others. Bisection finds a job that is rejected. It would
// take too long for one that is locked, so then all jobs try again later, each at a time of its own.
void Resolver::resolve_or_isolate(const Names& jobs) try {
    if (jobs.empty()) return;
    std::optional<WakePass> pass;
    store_->transact_briefly([&](db::Transaction& in) {
        const auto effects = pass.emplace(*store_, &in, WakePass::Actor::worker).resolve(jobs);
        return in.finish(
            claim::effect_calls(effects), claim::RecordWrites(pass->records()).optional());
    });
    report(pass.value());
} catch (const Error& error) {
    if (!may_concern_one_job(error)) throw;
    const bool is_rejected = error.cause() != ErrorCause::lock_not_available;
    if (is_rejected && jobs.size() > 1) {
        const auto middle = jobs.begin() + std::ssize(jobs) / 2;
        resolve_or_isolate({jobs.begin(), middle});
        return resolve_or_isolate({middle, jobs.end()});
    }
    if (is_rejected) // the sweep, or the claim of an overdue job, tries again
        return warn_once("wake a waiting job", error.at("", "", store_->id_of(jobs.front())));
    const auto now = store_->now();
    Effects retries;
    for (const auto& job : jobs)
        recheck_job(
            *store_, job, retries,
            now + 1s * (1 + static_cast<int>(4 * store_->timeline().jitter())));
    store_->write_briefly(retries);
}

void Resolver::report(const WakePass& pass) {
    changes_ += pass.changes().size();
    claim::write_rest_later(pass.records());
    pass.wake_queues();
    const auto& table = store_->described().name();
    for (const auto& [job, event, reason] : pass.changes()) {
        if (event == lifecycle::Event::expire)
            callbacks_.report(
                {.type = BrokerEvent::Type::expired,
                 .subscription = job.queue.empty() ? table : job.queue,
                 .table = table,
                 .job_id = &job.id});
    }
}

void Resolver::check_timeouts() {
    const auto& sql = store_->statements();
    const auto now = store_->now();
    auto waits = WorkflowSql::read_waits(store_->read(sql::waits_to_check(sql, now, page_size)));
    Names timed_out;
    for (const auto& wait : waits) {
        if (wait.version > 0 && wait.until) timed_out.push_back(wait.job);
    }
    resolve_or_isolate(timed_out);
    prune_waits(*store_, std::move(waits), now);
}

// The process that moves the position checks the page. A position far in the future comes from a wrong
// clock, and must not stop the sweep.
bool Resolver::sweep(const std::optional<sql::SweepPosition>& position) {
    const auto last = position.value_or(sql::SweepPosition());
    const auto swept_at = clamped_time<std::chrono::microseconds>(last.swept_us);
    const auto now = store_->now();
    if (now < swept_at + sweep_interval && now > swept_at - 1min) return false;
    const auto& sql = store_->statements();
    const auto page =
        store_->read_briefly(sql::active_waits_from(sql, last.next_version, page_size));
    sql::SweepPosition next{now.time_since_epoch().count()};
    if (page.rows() == page_size)
        next.next_version =
            std::min(as_integer(page.at(page_size - 1, 0)).value_or(0), last.next_version - 1);
    const Effects turn{store_->bound(sql::move_sweep(sql, position, next))};
    if (store_->write_briefly(turn).front().affected == 0) return false;
    std::set<std::string> jobs;
    for (std::size_t i = 0; i < page.rows(); ++i) jobs.insert(as_text(page.at(i, 1)).value_or(""));
    const auto repairs =
        WakePass(*store_, nullptr, WakePass::Actor::worker).survey({jobs.begin(), jobs.end()});
    store_->write_briefly(repairs);
    return !repairs.empty();
}

void Resolver::catch_up() {
    const std::lock_guard pass_lock(pass_mutex_);
    if (!is_usable(store_->timeline().now())) return;
    agenda_.withdraw();
    for (auto before = SIZE_MAX; std::exchange(before, changes_) != changes_;) {
        for (bool has_more = poll(true); has_more;) has_more = consume_wakeups();
    }
    prune_promises(*store_, oldest_job_);
    if (next_due_time() <= store_->now())
        static_cast<void>(poll(true)); // that time has been dealt with
}

// With a backlog, works half of the time.
Resolver::Time Resolver::prune(Time now) {
    bool has_more = false;
    if (!store_->is_open() || !next_promise_check_.poll().maintains())
        return pruning_.next_tick(agenda_interval);
    attempt("delete expired results", [&] {
        const auto next = Store::read_briefly(
            sql::select_next_promise_check(store_->statements()), next_promise_check_);
        if (next.rows() > 0 &&
            clamped_time<std::chrono::microseconds>(next.at(0, 0)) <= store_->now())
            has_more = prune_promises(*store_, oldest_job_);
    });
    return has_more ? store_->timeline().after_rest(store_->timeline().now() - now)
                    : next_promise_check_.repeat(&pruning_, pruning_interval);
}

} // namespace rowq::detail::workflow

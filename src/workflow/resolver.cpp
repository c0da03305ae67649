#include "workflow/resolver.hpp"

#include "base/value_conversions.hpp"
#include "control/shared_state.hpp"
#include "sql/settlement.hpp"
#include "workflow/retention.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

namespace rowq::detail::workflow {

using namespace std::chrono_literals;
using sql::WorkflowSql;

namespace {

constexpr auto sweep_interval = 1s;
constexpr auto sweep_time = 50ms; // per interval, so more parked jobs make a round take longer
constexpr auto pruning_interval = 10s;

// `outcome` is null if the promise is missing.
std::string doom_reason(const std::string& parent, const Promise* outcome) {
    const auto subject = scope::subject(parent);
    const auto state = outcome != nullptr ? rowq::to_string(outcome->state) : "no longer known";
    if (parent.starts_with(scope::job))
        return fmt::format("its parent job {} is {}", subject, state);
    if (outcome != nullptr && outcome->value)
        return fmt::format("the job group \"{}\" has failed: {}", subject, *outcome->value);
    return fmt::format("the job group \"{}\" is {}", subject, state);
}

// Applies the verdicts on the jobs that some hints lead to.
class Pass {
public:
    explicit Pass(Store& store) : store_(store), sql_(store.statements()) {}

    void run(Hints hints) {
        if (add_all_parked_jobs(hints.scopes.size() / 16, hints.jobs)) hints.scopes.clear();
        for_each_page(Names(hints.scopes.begin(), hints.scopes.end()), [&](auto page) {
            for (const auto& job : store_.read(sql_.waiting_for(page)).values)
                hints.jobs.insert(as_text(job).value_or(""));
        });
        for_each_page(Names(hints.jobs.begin(), hints.jobs.end()), [&](auto page) {
            apply_or_isolate(plan({page.begin(), page.end()}));
        });
    }

    std::size_t changes = 0;
    Hints consequences;             // the promises of the jobs that have died or were revived
    std::set<std::string> locked;   // jobs that were skipped
    std::optional<Error> rejection; // of the change to one job

private:
    struct Action {
        bool dooms = false, revives = false, wakes = false, ends_waits = false;
        bool operator==(const Action&) const = default;
    };
    struct Planned {
        Verdict verdict;
        Wait wait; // one of the job's; all have its ticket and due time
    };
    using Plan = std::map<std::string, Planned>;

    // Judging a few parked jobs costs less than looking for the waiters of many results. Returns
    // false, and adds nothing, if there are `limit` waits or more.
    bool add_all_parked_jobs(std::size_t limit, std::set<std::string>& jobs) {
        limit = std::bit_floor(limit); // few distinct statements
        if (limit < 2) return false;
        const auto rows = store_.read(sql_.parked_jobs(INT64_MAX, limit));
        if (rows.rows() == limit) return false;
        for (std::size_t i = 0; i < rows.rows(); ++i)
            jobs.insert(as_text(rows.at(i, 1)).value_or(""));
        return true;
    }

    // A job that an operator has ended keeps its waits, because a redrive parks it again.
    [[nodiscard]] Action action_for(const JobRow& row, const Verdict& verdict) const {
        if (!row.parked) return {.ends_waits = true};
        if (row.state != JobState::waiting && !row.doomed) return {};
        if (verdict.kind == Verdict::Kind::doomed)
            return {.dooms = !row.doomed && sql_.table().table.has_dead_state()};
        const bool ready = verdict.kind == Verdict::Kind::ready;
        return {.revives = row.doomed, .wakes = ready, .ends_waits = ready};
    }

    [[nodiscard]] Plan plan(const Names& jobs) {
        const auto waits = store_.active_waits(jobs);
        Names parked, scopes;
        for (const auto& [job, its] : waits) {
            parked.push_back(job);
            for (const auto& wait : its) {
                if (!wait.scope.starts_with(scope::sleep)) scopes.push_back(wait.scope);
            }
        }
        const auto outcomes = store_.outcomes(scopes);
        Plan planned;
        Names revived;
        complete_groups_.clear();
        for (const auto& [job, row] : store_.jobs(parked)) {
            const auto its = waits.find(job);
            if (its == waits.end()) continue;
            auto verdict = judge(its->second, outcomes, store_.now());
            const auto action = action_for(row, verdict);
            if (action.revives) revived.push_back(scope::of(scope::job, job));
            if (action.wakes && !are_groups_complete(its->second, outcomes))
                locked.insert(job);
            else if (action != Action())
                planned[job] = {std::move(verdict), its->second.front()};
        }
        omit_members_of_cancelled_groups(revived, planned);
        return planned;
    }

    // A member that the confirmation has waited for may have failed since `outcomes` were read.
    [[nodiscard]] bool are_groups_complete(std::span<const Wait> waits, const Promises& outcomes) {
        return std::ranges::all_of(waits, [&](const Wait& wait) {
            if (!wait.scope.starts_with(scope::group) || !outcomes.contains(wait.scope))
                return true;
            const auto [known, is_new] = complete_groups_.try_emplace(wait.scope);
            if (is_new)
                known->second = store_.confirm_complete(scope::subject(wait.scope)) &&
                                store_.outcomes({wait.scope})[wait.scope].state ==
                                    outcomes.at(wait.scope).state;
            return known->second;
        });
    }

    void omit_members_of_cancelled_groups(const Names& job_scopes, Plan& planned) {
        const auto members = store_.promises(job_scopes);
        Names scopes;
        for (const auto& one : members) scopes.push_back(scope::of(scope::group, one.second.group));
        auto groups = store_.promises(scopes);
        for (const auto& [name, member] : members) {
            if (groups[scope::of(scope::group, member.group)].state == ResultState::cancelled)
                planned.erase(scope::subject(name));
        }
    }

    // A trigger or a constraint may reject the change to one job, which must not hold up the others.
    void apply_or_isolate(const Plan& planned) try { apply(planned); } catch (const Error& error) {
        if (control::is_outage(error) || control::is_unavailable(error)) throw;
        if (planned.size() == 1) {
            rejection = error.at("", "", store_.id_of(planned.begin()->first));
            return;
        }
        const auto middle = std::next(planned.begin(), std::ssize(planned) / 2);
        apply_or_isolate({planned.begin(), middle});
        apply_or_isolate({middle, planned.end()});
    }

    // Under the lock of the job's row, an unchanged ticket proves that the verdict is on this wait.
    void apply(const Plan& planned) {
        if (planned.empty()) return;
        Names jobs, ended_or_revived;
        std::vector<Id> ids;
        for (const auto& one : planned) ids.push_back(store_.id_of(jobs.emplace_back(one.first)));
        const Effects reads{
            store_.bound(sql_.select_jobs(ids, WorkflowSql::Lock::exclusive_or_skip)),
            store_.bound(sql_.waits_of(jobs, true))};
        std::set<std::string> queues, changed;
        store_.transact_briefly([&](db::Transaction& in) {
            const auto results = in.run(claim::effect_calls(reads));
            const auto rows = store_.read_jobs(results[0]);
            std::set<std::pair<std::string, std::int64_t>> tickets;
            for (const auto& wait : WorkflowSql::read_waits(results[1]))
                tickets.emplace(wait.job, wait.ticket);
            Effects effects;
            for (const auto& [job, one] : planned) {
                if (!tickets.contains({job, one.wait.ticket})) continue;
                if (!rows.contains(job)) {
                    locked.insert(job);
                    continue;
                }
                const auto action = action_for(rows.at(job), one.verdict);
                add_changes(rows.at(job).id, one, action, effects);
                if (action.dooms || action.revives)
                    ended_or_revived.push_back(scope::of(scope::job, job));
                if (action != Action()) queues.insert(rows.at(job).queue);
                if (action != Action()) changed.insert(job);
            }
            return in.finish(claim::effect_calls(effects));
        });
        changes += changed.size();
        for (const auto& queue : queues) store_.wake(queue);
        for (const auto& [name, promise] : store_.promises(ended_or_revived)) {
            consequences.scopes.insert(name);
            if (!promise.group.empty())
                consequences.scopes.insert(scope::of(scope::group, promise.group));
        }
    }

    void add_changes(const Id& id, const Planned& planned, Action action, Effects& effects) const {
        const auto& t = sql_.table();
        const auto now = store_.now();
        if (action.dooms) {
            const auto failure = query::failure_record(
                t.table, sql::failure_limits(t), {.time = now, .message = planned.verdict.reason});
            effects.push_back(store_.bound(sql_.doom(), {.id = id, .failure = failure.get()}));
        }
        if (action.revives) effects.push_back(store_.bound(sql_.revive(), {.id = id}));
        if (action.wakes) {
            const auto due_at = std::max(planned.wait.due_at, now);
            effects.push_back(store_.bound(sql_.set_due_time(due_at), {.id = id}));
        }
        if (action.ends_waits)
            effects.push_back(
                store_.bound(sql_.end_waits(planned.wait.job, now + recheck_interval)));
    }

    Store& store_;
    const WorkflowSql& sql_;
    std::map<std::string, bool> complete_groups_; // within one plan
};

} // namespace

Verdict judge(std::span<const Wait> waits, const Promises& outcomes, Timestamp now) {
    Verdict verdict;
    for (const auto& wait : waits) {
        const auto found = outcomes.find(wait.scope);
        const Promise* outcome = found == outcomes.end() ? nullptr : &found->second;
        const bool is_pending = outcome != nullptr ? outcome->state == ResultState::pending
                                                   : !wait.scope.starts_with(scope::job) &&
                                                         !wait.scope.starts_with(scope::group);
        if (is_pending) {
            if (!wait.until || *wait.until > now) verdict.kind = Verdict::Kind::waits;
        } else if (
            outcome != nullptr
                ? wait.relation == Wait::Relation::after && outcome->state != ResultState::done
                : wait.relation != Wait::Relation::awaits) {
            return {Verdict::Kind::doomed, doom_reason(wait.scope, outcome)};
        }
    }
    return verdict;
}

void resolve_now(Store& store, Hints hints) noexcept try {
    while (!hints.empty() && sql::can_park(store.statements().table())) {
        Pass pass(store);
        pass.run(std::move(hints));
        hints = std::move(pass.consequences);
    }
} catch (const std::exception&) {
    return;
}

Resolver::Resolver(
    const runtime::Runtime& runtime, std::shared_ptr<Store> store, Callbacks callbacks)
    : store_(std::move(store)),
      callbacks_(std::move(callbacks)),
      resolving_(runtime, [this](Time now) { return resolve_due(now); }),
      pruning_(runtime, [this](Time now) { return prune(now); }) {}

void Resolver::hint(Hints hints, std::optional<Timestamp> timeout) {
    const std::lock_guard lock(mutex_);
    if (hints_.empty()) resolving_.wake(next_pass_);
    hints_.scopes.merge(hints.scopes);
    hints_.jobs.merge(hints.jobs);
    if (timeout) next_timeout_ = std::min(next_timeout_, *timeout);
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

// A settlement does this too, but not for a job that dies before its handler asks for its steps.
void Resolver::register_dead_letter_tables() {
    std::erase_if(unregistered_tables_, [&](const std::string& name) {
        const Effects insert{register_dead_letter_table(*store_, name)};
        return attempt("register the dead-letter table", [&] {
            store_->transact_briefly(
                [&](db::Transaction& in) { return in.finish(claim::effect_calls(insert)); });
        });
    });
}

// Claims report outages and locks, so this stays silent about them.
bool Resolver::attempt(std::string_view action, const std::function<void()>& work) try {
    work();
    return true;
} catch (const Error& error) {
    if (!control::is_outage(error)) warn_once(action, error);
    return false;
}

void Resolver::warn_once(std::string_view action, const Error& error) {
    std::unique_lock lock(mutex_);
    if (!failing_.insert(action).second) return;
    lock.unlock();
    callbacks_.warn(fmt::format("cannot {}: {}", action, error.what()));
}

// After a pass that changed nothing, hints gather for a while. That bounds the load of a large group,
// each of whose members gives one, and does not slow down a chain.
Resolver::Time Resolver::resolve_due(Time now) {
    const std::lock_guard pass_lock(pass_mutex_);
    std::unique_lock lock(mutex_);
    auto hints = std::exchange(hints_, {});
    const bool has_timeout = next_timeout_ <= store_->now(), sweeps = now >= next_sweep_;
    lock.unlock();
    if (sweeps) next_sweep_ = now + sweep_interval;
    const auto retried = std::exchange(locked_, {});
    hints.jobs.insert(retried.begin(), retried.end());
    const auto changes = changes_;
    Time::duration rest{};
    const bool succeeded = attempt("wake waiting jobs", [&] {
        if (!is_usable(now)) return;
        if (sweeps) register_dead_letter_tables();
        follow(std::move(hints));
        if (changes_ == changes)
            rest = std::min<Time::duration>(10 * (Time::clock::now() - now), 50ms);
        if ((sweeps || has_timeout) && check_timeouts() && sweeps)
            sweep(Time::clock::now() + sweep_time);
    });
    for (const auto& job : retried) locked_.erase(job); // the sweep takes over
    lock.lock();
    now = Time::clock::now();
    next_pass_ = now + (succeeded ? rest : Time::duration(100ms));
    if (!hints_.empty()) return next_pass_;
    const auto until_timeout = std::clamp<std::chrono::microseconds>(
        next_timeout_ - store_->now(), succeeded ? 5ms : 1'000ms, sweep_interval);
    return std::min(next_sweep_, now + (locked_.empty() ? until_timeout : 10ms));
}

void Resolver::follow(Hints hints) {
    if (!sql::can_park(store_->statements().table())) return;
    Pass pass(*store_);
    pass.run(std::move(hints));
    changes_ += pass.changes;
    locked_.merge(pass.locked);
    if (pass.rejection) warn_once("wake a waiting job", *pass.rejection);
    if (!pass.consequences.empty()) hint(std::move(pass.consequences));
}

// Returns false if the table has no waits at all, which takes one statement.
bool Resolver::check_timeouts() {
    std::unique_lock lock(mutex_);
    next_timeout_ = Timestamp::max();
    lock.unlock();
    const auto& sql = store_->statements();
    const auto first = store_->read_briefly(sql.next_wait_check());
    if (first.rows() == 0) return false;
    const auto next = clamped_time<std::chrono::microseconds>(first.at(0, 0)), now = store_->now();
    if (next <= now) {
        auto waits = WorkflowSql::read_waits(store_->read(sql.waits_to_check(now, page_size)));
        Hints timed_out;
        for (const auto& wait : waits) {
            if (wait.ticket > 0 && wait.until) timed_out.jobs.insert(wait.job);
        }
        follow(std::move(timed_out));
        if (!attempt("delete old waits", [&] { prune_waits(*store_, waits, now); })) return true;
    }
    lock.lock();
    next_timeout_ = std::min(next_timeout_, next);
    return true;
}

// Always starts with the newest waits: a push in the application's transaction gives no hint.
void Resolver::sweep(Time deadline) {
    const auto second_page = sweep_page(INT64_MAX);
    if (cursor_ == 0 || cursor_ > second_page) cursor_ = second_page;
    for (bool first = true; cursor_ > 0 && (first || Time::clock::now() < deadline); first = false)
        cursor_ = sweep_page(cursor_);
}

// Returns the ticket at which the next page starts, or 0.
std::int64_t Resolver::sweep_page(std::int64_t from) {
    const auto rows = store_->read(store_->statements().parked_jobs(from, page_size));
    Hints page;
    for (std::size_t i = 0; i < rows.rows(); ++i)
        page.jobs.insert(as_text(rows.at(i, 1)).value_or(""));
    attempt("wake waiting jobs", [&] { follow(std::move(page)); });
    if (rows.rows() < page_size) return 0;
    return std::min(as_integer(rows.at(page_size - 1, 0)).value_or(0), from - 1);
}

void Resolver::catch_up() {
    const std::lock_guard pass_lock(pass_mutex_);
    if (!is_usable(Time::clock::now())) return;
    register_dead_letter_tables();
    for (auto before = SIZE_MAX; std::exchange(before, changes_) != changes_;) {
        cursor_ = 0;
        if (check_timeouts()) sweep(runtime::never);
    }
    prune_promises(*store_);
}

// With a backlog, works half of the time.
Resolver::Time Resolver::prune(Time now) {
    bool has_more = false;
    if (!store_->is_open()) return now + sweep_interval;
    attempt("delete expired results", [&] { has_more = prune_promises(*store_); });
    return has_more ? now + 2 * (Time::clock::now() - now) : now + pruning_interval;
}

} // namespace rowq::detail::workflow

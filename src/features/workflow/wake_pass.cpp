#include "features/workflow/wake_pass.hpp"

#include "core/storage/sql/claims/settlement.hpp"
#include "features/control/rules.hpp"
#include "features/history/run_records.hpp"
#include "features/workflow/death_hooks.hpp"
#include "features/workflow/effects.hpp"
#include "features/workflow/sql/jobs.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/waits.hpp"
#include "features/workflow/wakeups.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <bit>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

namespace {

// `outcome` is null if the promise is missing.
std::string failure_reason(const std::string& parent, const Promise* outcome) {
    const auto subject = owner::subject(parent);
    const auto state = outcome != nullptr ? rowq::to_string(outcome->state) : "no longer known";
    if (parent.starts_with(owner::job))
        return fmt::format("its parent job {} is {}", subject, state);
    if (outcome != nullptr && outcome->value)
        return fmt::format("the job group \"{}\" has failed: {}", subject, *outcome->value);
    return fmt::format("the job group \"{}\" is {}", subject, state);
}

} // namespace

Verdict judge(std::span<const Wait> waits, const Promises& outcomes, Timestamp now) {
    Verdict verdict;
    for (const auto& wait : waits) {
        const Promise* outcome = find_awaited(outcomes, wait);
        const bool is_pending = outcome != nullptr ? outcome->state == ResultState::pending
                                                   : !wait.owner.starts_with(owner::job) &&
                                                         !wait.owner.starts_with(owner::job_group);
        if (is_pending && (!wait.until || *wait.until > now)) {
            verdict.kind = Verdict::Kind::waits;
        } else if (wait.relation == Wait::Relation::awaits_any) {
            return {Verdict::Kind::ready};
        } else if (
            outcome != nullptr
                ? wait.relation == Wait::Relation::after && outcome->state != ResultState::done
                : wait.is_for_parent()) {
            return {Verdict::Kind::failed, failure_reason(wait.owner, outcome)};
        }
    }
    return verdict;
}

Names WakePass::jobs_for(const std::set<std::string>& subjects) {
    std::set<std::string> jobs;
    Names owners;
    for (const auto& subject : subjects) {
        if (subject.starts_with(recheck_prefix))
            jobs.insert(owner::subject(subject));
        else if (subject.starts_with(deadline_prefix))
            deadlines_.insert(owner::subject(subject));
        else
            owners.push_back(subject);
    }
    // Judging a few waiting jobs costs less than looking for the waiters of many results.
    if (const auto few = std::bit_floor(std::min(owners.size(), page_size) / 16); few > 1) {
        const auto all = reader_.read(sql::active_waits_from(sql_, INT64_MAX, few));
        if (all.rows() < few) owners.clear();
        for (std::size_t i = 0; owners.empty() && i < all.rows(); ++i)
            jobs.insert(as_text(all.at(i, 1)).value_or(""));
    }
    for_each_page(owners, [&](auto page) {
        for (const auto& job : reader_.read(sql::waiting_for(sql_, page)).values)
            jobs.insert(as_text(job).value_or(""));
    });
    Names all_jobs(deadlines_.begin(), deadlines_.end());
    std::ranges::set_difference(jobs, deadlines_, std::back_inserter(all_jobs));
    return all_jobs;
}

Effects WakePass::resolve(const Names& jobs) {
    auto planned = plan(jobs);
    std::erase_if(planned, [&](const auto& one) {
        if (one.second.event != lifecycle::Event::wake || are_groups_complete(one.second.waits))
            return false;
        skip(one.first);
        return true;
    });
    reader_.add_corrections(effects_);
    apply(planned);
    return std::move(effects_);
}

Effects WakePass::survey(const Names& jobs) {
    for (const auto& one : plan(jobs)) recheck_job(store_, one.first, effects_);
    reader_.add_corrections(effects_);
    return std::move(effects_);
}

// The waits are read before the rows. A job gets its wait mark together with its waits, so if the
// mark is missing, those waits are left over from a deletion or from plain SQL.
void WakePass::end_leftover_waits(
    std::map<std::string, std::vector<Wait>>& waits, const StoredJobs& rows) {
    std::erase_if(waits, [&](const auto& one) {
        const auto row = rows.find(one.first);
        const bool may_wait = row == rows.end()
                                  ? !reader_.sees_all_jobs()
                                  : row->second.has_wait_mark && store_.may_run_again(row->second);
        if (!may_wait)
            effects_.push_back(store_.bound(sql::end_waits(
                sql_, one.first, now_ + recheck_interval, one.second.front().version)));
        return !may_wait;
    });
}

WakePass::Plan WakePass::plan(const Names& jobs) {
    auto found = reader_.waits_and_jobs(jobs);
    auto& waits = found.waits;
    const auto& rows = found.rows;
    end_leftover_waits(waits, rows);
    Names owners, own_fifo_groups;
    for (const auto& [key, its] : waits) {
        for (const auto& wait : its) {
            if (!wait.owner.starts_with(owner::sleep)) owners.push_back(wait.owner);
        }
    }
    outcomes_ = reader_.outcomes(owners);

    Plan planned;
    const auto group_of = [&](const std::string& key) {
        return owner::of(owner::job_group, rows.at(key).marker.job_group);
    };
    for (auto& [key, its] : waits) {
        auto verdict = judge(its, outcomes_, now_);
        // Another worker may see the job, or have the description that is needed to let it fail.
        const bool can_fail = actor_ == Actor::worker && store_.described().has_dead_state() &&
                              sql_.table().has(Role::headers);
        if (!rows.contains(key) || (verdict.kind == Verdict::Kind::failed && !can_fail)) {
            if (verdict.kind != Verdict::Kind::waits) skip(key);
            continue;
        }
        const auto event = event_for(rows.at(key), verdict);
        if (event) planned[key] = {*event, std::move(its), std::move(verdict.reason)};
        if (event == lifecycle::Event::dependency_revived) own_fifo_groups.push_back(group_of(key));
    }
    auto groups = reader_.promises(own_fifo_groups);
    std::erase_if(planned, [&](const auto& one) {
        return one.second.event == lifecycle::Event::dependency_revived &&
               groups[group_of(one.first)].state == ResultState::cancelled;
    });
    if (actor_ == Actor::worker) plan_expiries(rows, planned);
    return planned;
}

std::optional<lifecycle::Event> WakePass::event_for(
    const StoredJob& job, const Verdict& verdict) const {
    using enum lifecycle::Event;
    const auto if_allowed = [&](lifecycle::Event event) {
        return lifecycle::allows(job.state, event) ? std::optional(event) : std::nullopt;
    };
    if (verdict.kind == Verdict::Kind::failed) return if_allowed(dependency_failed);
    if (lifecycle::allows(job.state, dependency_revived)) return dependency_revived;
    return verdict.kind == Verdict::Kind::ready ? if_allowed(wake) : std::nullopt;
}

void WakePass::plan_expiries(const StoredJobs& rows, Plan& planned) {
    // Such a description would delete the job instead of marking it. The job's own worker expires it.
    if (is_standard_table(sql_.table().catalog) && !store_.described().has_dead_state()) return;
    StoredJobs candidates;
    for (const auto& [key, job] : rows) {
        if (job.marker.is_overdue(now_) ? lifecycle::allows(job.state, lifecycle::Event::expire)
                                        : job.marker.expires_at && deadlines_.contains(key))
            candidates.emplace(key, job);
    }
    const auto lifted = reader_.with_lifted_deadline(candidates);
    for (const auto& [key, job] : candidates) {
        if (lifted.contains(key) || !store_.may_run_again(job)) continue;
        if (job.marker.is_overdue(now_))
            planned[key] = {lifecycle::Event::expire};
        else
            watch_deadline(store_, key, job.marker.expires_at.value(), now_, effects_);
    }
}

// A push locks the group's row before it looks for a pending member. So once this pass has that row,
// each push that found one has committed its new member, and a later push finds none.
bool WakePass::are_groups_complete(std::span<const Wait> waits) {
    const auto is_confirmed = [&](const Promise& group) {
        const auto lock = sql::select_promises(
            sql_, {&group.owner, 1}, false, sql::PromiseLock::exclusive_or_skip);
        if (reader_.read(lock).rows() == 0) return false;
        const auto member = reader_.find_blocking_member(owner::subject(group.owner));
        return !member ||
               (member->state != ResultState::pending && group.state != ResultState::done);
    };
    return std::ranges::all_of(waits, [&](const Wait& wait) {
        if (!wait.owner.starts_with(owner::job_group) || !outcomes_.contains(wait.owner))
            return true;
        if (outcomes_.at(wait.owner).state == ResultState::pending)
            return true; // another wait has ended
        const auto [known, is_new] = complete_groups_.try_emplace(wait.owner);
        if (is_new) known->second = is_confirmed(outcomes_.at(wait.owner));
        return known->second;
    });
}

// Under the lock of a job's row, an unchanged version proves that the plan is for its present wait.
void WakePass::apply(const Plan& planned) {
    // A claimed job is left to its worker, but may return to the queue after a failure or a crash.
    constexpr std::chrono::seconds claimed_job_delay{5};
    if (planned.empty()) return;
    Names keys;
    std::vector<Id> ids;
    for (const auto& one : planned) ids.push_back(store_.id_of(keys.emplace_back(one.first)));
    const Effects reads{
        store_.bound(sql::select_jobs(sql_, ids, sql::PromiseLock::exclusive_or_skip)),
        store_.bound(sql::waits_of(sql_, keys, true))};
    const auto results = in_->run(claim::effect_calls(reads));
    const auto locked = store_.read_jobs(results[0]);
    std::set<std::pair<std::string, std::int64_t>> versions;
    for (const auto& wait : WorkflowSql::read_waits(results[1]))
        versions.emplace(wait.job, wait.version);
    const auto expiring = confirm_expiries(planned, locked);
    for (const auto& [key, one] : planned) {
        const auto job = locked.find(key);
        const bool expires = one.event == lifecycle::Event::expire;
        if (expires && !expiring.contains(key))
            skip(key, claimed_job_delay);
        else if (job == locked.end())
            skip(key);
        else if (expires || versions.contains({key, one.waits.front().version}))
            change(job->second, one);
    }
    if (store_.recorder) record_endings();
}

void WakePass::record_endings() {
    std::map<lifecycle::Event, std::vector<Id>> by_event;
    std::map<Id, std::string> reasons;
    for (const auto& one : changes_) {
        by_event[one.event].push_back(one.job.id);
        reasons[one.job.id] = one.reason;
    }
    for (const auto& [event, ids] : by_event) {
        for (auto& record :
             store_.recorder->records_of(*in_, sql_.table(), event, ids, {.now = now_})) {
            auto& ending = static_cast<history::Record&>(*record);
            if (!ending.omits_errors) ending.run.error = reasons[ending.run.job];
            records_.push_back(std::move(record));
        }
    }
}

// Returns the jobs to expire that no worker holds, and whose deadline still applies.
std::set<std::string> WakePass::confirm_expiries(const Plan& planned, StoredJobs locked) {
    std::erase_if(locked, [&](const auto& one) {
        const auto plan = planned.find(one.first);
        return plan == planned.end() || plan->second.event != lifecycle::Event::expire ||
               one.second.state == lifecycle::State::running || !one.second.marker.is_overdue(now_);
    });
    if (locked.empty()) return {};
    std::vector<Id> ids;
    for (const auto& one : locked) ids.push_back(one.second.id);
    std::set<std::string> confirmed;
    for (const auto& id : guard_.emplace(*store_.database(), sql_.table())
                              .unclaimed(*in_, ids, store_.broker_time()))
        confirmed.insert(rowq::to_string(id));
    for (const auto& key : reader_.with_lifted_deadline(locked)) confirmed.erase(key);
    return confirmed;
}

void WakePass::change(const StoredJob& job, const Planned& planned) {
    const auto* transition = lifecycle::find(job.state, planned.event);
    if (transition == nullptr) return; // whatever has changed the job has left its own wake-up
    const auto& t = sql_.table();
    const auto next = transition->to.value();
    query::Inputs inputs{.id = job.id};
    EventDetails details;
    std::shared_ptr<const query::Failure> failure;
    if (transition->effects.pushes_death_hook) {
        if (!death_hooks_)
            death_hooks_ = read_death_hooks(reader_.read(sql::select_death_hooks(sql_.control())));
        if (!can_honour(*death_hooks_, t.table, job.queue)) return skip(rowq::to_string(job.id));
        details.death_hook = find_death_hook(*death_hooks_, job.queue, job.kind);
    }
    if (lifecycle::has_ended(next)) {
        failure = query::failure_record(
            t.table, sql::failure_limits(t),
            {.time = now_, .message = planned.reason, .state = next});
        inputs.failure = failure.get();
        details.value = planned.reason;
    } else {
        inputs.due_at = std::max(planned.waits.front().due_at, store_.broker_time());
    }
    effects_.push_back(store_.bound(sql::change_job(sql_, next), std::move(inputs)));
    add_event_effects(store_, planned.event, job, effects_, std::move(details));
    changes_.push_back({job, planned.event, planned.reason});
}

void WakePass::skip(const std::string& job, std::chrono::seconds delay) {
    has_skipped_jobs_ = true;
    recheck_job(store_, job, effects_, now_ + delay);
}

// A job that ends can make another one due too: the next of its FIFO group.
void WakePass::wake_queues() const {
    std::set<std::string> queues;
    std::vector<std::string> keys;
    for (const auto& one : changes_) {
        queues.insert(one.job.queue);
        if (one.job.partition_key) keys.push_back(*one.job.partition_key);
    }
    for (const auto& queue : queues) store_.wake(queue);
    control::announce_changed_keys(
        *store_.database(), store_.described().name(), &sql_.control(), std::move(keys));
}

void resolve_now(Store& store, const std::set<std::string>& subjects) noexcept try {
    if (subjects.empty() || !sql::can_wait(store.statements().table())) return;
    std::optional<WakePass> pass(std::in_place, store, nullptr, WakePass::Actor::client);
    auto jobs = pass->jobs_for(subjects);
    jobs.resize(std::min(jobs.size(), page_size));
    if (jobs.empty()) return;
    store.transact_briefly([&](db::Transaction& in) {
        return in.finish(
            claim::effect_calls(pass.emplace(store, &in, WakePass::Actor::client).resolve(jobs)));
    });
    pass->wake_queues();
} catch (const std::exception&) {
    return;
}

} // namespace rowq::detail::workflow

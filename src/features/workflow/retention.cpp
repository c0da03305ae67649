#include "features/workflow/retention.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "features/workflow/former_dead_letters.hpp"
#include "features/workflow/reader.hpp"
#include "features/workflow/sql/job_groups.hpp"
#include "features/workflow/sql/jobs.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/waits.hpp"

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

namespace {

// How often retention looks at a row that may be needed for a long time.
constexpr std::chrono::hours idle_recheck_interval{24};

// Owners or jobs by the time of their next check, so that one statement postpones many.
using Postponed = std::map<Timestamp, Names>;

// Returns those of the jobs that are needed, with the time until which they are at least.
std::map<std::string, Timestamp> needed_jobs(Store& store, Reader& reader, const Names& jobs) {
    std::map<std::string, Timestamp> needed;
    if (jobs.empty()) return needed;
    const auto now = store.now();
    const auto rows = reader.jobs(jobs);
    for (const auto& [job, row] : rows) {
        if (store.may_run_again(row)) needed[job] = now + idle_recheck_interval;
    }
    auto absent = jobs;
    std::erase_if(absent, [&](const std::string& job) { return rows.contains(job); });
    for (const auto& job : in_former_dead_letter_tables(store, absent))
        needed[job] = now + idle_recheck_interval; // a redrive resumes it
    const bool sees_all = reader.sees_all_jobs();
    Names owners;
    for (const auto& job : jobs) owners.push_back(owner::of(owner::job, job));
    const auto results = reader.promises(owners);
    for (std::size_t i = 0; i < jobs.size(); ++i) {
        const auto found = results.find(owners[i]);
        const Promise* result = found == results.end() ? nullptr : &found->second;
        if (!sees_all && (result == nullptr || result->state != ResultState::done))
            needed[jobs[i]] = now + idle_recheck_interval;
        else if (result != nullptr && result->changed_at + result->keep > now)
            needed.try_emplace(jobs[i], result->changed_at + result->keep);
    }
    return needed;
}

// Returns the time until which each group is needed at least.
std::map<std::string, Timestamp> needed_groups(Store& store, Reader& reader, const Names& groups) {
    std::map<std::string, Timestamp> needed;
    if (groups.empty()) return needed;
    const auto later = store.now() + idle_recheck_interval;
    for (const auto& awaited :
         store.read_briefly(sql::needed_owners(store.statements(), groups)).values)
        needed[as_text(awaited).value_or("")] = later;
    for (const auto& [name, group] : reader.outcomes(groups)) {
        if (group.state == ResultState::pending) needed[name] = later;
        if (!needed.contains(name)) needed[name] = reader.census(group).changed_at + group.keep;
    }
    return needed;
}

// Nothing tells which events a job will wait for. The time between checks grows with the event's age.
Timestamp event_needed_until(Store& store, const Promise& event, OldestJob& oldest_job) {
    const auto now = store.now(), end = event.changed_at + event.keep;
    if (end > now || event.has_fixed_end || oldest_job.pushed_at(store) > end) return end;
    return now + std::max<Timestamp::duration>(idle_recheck_interval, (now - end) / 4);
}

// The members leave a page at a time. Only then is the name free for a new group.
void dissolve_job_group(Store& store, const Promise& group) {
    using enum ResultState;
    const auto& sql = store.statements();
    store.transact_briefly([&](db::Transaction& in) {
        const auto own = WorkflowSql::read_promises(store.read(
            in, sql::select_promises(
                    sql, {&group.owner, 1}, false, sql::PromiseLock::exclusive_or_skip)));
        if (own.empty() || own.front().state != deleted) return in.finish({});
        constexpr std::array states{pending, done, dropped, dead, cancelled, deleted, expired};
        Effects changes;
        for (const auto& member : WorkflowSql::read_promises(store.read(
                 in, sql::sample_members(sql, owner::subject(group.owner), states, page_size))))
            changes.push_back(store.bound(sql::leave_job_group(sql, member, store.now())));
        if (changes.size() < page_size)
            changes.push_back(store.bound(sql::remove_promise(sql, group)));
        return in.finish(claim::effect_calls(changes));
    });
}

// A push locks the promises that its jobs will wait for. So it either comes first, and its waits are
// seen here, or it finds the promise gone. Returns whether it has changed a row.
bool delete_unless_awaited(Store& store, const Names& owners, Timestamp now) {
    const auto& sql = store.statements();
    bool changed = false;
    if (owners.empty()) return false;
    store.transact_briefly([&](db::Transaction& in) {
        const auto locked = WorkflowSql::read_promises(store.read(
            in, sql::select_promises(sql, owners, false, sql::PromiseLock::exclusive_or_skip)));
        std::set<std::string> awaited;
        for (const auto& value : store.read(in, sql::needed_owners(sql, owners)).values)
            awaited.insert(as_text(value).value_or(""));
        Effects changes;
        Names kept;
        for (auto promise : locked) {
            if (promise.check_at > now) continue;
            const auto state = std::exchange(promise.state, ResultState::deleted);
            if (awaited.contains(promise.owner))
                kept.push_back(promise.owner);
            else if (promise.owner.starts_with(owner::job_group))
                changes.push_back(store.bound(sql::change_state(sql, promise, state)));
            else
                changes.push_back(store.bound(sql::remove_promise(sql, promise)));
        }
        changed = !changes.empty() || !kept.empty();
        if (!kept.empty())
            changes.push_back(
                store.bound(sql::postpone_promises(sql, kept, now, now + idle_recheck_interval)));
        return in.finish(claim::effect_calls(changes));
    });
    return changed;
}

} // namespace

Timestamp OldestJob::pushed_at(Store& store) {
    const std::lock_guard lock(mutex_);
    const auto now = store.now();
    if (now < read_at_ + idle_recheck_interval) return pushed_at_;
    const auto& sql = store.statements();
    const auto oldest = store.read_briefly(sql::select_oldest_job(sql)).at(0, 0);
    if (std::holds_alternative<Null>(oldest))
        pushed_at_ = now;
    else if (sql.table().has(Role::created_at))
        pushed_at_ = sql.table().table.time(Role::created_at).decode(oldest).value_or(Timestamp());
    else
        pushed_at_ = clamped_time<std::chrono::microseconds>(oldest);
    read_at_ = now;
    return pushed_at_;
}

bool prune_promises(Store& store, OldestJob& oldest_job) {
    store.confirm_time();
    const auto& sql = store.statements();
    const auto now = store.now();
    const auto due =
        WorkflowSql::read_promises(store.read_briefly(sql::promises_to_check(sql, now, page_size)));
    const auto is_of_job = [](const Promise& one) {
        return one.owner.starts_with(owner::job) || one.owner.starts_with(owner::steps) ||
               one.owner.starts_with(owner::signal);
    };
    Names jobs, groups, unneeded;
    for (const auto& one : due) {
        if (is_of_job(one)) jobs.push_back(owner::job_of(one.owner));
        if (one.owner.starts_with(owner::job_group) && one.state != ResultState::deleted)
            groups.push_back(one.owner);
    }
    Reader reader(store);
    auto job_needed = needed_jobs(store, reader, jobs),
         group_needed = needed_groups(store, reader, groups);
    bool dissolves = false;
    Effects changes;
    Postponed postponed;
    for (const auto& one : due) {
        const bool is_group = one.owner.starts_with(owner::job_group);
        if (is_group && one.state == ResultState::deleted) {
            dissolve_job_group(store, one);
            dissolves = true;
            continue;
        }
        const auto until = is_group                 ? group_needed[one.owner]
                           : !one.job_group.empty() ? now + default_keep_result
                           : is_of_job(one)         ? job_needed[owner::job_of(one.owner)]
                                                    : event_needed_until(store, one, oldest_job);
        if (until > now)
            postponed[until].push_back(one.owner);
        else if (one.name.empty())
            unneeded.push_back(one.owner);
        else
            changes.push_back(store.bound(sql::remove_promise(sql, one)));
    }
    reader.add_corrections(changes);
    for (const auto& [until, owners] : postponed)
        changes.push_back(store.bound(sql::postpone_promises(sql, owners, now, until)));
    store.write_briefly(changes);
    const bool changed = delete_unless_awaited(store, unneeded, now) || !changes.empty();
    return dissolves || (changed && due.size() == page_size);
}

void prune_waits(Store& store, std::vector<Wait> waits, Timestamp now) {
    std::ranges::sort(waits, {}, [](const Wait& one) { return std::tie(one.job, one.owner); });
    Names jobs;
    for (const auto& wait : waits) {
        if (wait.version <= 0) jobs.push_back(wait.job);
    }
    Reader reader(store);
    auto needed = needed_jobs(store, reader, jobs);
    const auto& sql = store.statements();
    Effects changes;
    Postponed postponed;
    for (const auto& wait : waits) {
        if (wait.version > 0)
            changes.push_back(store.bound(
                sql::postpone_wait(sql, wait, wait.until > now ? *wait.until : never_checked)));
        else if (needed[wait.job] > now)
            postponed[needed[wait.job]].push_back(wait.job);
        else
            changes.push_back(store.bound(sql::remove_wait(sql, wait)));
    }
    for (const auto& [until, its_jobs] : postponed)
        changes.push_back(store.bound(sql::postpone_ended_waits(sql, its_jobs, now, until)));
    store.write_briefly(changes);
}

} // namespace rowq::detail::workflow

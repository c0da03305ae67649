#include "workflow/retention.hpp"

#include "base/value_conversions.hpp"
#include "control/shared_state.hpp"

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

namespace {

// The scope whose promises are named after the job table's dead-letter tables. They never expire.
constexpr const char* dead_letter_scope = "dead_letter_tables:";

// Returns those of the jobs that are needed, with the time until which they are at least.
std::map<std::string, Timestamp> needed_jobs(Store& store, const Names& jobs) {
    std::map<std::string, Timestamp> needed;
    if (jobs.empty()) return needed;
    const auto now = store.now();
    const auto add_rows = [&](std::string_view table) {
        for (const auto& [job, row] : store.jobs(jobs, table)) {
            if (row.state != JobState::done) needed[job] = now + recheck_interval;
        }
    };
    add_rows("");
    bool sees_all = store.sees_all_jobs();
    const auto dead_letter_tables = WorkflowSql::read_promises(
        store.read(store.statements().select_promises(Names{dead_letter_scope}, false)));
    for (const auto& table : dead_letter_tables) try {
            add_rows(table.name);
        } catch (const Error& error) {
            if (!control::is_unavailable(error)) throw;
            sees_all &= error.cause() != ErrorCause::permission_denied; // or else it was dropped
        }
    if (!dead_letter_tables.empty()) add_rows(""); // a redrive may have moved a job back meanwhile
    Names scopes;
    for (const auto& job : jobs) scopes.push_back(scope::of(scope::job, job));
    const auto results = store.promises(scopes);
    for (std::size_t i = 0; i < jobs.size(); ++i) {
        const auto found = results.find(scopes[i]);
        const Promise* result = found == results.end() ? nullptr : &found->second;
        if (!sees_all && (result == nullptr || result->state != ResultState::done))
            needed[jobs[i]] = now + recheck_interval;
        else if (result != nullptr && result->changed_at + result->keep > now)
            needed.try_emplace(jobs[i], result->changed_at + result->keep);
    }
    return needed;
}

Timestamp group_needed_until(Store& store, const Promise& group) {
    const auto outcome = store.outcomes({group.scope});
    if (outcome.empty() || outcome.begin()->second.state == ResultState::pending)
        return store.now() + recheck_interval;
    const auto counts = store.read(store.statements().count_members(scope::subject(group.scope)));
    auto completed_at = group.changed_at;
    for (std::size_t i = 0; i < counts.rows(); ++i)
        completed_at =
            std::max(completed_at, clamped_time<std::chrono::microseconds>(counts.at(i, 2)));
    return completed_at + group.keep;
}

// The members leave a page at a time. Only then is the name free for a new group.
void dissolve_group(Store& store, const Promise& group) {
    using enum ResultState;
    const auto& sql = store.statements();
    store.transact_briefly([&](db::Transaction& in) {
        const auto own = WorkflowSql::read_promises(store.read(
            in,
            sql.select_promises({&group.scope, 1}, false, WorkflowSql::Lock::exclusive_or_skip)));
        if (own.empty() || own.front().state != deleted) return in.finish({});
        constexpr std::array states{pending, done, dropped, dead, cancelled, deleted};
        Effects changes;
        for (const auto& member : WorkflowSql::read_promises(store.read(
                 in, sql.sample_members(scope::subject(group.scope), states, page_size))))
            changes.push_back(store.bound(sql.leave_group(member, store.now())));
        if (changes.size() < page_size) changes.push_back(store.bound(sql.remove(group)));
        return in.finish(claim::effect_calls(changes));
    });
}

// A push locks the promises that its jobs will wait for. So it either comes first, and its waits are
// seen here, or it finds the promise gone. Returns whether it has changed a row.
bool delete_unless_awaited(Store& store, const Names& scopes, Timestamp now) {
    const auto& sql = store.statements();
    Effects changes;
    if (scopes.empty()) return false;
    store.transact_briefly([&](db::Transaction& in) {
        const auto locked = WorkflowSql::read_promises(store.read(
            in, sql.select_promises(scopes, false, WorkflowSql::Lock::exclusive_or_skip)));
        std::set<std::string> awaited;
        for (const auto& value : store.read(in, sql.needed_scopes(scopes)).values)
            awaited.insert(as_text(value).value_or(""));
        changes.clear();
        for (auto promise : locked) {
            if (promise.check_at > now) continue;
            const auto state = std::exchange(promise.state, ResultState::deleted);
            changes.push_back(store.bound(
                awaited.contains(promise.scope) ? sql.postpone(promise, now + recheck_interval)
                : promise.scope.starts_with(scope::group) ? sql.change_state(promise, state)
                                                          : sql.remove(promise)));
        }
        return in.finish(claim::effect_calls(changes));
    });
    return !changes.empty();
}

void commit_retention(Store& store, const Effects& changes) {
    if (changes.empty()) return;
    store.transact_briefly(
        [&](db::Transaction& in) { return in.finish(claim::effect_calls(changes)); });
}

} // namespace

claim::Effect register_dead_letter_table(Store& store, const std::string& name) {
    return Store::insert(
        store.statements().add_promises, Promise{
                                             .scope = dead_letter_scope,
                                             .name = name,
                                             .state = ResultState::done,
                                             .check_at = parked_time});
}

bool prune_promises(Store& store) {
    const auto& sql = store.statements();
    const auto now = store.now();
    const auto due =
        WorkflowSql::read_promises(store.read_briefly(sql.promises_to_check(now, page_size)));
    const auto is_of_job = [](const Promise& one) {
        return one.scope.starts_with(scope::job) || one.scope.starts_with(scope::steps);
    };
    Names jobs, expired;
    for (const auto& one : due) {
        if (is_of_job(one)) jobs.push_back(scope::subject(one.scope));
    }
    auto needed = needed_jobs(store, jobs);
    bool dissolves = false;
    Effects changes;
    for (const auto& one : due) {
        const bool is_group = one.scope.starts_with(scope::group);
        if (is_group && one.state == ResultState::deleted) {
            dissolve_group(store, one);
            dissolves = true;
            continue;
        }
        const auto until = is_group             ? group_needed_until(store, one)
                           : !one.group.empty() ? now + default_keep_result
                           : is_of_job(one)     ? needed[scope::subject(one.scope)]
                                                : one.changed_at + one.keep;
        if (until > now)
            changes.push_back(store.bound(sql.postpone(one, until)));
        else if (one.name.empty())
            expired.push_back(one.scope);
        else
            changes.push_back(store.bound(sql.remove(one)));
    }
    commit_retention(store, changes);
    const bool changed = delete_unless_awaited(store, expired, now) || !changes.empty();
    return dissolves || (changed && due.size() == page_size);
}

void prune_waits(Store& store, std::vector<Wait> waits, Timestamp now) {
    std::ranges::sort(waits, {}, [](const Wait& one) { return std::tie(one.job, one.scope); });
    Names jobs;
    for (const auto& wait : waits) jobs.push_back(wait.job);
    auto needed = needed_jobs(store, jobs);
    const auto& sql = store.statements();
    Effects changes;
    for (const auto& wait : waits) {
        auto until = needed[wait.job];
        if (wait.until && *wait.until > now) until = std::min(until, *wait.until);
        changes.push_back(store.bound(until > now ? sql.postpone(wait, until) : sql.remove(wait)));
    }
    commit_retention(store, changes);
}

} // namespace rowq::detail::workflow

#include "features/workflow/reader.hpp"

#include "features/workflow/sql/job_groups.hpp"
#include "features/workflow/sql/jobs.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/waits.hpp"
#include "features/workflow/wakeups.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

constexpr std::size_t all_members = INT32_MAX;

const Promise* find_awaited(const Promises& promises, const Wait& wait) {
    const auto found = promises.find(wait.owner);
    if (found == promises.end()) return nullptr;
    return lifecycle::may_be_same_job(found->second.incarnation, wait.awaited_incarnation)
               ? &found->second
               : nullptr;
}

db::Result Reader::read(const sql::Statement& statement) {
    return in_ != nullptr ? store_.read(*in_, statement) : store_.read(statement);
}

std::vector<Id> Reader::ids_of(const Names& keys) const {
    std::vector<Id> ids;
    for (const auto& key : keys) {
        if (auto id = query::canonical_id(sql_.table(), key)) ids.push_back(std::move(*id));
    }
    return ids;
}

StoredJobs Reader::jobs(const Names& keys) {
    StoredJobs found;
    for_each_page(ids_of(keys), [&](auto page) {
        found.merge(store_.read_jobs(read(sql::select_jobs(sql_, page))));
    });
    return found;
}

bool Reader::sees_all_jobs() {
    if (!sees_all_jobs_) {
        const auto select = sql_.control().dialect().row_security(store_.described());
        const auto policies = select ? read(*select) : db::Result();
        sees_all_jobs_ = policies.rows() == 0 || !as_text(policies.at(0, 0));
    }
    return *sees_all_jobs_;
}

Reader::WaitingJobs Reader::waits_and_jobs(const Names& keys) {
    WaitingJobs found;
    for_each_page(keys, [&](auto page) {
        Effects reads{store_.bound(sql::waits_of(sql_, page, true))};
        const auto ids = ids_of({page.begin(), page.end()});
        if (!ids.empty()) reads.push_back(store_.bound(sql::select_jobs(sql_, ids)));
        const auto calls = claim::effect_calls(reads);
        const auto results = in_ != nullptr
                                 ? in_->run(calls)
                                 : store_.database()->read(calls, {.use = db::Use::application});
        for (const auto& wait : WorkflowSql::read_waits(results.front()))
            found.waits[wait.job].push_back(wait);
        if (!ids.empty()) found.rows.merge(store_.read_jobs(results.back()));
    });
    return found;
}

std::set<std::string> Reader::with_lifted_deadline(const StoredJobs& jobs) {
    Names owners;
    for (const auto& job : jobs) owners.push_back(owner::of(owner::steps, job.first));
    std::set<std::string> found;
    for (const auto& step : stored(owners, false)) {
        const auto job = jobs.find(owner::subject(step.owner));
        const auto record = Record::decode(step);
        if (job != jobs.end() && record && record->lifts_deadline(job->second.incarnation))
            found.insert(job->first);
    }
    return found;
}

std::vector<Promise> Reader::stored(const Names& owners, bool with_values) {
    std::vector<Promise> found;
    for_each_page(owners, [&](auto page) {
        auto some = WorkflowSql::read_promises(read(sql::select_promises(sql_, page, with_values)));
        std::ranges::move(some, std::back_inserter(found));
    });
    return found;
}

// A description without the headers column cannot tell.
bool Reader::keeps_result(const Marker& marker) const {
    return marker.keep_result || sql_.table().find(Role::headers) == nullptr;
}

// Empty if the promise agrees with the job's row, which is null if there is none.
std::optional<Promise> Reader::corrected(const Promise& promise, const StoredJob* job) const {
    Promise wanted = promise;
    wanted.state = lifecycle::result_of(job != nullptr ? job->state : lifecycle::State::deleted);
    if ((wanted.state == ResultState::pending) == (promise.state == ResultState::pending))
        return std::nullopt;
    wanted.value.reset();
    if (job == nullptr) {
        wanted.value.emplace(
            "its row was deleted, or a worker that keeps no results has finished it");
    } else if (wanted.state == ResultState::pending) {
        // A dead letter looks unfinished, and so does a dead job if the description omits its mark.
        const bool may_be_dead =
            promise.dead_letter.empty()
                ? !store_.described().has_dead_state() && promise.state != ResultState::deleted
                : job->queue == promise.dead_letter;
        if (may_be_dead) return std::nullopt;
    } else if (wanted.state != ResultState::done) {
        wanted.value = job->error;
    }
    wanted.dead_letter.clear();
    wanted.value_error.clear();
    wanted.changed_at = store_.now();
    wanted.check_at = wanted.changed_at + wanted.keep;
    return wanted;
}

// A transition may commit between the reading of a promise and that of the row. So a difference
// counts only if the promise is still the same afterwards.
void Reader::compare_with_jobs(std::span<Promise> promises, bool with_values) {
    std::map<std::string, Promise*> open;
    Names keys, differing;
    for (auto& one : promises) {
        if (!one.owner.starts_with(owner::job) || one.state == ResultState::done ||
            one.state == ResultState::dropped)
            continue;
        open[one.owner] = &one;
        keys.push_back(owner::subject(one.owner));
    }
    const auto rows = jobs(keys);
    Promises wanted;
    for (const auto& [name, promise] : open) {
        const auto row = rows.find(owner::subject(name));
        const bool exists =
            row != rows.end() && keeps_result(row->second.marker) &&
            lifecycle::may_be_same_job(promise->incarnation, row->second.incarnation);
        if (exists && promise->incarnation.empty()) promise->incarnation = row->second.incarnation;
        if (auto other = corrected(*promise, exists ? &row->second : nullptr))
            wanted[differing.emplace_back(name)] = std::move(*other);
    }
    for (auto& current : stored(differing, with_values)) {
        Promise& promise = *open.at(current.owner);
        const Promise& other = wanted.at(current.owner);
        if (current.state != promise.state || current.changed_at != promise.changed_at) {
            promise = std::move(current);
        } else if (other.state != ResultState::deleted || sees_all_jobs()) {
            corrections_[other.owner] = {promise.state, other};
            promise = other;
        }
    }
}

void Reader::add_corrections(Effects& effects) const {
    for (const auto& [name, correction] : corrections_) {
        effects.push_back(
            store_.bound(sql::change_state(sql_, correction.wanted, correction.stored)));
        wake_waiters(store_, name, effects);
        if (const auto& group = correction.wanted.job_group; !group.empty())
            wake_waiters(store_, owner::of(owner::job_group, group), effects);
    }
}

Promises Reader::promises(const Names& owners, bool with_values) {
    const std::set distinct(owners.begin(), owners.end());
    auto found = stored({distinct.begin(), distinct.end()}, with_values);
    compare_with_jobs(found, with_values);
    Promises by_owner;
    for (auto& one : found) {
        auto& entry = by_owner[one.owner];
        entry = std::move(one);
    }
    return by_owner;
}

// promises() has already compared the pending ones with their rows.
void Reader::omit_reused_ids(Promises& promises) {
    Names ended;
    for (const auto& [name, promise] : promises) {
        if (promise.state != ResultState::pending) ended.push_back(name);
    }
    for (const auto& [name, job] : newest_jobs(ended)) {
        if (promises.contains(name) && !job.has_result_of(promises.at(name).incarnation))
            promises.erase(name);
    }
}

std::map<std::string, Reader::NewestJob> Reader::newest_jobs(const Names& owners) {
    Names keys;
    std::map<std::string, NewestJob> found;
    for (const auto& one : owners) {
        if (one.starts_with(owner::job)) keys.push_back(owner::subject(one));
    }
    for_each_page(ids_of(keys), [&](auto page) {
        const auto select = sql::select_markers(sql_, page);
        const auto rows = read(select);
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const auto id = query::decode_id(select, rows.at(i, 0));
            if (id)
                found[owner::of(owner::job, rowq::to_string(*id))] = {
                    keeps_result(Marker::in(rows.at(i, 1))),
                    lifecycle::stored_incarnation(as_text(rows.at(i, 2)).value_or(""))};
        }
    });
    return found;
}

// Returns up to `limit` for each state.
std::vector<Promise> Reader::unsuccessful_members(const std::string& group, std::size_t limit) {
    using enum ResultState;
    constexpr std::array states{pending, dropped, dead, cancelled, deleted, expired};
    const auto as_stored =
        WorkflowSql::read_promises(read(sql::sample_members(sql_, group, states, limit)));
    auto members = as_stored;
    compare_with_jobs(members);
    // A member that has ended since then may have added others, so the result stays one snapshot.
    for (std::size_t i = 0; i < members.size(); ++i) {
        if (!was_corrected(members[i].owner)) members[i] = as_stored[i];
    }
    return members;
}

std::optional<Promise> Reader::find_blocking_member(const std::string& group) {
    auto members = unsuccessful_members(group, all_members);
    std::erase_if(members, [](const Promise& one) { return one.state == ResultState::done; });
    if (members.empty()) return std::nullopt;
    return std::ranges::min(members, {}, &Promise::state);
}

// Members update no shared counter, which would serialise them. One pending or failed member is enough
// to judge a group, unless its promise turns out to be out of date.
Promises Reader::blocking_members(const Names& group_owners) {
    Promises by_group;
    Names members;
    for_each_page(group_owners, [&](auto page) {
        const auto rows = read(sql::blocking_members(sql_, page));
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            const auto member = as_text(rows.at(i, 1));
            if (!member) continue;
            by_group[as_text(rows.at(i, 0)).value_or("")] = {
                .owner = members.emplace_back(member->substr(1)),
                .state = static_cast<ResultState>(member->front() - '0')};
        }
    });
    static_cast<void>(promises(members));
    for (const auto& group : group_owners) {
        if (!by_group.contains(group) || !was_corrected(by_group[group].owner)) continue;
        by_group.erase(group);
        if (auto member = find_blocking_member(owner::subject(group)))
            by_group[group] = std::move(*member);
    }
    return by_group;
}

Promises Reader::outcomes(const Names& owners) {
    auto found = promises(owners);
    Names closed;
    for (const auto& [name, group] : found) {
        if (name.starts_with(owner::job_group) && group.state != ResultState::pending)
            closed.push_back(name);
    }
    for (const auto& [name, member] : blocking_members(closed)) {
        Promise& group = found.at(name);
        if (member.state == ResultState::pending) {
            group.state = ResultState::pending;
        } else if (group.state == ResultState::done) {
            group.state = ResultState::dead;
            group.value = fmt::format(
                "its member {} is {}", owner::subject(member.owner), rowq::to_string(member.state));
        }
    }
    return found;
}

std::vector<JobResult> Reader::results(const Names& owners, const Promises& found) {
    std::vector<JobResult> all;
    for (const auto& one : owners) {
        if (!found.contains(one)) store_.reject_unknown(one);
        all.push_back(store_.result_of(found.at(one)));
    }
    return all;
}

std::vector<JobResult> Reader::job_group_results(const std::string& name) {
    auto members = WorkflowSql::read_promises(read(sql::select_members(sql_, name, true)));
    if (members.empty()) static_cast<void>(job_group(name));
    compare_with_jobs(members, true);
    std::ranges::sort(members, {}, &Promise::ordinal);
    std::vector<JobResult> all;
    for (auto& member : members) all.push_back(store_.result_of(std::exchange(member, {})));
    return all;
}

JobGroupStatus Reader::job_group(const std::string& name) {
    const auto key = owner::of(owner::job_group, name);
    const auto own = stored({key}, false);
    if (own.empty() || own.front().state == ResultState::deleted) store_.reject_unknown(key);
    return census(own.front()).status;
}

// Compares the newest members with their rows, and all of them if plain SQL has changed any of those.
Reader::Census Reader::census(const Promise& group) {
    using enum ResultState;
    Census found{
        {owner::subject(group.owner), group.state != pending, group.state == cancelled},
        group.changed_at};
    auto& status = found.status;
    const auto count_of = [&](ResultState state) -> std::int64_t& {
        return state == pending ? status.pending : state == done ? status.done : status.failed;
    };
    const auto counts = read(sql::count_members(sql_, status.name));
    for (std::size_t i = 0; i < counts.rows(); ++i) {
        count_of(static_cast<ResultState>(as_integer(counts.at(i, 0)).value_or(0))) +=
            as_integer(counts.at(i, 1)).value_or(0);
        found.changed_at =
            std::max(found.changed_at, clamped_time<std::chrono::microseconds>(counts.at(i, 2)));
    }
    if (status.pending + status.failed == 0) return found;
    Reader sample(store_, in_); // has only the corrections that these counts lack
    auto members = sample.unsuccessful_members(status.name, page_size);
    if (!sample.corrections_.empty() && members.size() >= page_size)
        members = sample.unsuccessful_members(status.name, all_members);
    for (const auto& [name, correction] : sample.corrections_) {
        count_of(correction.stored) = std::max<std::int64_t>(0, count_of(correction.stored) - 1);
        ++count_of(correction.wanted.state);
    }
    for (const auto& member : members) {
        if (member.state == pending && found.pending_members.size() < page_size)
            found.pending_members.push_back(member.owner);
    }
    return found;
}

} // namespace rowq::detail::workflow

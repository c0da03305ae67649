#include "features/workflow/repairs.hpp"

#include "features/workflow/signals.hpp"
#include "features/workflow/sql/job_groups.hpp"
#include "features/workflow/sql/jobs.hpp"
#include "features/workflow/sql/promises.hpp"
#include "features/workflow/sql/waits.hpp"
#include "features/workflow/wake_pass.hpp"
#include "features/workflow/wakeups.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::workflow {

using sql::WorkflowSql;

namespace {

// Returns the entries and members of the latest job with this id, in the order of the journal.
std::vector<Record> read_records(Store& store, Reader& reader, const std::string& job) {
    std::vector<Record> records;
    for (auto& row : WorkflowSql::read_promises(reader.read(sql::select_promises(
             store.statements(), Names{owner::of(owner::steps, job)}, true)))) {
        auto record = Record::decode(std::move(row));
        if (record && record->key.type == RecordKey::Type::entry)
            records.push_back(std::move(*record));
    }
    if (records.empty()) return records;
    const auto latest = std::ranges::max(records, {}, &Record::version).key.incarnation;
    std::erase_if(records, [&](const Record& one) { return one.key.incarnation != latest; });
    std::ranges::sort(
        records, {}, [](const Record& one) { return std::tie(one.key.position, one.key.name); });
    return records;
}

// Puts the signals that these waits have consumed in front of the unconsumed ones.
void requeue_signals(
    Store& store, Reader& reader, const std::string& job, const std::vector<Record>& waits,
    Effects& changes) {
    std::map<std::string, std::int64_t> first_ordinals;
    for (auto wait = waits.rbegin(); wait != waits.rend(); ++wait) {
        if (!wait->value) continue;
        std::string_view value = *wait->value;
        std::string signals;
        if (wait->call.type == CallName::Type::signal)
            signals = owner::of_signals(wait->call.name, job);
        if (wait->call.type == CallName::Type::any) signals = take_field(value);
        if (!signals.starts_with(owner::signal)) continue;
        if (!first_ordinals.contains(signals)) {
            for (const auto& first : WorkflowSql::read_promises(
                     reader.read(sql::select_first_promise(store.statements(), signals))))
                first_ordinals[signals] = std::max<std::int64_t>(first.ordinal, INT32_MIN);
        }
        std::ranges::move(
            queue_signal(
                store, signals, wait->key.incarnation, --first_ordinals[signals],
                std::string(value)),
            std::back_inserter(changes));
    }
}

// A redrive returns a job that was cancelled during a wait to that wait. A sleep that is over takes its place.
void cut_wait_short(Store& store, Reader& reader, const std::string& job, Effects& changes) {
    const auto waits = reader.waits_and_jobs({job}).waits[job];
    if (waits.empty() || waits.front().is_for_parent()) return;
    const auto& sql = store.statements();
    changes.push_back(store.bound(sql::end_waits(sql, job, store.now() + recheck_interval)));
    changes.push_back(Store::insert(
        sql.replace_waits, Wait{
                               .job = job,
                               .owner = owner::of(owner::sleep, "redrive"),
                               .version = store.next_serial(),
                               .until = Timestamp()}));
}

} // namespace

Rewind plan_rewind(Store& store, Reader reader, const std::string& job, const std::string& step) {
    auto records = read_records(store, reader, job);
    const auto named = std::ranges::find_if(records, [&](const Record& one) {
        return one.label() == step || one.label() + "#1" == step;
    });
    if (named == records.end())
        store.reject(
            printable(fmt::format(
                R"(job {0} has stored no step "{1}": "rowq show {0}" lists its steps)", job, step)),
            ErrorCode::not_found);
    // The other members of a parallel call do not depend on the named one.
    const auto from = named->key;
    std::erase_if(records, [&](const Record& one) {
        if (one.key.position != from.position) return one.key.position < from.position;
        return !from.name.empty() && one.key.name != from.name;
    });
    Rewind rewind;
    for (const auto& record : records) {
        rewind.changes.push_back(store.remove_record(job, record));
        if (record.is_step() || record.call.is_wait()) rewind.forgotten.push_back(record.label());
    }
    records.erase(records.begin()); // an operator who names a signal's wait wants another answer
    requeue_signals(store, reader, job, records, rewind.changes);
    cut_wait_short(store, reader, job, rewind.changes);
    return rewind;
}

// The job's wait only wakes it. Its replay reads the end from the journal, so both must change.
bool end_sleep(Store& store, const std::string& job, bool dry_run) {
    const auto& sql = store.statements();
    const std::vector ids{store.id_of(job)};
    bool is_asleep = false;
    store.transact_briefly([&](db::Transaction& in) {
        Reader reader(store, &in);
        is_asleep = false;
        if (reader.read(sql::select_jobs(sql, ids, sql::PromiseLock::exclusive_or_skip)).rows() ==
            0)
            return in.finish({});
        auto waits = reader.waits_and_jobs({job}).waits[job];
        is_asleep = waits.size() == 1 && waits.front().owner.starts_with(owner::sleep);
        if (!is_asleep || dry_run) return in.finish({});
        auto& wait = waits.front();
        Effects changes;
        for (auto& record : read_records(store, reader, job)) {
            if (record.call.type != CallName::Type::sleep || record.until <= store.now()) continue;
            record.until = store.now();
            record.version = std::max(store.next_serial(), record.version + 1);
            std::ranges::move(store.store_record(job, record), std::back_inserter(changes));
        }
        wait.until = wait.check_at = store.now();
        changes.push_back(Store::insert(sql.replace_waits, wait));
        recheck_job(store, job, changes);
        return in.finish(claim::effect_calls(changes));
    });
    if (is_asleep && !dry_run) resolve_now(store, {owner::of(recheck_prefix, job)});
    return is_asleep;
}

Names children_of(Store& store, const Names& job_owners, const std::set<std::string>& family) {
    const auto& sql = store.statements();
    Names jobs;
    for (const auto& one : job_owners) jobs.push_back(owner::subject(one));
    std::map<std::string, std::string> found; // with their incarnations
    for_each_page(jobs, [&](auto page) {
        for (const auto& wait :
             WorkflowSql::read_waits(store.read(sql::waits_of(sql, page, false)))) {
            const bool is_work =
                wait.owner.starts_with(owner::job) || wait.owner.starts_with(owner::job_group);
            if (is_work && !wait.is_for_parent() && !family.contains(wait.owner))
                found.emplace(wait.owner, wait.awaited_incarnation);
        }
    });
    Names children;
    for (const auto& one : found) children.push_back(one.first);
    std::set<std::string> spared;
    for_each_page(children, [&](auto page) {
        for (const auto& wait :
             WorkflowSql::read_waits(store.read(sql::active_waits_for(sql, page)))) {
            const auto waiter = owner::of(owner::job, wait.job);
            if (wait.is_for_parent() || family.contains(waiter) || found.contains(waiter) ||
                spared.contains(wait.owner))
                continue;
            for (const auto& row : Reader(store).jobs({wait.job})) {
                if (!lifecycle::has_ended(row.second.state)) spared.insert(wait.owner);
            }
        }
    });
    for (const auto& [child, job] : Reader(store).newest_jobs(children)) {
        if (!job.has_result_of(found[child])) spared.insert(child);
    }
    std::erase_if(children, [&](const std::string& one) { return spared.contains(one); });
    return children;
}

void remove_from_job_group(Store& store, const std::string& group, const Id& member) {
    store.check_name("a job group", group);
    const auto job = store.key_of(member), changed = owner::of(owner::job_group, group);
    Effects changes{store.bound(sql::leave_job_group(
        store.statements(), {.owner = owner::of(owner::job, job), .job_group = group},
        store.now()))};
    wake_waiters(store, changed, changes);
    if (store.write(changes).front().affected == 0)
        store.reject(
            printable(fmt::format(
                R"(job {} is not a member of the job group "{}": see "rowq job-group show")", job,
                group)),
            ErrorCode::not_found);
    resolve_now(store, {changed});
}

} // namespace rowq::detail::workflow

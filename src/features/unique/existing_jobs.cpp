#include "features/unique/existing_jobs.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/server_clock.hpp"

#include <algorithm>
#include <array>

namespace rowq::detail::unique {

db::Results ExistingJobs::read_latest(db::Transaction& in, std::span<const db::Call> calls) const {
    return asks_broker() ? database_.read(calls, {.use = db::Use::application}) : in.run(calls);
}

Timestamp ExistingJobs::database_time(db::Transaction& in) const {
    return query::database_time(database_, [&](const sql::Statement& select) {
        return read_latest(in, std::array{query::bind(select, {})}).front();
    });
}

ExistingJobs::Jobs ExistingJobs::find(db::Transaction& in, Keys keys, Search search) const {
    constexpr std::size_t keys_per_read = 512;
    const auto& settings = inserts_.settings.front();
    const bool is_first = search == Search::first, keeps = policy_ == OnConflict::keep;
    // An insert that skips conflicts finds the jobs with rank 0 more cheaply than a read. But a job
    // that is then deferred is inserted after the others, so this is only for jobs without an order.
    const sql::KeyLookup latest{
        .only_deferred = is_first && keeps && can_.on_conflict && !asks_broker() &&
                         !t_.table.fifo() && !settings.options.partition_key};
    // The caller's read must not wait for a running job.
    const sql::KeyLookup callers{
        .only_deferred = is_first && can_.reads_may_lock, .in_old_snapshot = true};

    Jobs jobs, only_callers;
    for (std::size_t i = 0; i < keys.size(); i += keys_per_read) {
        const auto some = keys.subspan(i, std::min(keys_per_read, keys.size() - i));
        const auto read = [&](sql::KeyLookup lookup, Jobs& found) {
            const auto select = sql::select_existing_jobs(t_, table_.control, some, lookup);
            const std::array calls{query::bind(select, {.queue = settings.queue})};
            const auto results = lookup.in_old_snapshot ? in.run(calls) : read_latest(in, calls);
            std::ranges::move(decode(results.front(), keys), std::back_inserter(found));
        };
        if (asks_broker() && !(is_first && keeps)) read(callers, only_callers);
        read(latest, jobs);
    }
    // Whether there is room beside such a job depends on all others of its key.
    if (is_first && std::ranges::any_of(jobs, &ExistingJob::has_other_kind))
        return find(in, keys, Search::complete);
    std::set<Id> committed;
    for (const auto& job : jobs) committed.insert(job.id);
    for (auto& job : only_callers) {
        job.only_callers = true;
        if (!committed.contains(job.id)) jobs.push_back(std::move(job));
    }
    std::ranges::sort(jobs, {}, [](const auto& job) { return std::tie(job.key, job.rank); });
    return jobs;
}

ExistingJobs::Jobs ExistingJobs::decode(const db::Result& rows, Keys keys) const {
    Jobs jobs;
    const std::string new_kind = inserts_.settings.front().options.kind.value_or("");
    for (std::size_t i = 0; i < rows.rows(); ++i) {
        const auto row = rows.row(i);
        const auto kind = as_text(row[6]).value_or("");
        auto id = query::decode_id(inserts_.id_format, row[0]);
        auto key = as_text(row[1]).value_or("");
        if (key.empty()) continue; // matches the padding of the list
        if (!id || !std::ranges::binary_search(keys, std::string_view(key)))
            throw Error(
                ErrorCode::schema,
                "the existing job has an invalid id, or spells its unique key differently: give the "
                "key column a type that compares exactly, such as varbinary on MySQL");
        jobs.push_back(
            {.id = std::move(*id),
             .key = std::move(key),
             .rank = static_cast<std::size_t>(as_integer(row[2]).value_or(0)),
             .running = as_bool(row[3]) == true,
             .ending = as_bool(row[4]) == true,
             .marker = lifecycle::Marker::in(row[5]),
             .has_other_kind = !kind.empty() && !new_kind.empty() && kind != new_kind});
    }
    return jobs;
}

bool ExistingJobs::lock(db::Transaction& in, Jobs& jobs) {
    if (asks_broker()) find_claimed(in, jobs);
    std::vector<ExistingJob*> wanted;
    for (auto& job : jobs) {
        const bool may_stand_in = !job.running && !job.ending && !job.has_other_kind;
        if (job.only_callers || (policy_ != OnConflict::keep && may_stand_in))
            wanted.push_back(&job);
    }
    const auto missed_before = missed_.size();
    for (auto* job : fail_to_lock(in, wanted)) {
        missed_.emplace(job->id, job->deferred());
        if (job->deferred() || job->only_callers)
            job->gone = true;
        else
            job->running = true;
    }
    if (missed_.size() > missed_before) return false;
    if (!claims_lock_rows_) find_claimed(in, jobs);
    find_progress(in, jobs);
    return true;
}

// Returns the jobs that it could not lock. It waits for no job that may be running.
std::vector<ExistingJob*> ExistingJobs::fail_to_lock(
    db::Transaction& in, const std::vector<ExistingJob*>& jobs) const {
    if (jobs.empty()) return {};
    const std::array locks{
        sql::lock_waiting_job(t_, 0, claims_lock_rows_), sql::lock_waiting_job(t_, 1, false),
        sql::lock_waiting_job(t_, 2, false)};
    std::vector<db::Call> calls;
    for (const auto* job : jobs)
        calls.push_back(query::bind(locks.at(job->rank), {.id = job->id, .key = job->key}));
    const auto results = in.run(calls);
    std::vector<ExistingJob*> failed;
    for (std::size_t i = 0; i < jobs.size(); ++i) {
        if (results[i].rows() == 0) failed.push_back(jobs[i]);
    }
    return failed;
}

// Marks the jobs that run under a lock. The caller's session cannot tell, because it may hold that
// lock itself, as when a handler pushes its own key.
void ExistingJobs::find_claimed(db::Transaction& in, Jobs& jobs) {
    if (policy_ == OnConflict::keep || t_.uses(ClaimStrategy::lease)) return;
    // Such a worker claims without writing, and no file lock of this push lasts until the commit.
    const bool may_start = can_.single_writer && transaction_.stays_open &&
                           (t_.uses(ClaimStrategy::row_lock) || !t_.has(Role::attempt));
    std::vector<ExistingJob*> holders;
    std::vector<Id> ids;
    for (auto& job : jobs) {
        if (job.deferred() || job.running || job.only_callers) continue;
        job.running = may_start;
        holders.push_back(&job);
        ids.push_back(job.id);
    }
    if (holders.empty() || may_start) return;
    if (!guard_) guard_.emplace(database_, t_);
    const auto probe = [&](db::Transaction& by) {
        const auto found = guard_->unclaimed(by, ids, inserts_.clock.now());
        const std::set<Id> unclaimed(found.begin(), found.end());
        for (auto* job : holders) job->running = !unclaimed.contains(job->id);
        if (claims_lock_rows_) {
            for (auto* job : fail_to_lock(by, holders)) job->running = true;
        }
        return asks_broker() ? by.finish({}) : db::Results();
    };
    static_cast<void>(asks_broker() ? database_.transact(probe) : probe(in));
}

// What the jobs have done so far matters for `follow`, and for a job that is past its deadline. A user
// who cannot read the steps gets the answer that inserts the new job.
void ExistingJobs::find_progress(db::Transaction& in, Jobs& jobs) const {
    if (policy_ == OnConflict::replace) return;
    const auto now = inserts_.clock.now();
    const auto& options = inserts_.settings.front().options;
    const auto is_overdue = [&](const ExistingJob& job) {
        return job.marker.expires_at && job.marker.is_overdue(database_time(in));
    };
    const bool reads_steps = table_.select_steps != nullptr;
    std::vector<ExistingJob*> asked;
    std::vector<Id> ids;
    std::vector<sql::Statement> selects;
    for (auto& job : jobs) {
        // Such a job may end without a run. A new one with the same option takes that risk too.
        job.may_skip_work =
            (job.marker.expires_at && !options.expires) ||
            (job.marker.has_parents && options.after.empty() && !options.after_job_group);
        const bool is_followed =
            policy_ == OnConflict::follow && !job.running && !job.deferred() && !job.only_callers;
        if (job.gone || job.ending || (!is_followed && !is_overdue(job))) continue;
        asked.push_back(&job);
        ids.push_back(job.id);
        if (reads_steps) selects.push_back(table_.select_steps(t_, table_.control, job.id));
    }
    if (asked.empty()) return;
    selects.push_back(sql::select_possibly_crashed(t_, ids));
    std::vector<db::Call> calls;
    for (const auto& select : selects) calls.push_back(query::bind(select, {.now = now}));
    const auto results = read_latest(in, calls);
    std::set<std::optional<Id>> crashed;
    for (const auto& id : results.back().values)
        crashed.insert(query::decode_id(selects.back(), id));
    for (std::size_t i = 0; i < asked.size(); ++i) {
        const bool has_steps = reads_steps && results[i].rows() > 0;
        asked[i]->may_skip_work |= has_steps || !reads_steps || crashed.contains(ids[i]);
        const bool has_no_deadline = has_steps && as_integer(results[i].at(0, 0)) == 1;
        asked[i]->ending = !has_no_deadline && is_overdue(*asked[i]);
    }
}

} // namespace rowq::detail::unique

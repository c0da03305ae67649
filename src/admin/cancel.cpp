#include "admin/cancel.hpp"

#include "admin/job_lookup.hpp"
#include "base/uuid.hpp"
#include "base/value_conversions.hpp"
#include "control/job_canceller.hpp"

#include <algorithm>
#include <thread>

namespace rowq::detail::admin {

namespace {

using Effect = sql::CancelEffect;

// Returns the view of the table that has the job: the job table, unless only the dead-letter table
// does. Leaves out the heartbeats, which lag behind the locks.
sql::JobView view_with_job(const JobTables& tables, const Id& id, Effect effect) {
    const auto has_job = [&](const sql::JobView& view) {
        return !read_job_infos(tables, view, {.ids = {id}}, 0).empty();
    };
    const auto* view = &tables.views().front();
    if (tables.views().size() > 1 && has_job(tables.views().back())) {
        if (!has_job(*view))
            view = &tables.views().back();
        else if (effect == Effect::remove)
            throw tables.invalid(
                "the job table and the dead-letter table both have a job with this id: leave the "
                "dead letter out to delete the first, or select the second by its state, dead");
    }
    return {view->t, view->dead_letter_queue, view->is_dead_letter_table};
}

// A request from an earlier call must not hit the job again after a redrive.
void withdraw_requests(const JobTables& tables, const Id& id) {
    if (std::ranges::count(tables.live().cancel_requests, id) == 0) return;
    const Target& target = tables.target();
    auto shared = require_shared_state(target.database, target.table, "cancelling a job");
    for (const auto& request : shared.directives().requests) {
        if (request.job == rowq::to_string(id)) shared.remove_request(request.id);
    }
}

CancelResult request_and_wait(
    const Target& target, const control::JobCanceller& canceller, Effect effect,
    const control::JobCanceller::Attempt& job, std::chrono::milliseconds wait) {
    using std::chrono::milliseconds, std::chrono::steady_clock;
    constexpr milliseconds retry_interval{50};
    auto shared = require_shared_state(
        target.database, target.table, "stopping a job that is running or locked");
    const control::CancelRequest request{
        format_uuid(as_chars(generate_uuid())), rowq::to_string(job.id), effect, job.fingerprint};
    shared.add_request(request);
    const auto start = steady_clock::now();
    for (;;) {
        const auto waited = std::chrono::floor<milliseconds>(steady_clock::now() - start);
        const auto result = canceller.complete(request, shared, target.now + waited);
        if (result != CancelResult::requested || waited >= wait) return result;
        std::this_thread::sleep_for(std::min(retry_interval, wait - waited));
    }
}

// Whether a job that has ended was cancelled, as far as the table's columns can tell.
bool was_cancelled(const JobTables& tables, const sql::JobView& view, const Id& id) {
    const auto jobs = read_job_infos(tables, view, {.ids = {id}}, 0);
    if (jobs.empty()) return false;
    const JobInfo& job = jobs.begin()->second;
    if (!view.t.table.records_failures()) return job.state == JobState::dead;
    return job.last_error == cancelled_message;
}

} // namespace

CancelResult cancel_job(
    const JobTables& tables, const Id& given, bool deletes, std::chrono::milliseconds wait) {
    const Target& target = tables.target();
    const auto id = canonical_id(target, given);
    if (!id) return CancelResult::not_found;
    const auto effect = deletes ? Effect::remove : sql::cancel_effect(target.table);
    const auto view = view_with_job(tables, *id, effect);
    const control::JobCanceller canceller(
        target.database, view, effect, target.database.lock_limits(default_lock_timeout));
    const auto job = canceller.attempt(*id, 0, target.now);
    if (job.result != CancelResult::requested) {
        withdraw_requests(tables, job.result == CancelResult::not_found ? *id : job.id);
        return job.result;
    }

    // The job may end meanwhile, by its handler's outcome or by a worker that serves the request.
    const auto result = request_and_wait(target, canceller, effect, job, wait);
    if (result == CancelResult::finished && was_cancelled(tables, view, job.id))
        return CancelResult::cancelled;
    if (result != CancelResult::not_found) return result;
    return deletes || effect == Effect::discard ? CancelResult::deleted : CancelResult::finished;
}

} // namespace rowq::detail::admin

#include "admin/cancel.hpp"

#include "admin/live_state.hpp"
#include "base/uuid.hpp"
#include "base/value_conversions.hpp"
#include "control/job_canceller.hpp"
#include "query/bind.hpp"

#include <algorithm>
#include <thread>

namespace rowq::detail::admin {

namespace {

// Whether the job is dead because it was cancelled, possibly by a worker on this call's request.
bool was_cancelled(const Target& target, const Id& id) {
    const auto statement = sql::select_failure_columns(target.table_sql());
    const auto row = query::fetch(target.database, statement, {.now = target.now, .id = id});
    if (row.rows() == 0) return false;
    if (as_text(row.at(0, 0)) == "dead") return true;
    return as_text(row.at(0, 1)).value_or("").find(cancelled_message) != std::string::npos;
}

CancelResult request_and_wait(
    const Target& target, control::JobCanceller& canceller, const Id& id, bool deletes,
    std::int64_t hash, std::chrono::milliseconds wait) {
    using std::chrono::steady_clock;
    constexpr std::chrono::milliseconds retry_interval{50};
    auto shared = require_shared_state(
        target.database, target.table, "stopping a job that is running or locked");
    const control::CancelRequest request{
        format_uuid(as_chars(generate_uuid())), rowq::to_string(id), deletes, hash};
    shared.add_request(request);
    const auto start = steady_clock::now();
    for (;;) {
        const auto waited =
            std::chrono::floor<std::chrono::milliseconds>(steady_clock::now() - start);
        const auto result = canceller.attempt(id, deletes, hash, target.now + waited).result;
        if (result != CancelResult::requested) {
            shared.remove_request(request.id);
            return result;
        }
        if (waited >= wait) return result;
        std::this_thread::sleep_for(std::min(retry_interval, wait - waited));
    }
}

CancelResult cancel_in_dead_letter_table(const Target& target, const Id& id, bool deletes) {
    const auto table = target.table.named(target.options.dead_letter);
    const sql::TableSql t{target.dialect, table, target.catalog};
    if (!deletes) {
        const auto row = query::fetch(
            target.database, sql::select_failure_columns(t), {.now = target.now, .id = id});
        return row.rows() > 0 ? CancelResult::finished : CancelResult::not_found;
    }
    return control::JobCanceller(target.database, t, operator_limits(target.database))
        .attempt(id, true, 0, target.now)
        .result;
}

} // namespace

CancelResult cancel_job(
    const Target& target, const Id& given, bool deletes, std::chrono::milliseconds wait) {
    const auto id = canonical_id(target, given);
    if (!id) return CancelResult::not_found;
    control::JobCanceller canceller(
        target.database, target.table_sql(), operator_limits(target.database));
    const auto first = canceller.attempt(*id, deletes, 0, target.now);
    if (first.result == CancelResult::not_found && !target.options.dead_letter.empty() &&
        !target.table.moves_dead_letters_to_queue())
        return cancel_in_dead_letter_table(target, *id, deletes);
    if (first.result != CancelResult::requested) return first.result;

    // The job may have ended meanwhile, by its handler's ack or by a worker that served the request.
    const auto result = request_and_wait(target, canceller, *id, deletes, first.hash, wait);
    if (result == CancelResult::finished && was_cancelled(target, *id))
        return CancelResult::cancelled;
    if (result != CancelResult::not_found) return result;
    const bool keeps_row = target.table.has_dead_state() || target.table.keeps_done_jobs();
    return deletes || !keeps_row ? CancelResult::deleted : CancelResult::finished;
}

} // namespace rowq::detail::admin

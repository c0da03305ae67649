#include "features/history/run_records.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "features/control/heartbeat.hpp"

#include <array>
#include <set>

namespace rowq::detail::history {

using consume::Decision, consume::Job;

namespace {

// A delivery without a run matters only if it ends the job.
bool is_recorded(const Job& job) {
    return job.ran() ||
           lifecycle::has_ended(
               lifecycle::find(lifecycle::State::running, job.decision().event())->to.value());
}

const char* why_released(Decision::Reason reason) noexcept {
    using enum Decision::Reason;
    switch (reason) {
    case conflict: return "its transaction met a deadlock or a serialization failure";
    case failover: return "the database had become read-only";
    case no_resources: return "its handler could not be started";
    case dropped: return "its delivery was destroyed without an outcome";
    default: return "";
    }
}

// Under row locks, a crash rolls back every trace of the claim.
bool may_follow_crash(const claim::Queue& queue, const Job& job) {
    return job.content.lease_expired || (job.attempt() > 1 && !queue.table.has_crash_marker() &&
                                         queue.table.strategy() != ClaimStrategy::row_lock);
}

std::vector<WorkerInfo> decode_heartbeats(const db::Result& rows) {
    std::vector<WorkerInfo> workers(rows.rows());
    for (std::size_t i = 0; i < workers.size(); ++i) {
        workers[i].name = as_text(rows.at(i, 0)).value_or("");
        workers[i].heartbeat_at = clamped_time<std::chrono::milliseconds>(rows.at(i, 2));
        control::decode_status(as_text(rows.at(i, 1)).value_or(""), workers[i]);
    }
    return workers;
}

// Takes the worker and the start from the heartbeat that shows the job's latest start after `since`.
void name_crashed_worker(RunRecord& crash, std::span<const WorkerInfo> workers, Timestamp since) {
    crash.worker.clear();
    since -= std::chrono::milliseconds(50); // a heartbeat has rounded times, by another clock
    for (const auto& worker : workers) {
        for (const auto& subscription : worker.subscriptions) {
            const auto running =
                std::ranges::find(subscription.running, crash.job, &RunningJob::id);
            if (running == subscription.running.end() || running->started_at < since) continue;
            since = running->started_at;
            crash.worker = printable(worker.name);
            crash.run_time = std::max(crash.ended_at, since) - since;
        }
    }
}

const Record& record_of(const Job& job) { return static_cast<const Record&>(*job.record); }

// After a crash of many jobs, most have no record. One query then saves each of those its own.
std::vector<bool> may_have_records(
    const Recorder& recorder, std::span<const sql::HistoryRange> of_jobs) {
    constexpr std::size_t worth_a_round_trip = 8;
    std::vector<bool> found(of_jobs.size(), true);
    if (of_jobs.size() < worth_a_round_trip) return found;
    const auto rows = recorder.read(std::array{recorder.statements().select_recorded_ids(of_jobs)});
    std::set<std::string> recorded;
    for (const auto& id : rows.front().values) recorded.insert(as_text(id).value_or(""));
    for (std::size_t i = 0; i < of_jobs.size(); ++i) found[i] = recorded.contains(of_jobs[i].value);
    return found;
}

claim::Records find_crashes(
    Recorder& recorder, const claim::Queue& queue, std::span<Job* const> jobs) {
    constexpr std::size_t records_per_job = 20;
    const auto catalog = queue.schema->catalog();
    const auto needs_row = [&](const Job& job) {
        return !job.content.lease_expired && job.attempt() == 2 && queue.table.records_failures();
    };
    std::vector<sql::HistoryRange> ranges;
    for (const Job* job : jobs)
        ranges.push_back(sql::records_of_job(job->id(), record_of(*job).run.incarnation));
    const auto has_records = may_have_records(recorder, ranges);
    std::vector<sql::Statement> queries;
    for (std::size_t i = 0; i < jobs.size(); ++i) {
        const Job* job = jobs[i];
        if (has_records[i])
            queries.push_back(recorder.statements().select(ranges[i], {}, records_per_job, false));
        if (needs_row(*job))
            queries.push_back(
                sql::select_if_never_failed({queue.dialect, queue.table, catalog}, job->id()));
    }
    const auto results = recorder.read(queries);
    const auto* result = results.begin();
    std::vector<WorkerInfo> workers;
    claim::Records crashes;
    for (std::size_t i = 0; i < jobs.size(); ++i) {
        Job* job = jobs[i];
        const auto earlier =
            has_records[i] ? sql::HistorySql::read(*result++) : std::vector<sql::StoredRun>();
        const bool never_failed = needs_row(*job) && (result++)->rows() > 0;
        const bool is_unrecorded = has_unrecorded_crash(job->content, earlier, never_failed);
        if (const auto count = count_crashes(job->content, earlier, is_unrecorded))
            job->set_crashes(*count);
        if (!is_unrecorded) continue;
        if (crashes.empty())
            workers = decode_heartbeats(
                recorder.read(std::array{recorder.statements().select_heartbeats()}).front());
        auto& crash =
            static_cast<Record&>(*crashes.emplace_back(std::make_shared<Record>(record_of(*job))));
        recorder.finish(crash, RunOutcome::crashed);
        crash.run.attempt = std::max(job->attempt() - 1, 0);
        crash.run.error = "the worker that held the job died or lost its claim";
        name_crashed_worker(
            crash.run, workers, earlier.empty() ? Timestamp() : earlier.front().run.ended_at);
    }
    return crashes;
}

} // namespace

// A release need not commit anything, so its record takes the backlog.
bool Record::finish(const Job& job) noexcept try {
    if (!is_recorded(job)) return false;
    const auto& decision = job.decision();
    if (job.ran()) {
        run.attempt = job.attempt();
        run.run_time = job.run_time();
        run.wait_time = job.wait_time();
    }
    if (!decision.termination)
        set_error(decision.failure ? decision.failure->message : why_released(decision.reason));
    recorder().finish(*this, lifecycle::recorded_as(decision.event()).value());
    return decision.event() != lifecycle::Event::release;
} catch (...) { // out of memory
    return false;
}

// If the outcome of the commit is unknown, either it has written the record or the job runs again.
void Record::settled(const Job& job, const Error* failure) noexcept try {
    if (!is_recorded(job) || (failure != nullptr && !job.ran())) return;
    if (was_sent && (failure == nullptr || failure->outcome_unknown())) return;
    if (failure != nullptr && run.outcome != RunOutcome::interrupted) {
        constexpr std::size_t max_error_bytes = 1'000;
        const auto own_error = run.error.empty() ? "" : "\nthe run had failed: " + run.error;
        run.outcome = RunOutcome::lost;
        if (!omits_errors)
            run.error =
                printable(shortened(mask_passwords(failure->what()), max_error_bytes)) + own_error;
    }
    recorder().write_later(*this);
} catch (...) { // out of memory
    return;
}

void Record::write_as_failed_step(const Job& job, std::string error) {
    run.attempt = job.attempt();
    set_error(std::move(error));
    recorder().finish(*this, RunOutcome::failed);
    recorder().write_later(*this);
}

// After its first words, an error quotes the handler's output or exception.
void Record::set_error(std::string error) {
    error = omits_errors ? "" : mask_passwords(error);
    run.error = log_limit() == 0 ? error.substr(0, error.find_first_of(":\n")) : std::move(error);
}

// Without an expired lease, a missing record proves a crash only if the history cannot have missed or pruned it.
bool has_unrecorded_crash(
    const Content& job, std::span<const sql::StoredRun> records, bool never_failed) {
    bool is_covered = never_failed;
    for (const auto& record : records) {
        const auto& run = record.run;
        if (run.outcome == RunOutcome::redriven)
            return job.lease_expired || is_covered || job.attempt == 2;
        // These two outcomes clear the lease. Before an expired one, they were those of an earlier run or of a step.
        const bool clears_lease =
            run.outcome == RunOutcome::interrupted || run.outcome == RunOutcome::failed;
        const bool may_end_attempt = clears_lease ? !job.lease_expired : is_failure(run.outcome);
        if (may_end_attempt && run.attempt == job.attempt - 1) return false;
        is_covered |= run.attempt > 0 && run.attempt == job.attempt - 2;
    }
    return job.lease_expired || is_covered;
}

// Crashes can go unrecorded, so this counts the attempts that have no outcome, as far back as the records reach.
std::optional<int> count_crashes(
    const Content& job, std::span<const sql::StoredRun> records, bool has_just_crashed) {
    std::set<int> failed;
    int first_attempt = std::max(job.attempt - 1, 1);
    bool shows_crash = job.lease_expired || has_just_crashed;
    for (const auto& record : records) {
        const auto& run = record.run;
        if (run.outcome == RunOutcome::redriven) break;
        const bool has_failed =
            run.outcome == RunOutcome::failed || run.outcome == RunOutcome::dead;
        const bool has_waited =
            run.outcome == RunOutcome::snoozed || run.outcome == RunOutcome::suspended;
        const bool is_latest_run =
            has_failed ? run.attempt == job.attempt - 1 : has_waited && run.attempt == job.attempt;
        if (is_latest_run && !job.lease_expired) return 0;
        if (has_failed) failed.insert(run.attempt);
        if (run.attempt > 0) first_attempt = std::min(first_attempt, run.attempt);
        shows_crash |= run.outcome == RunOutcome::crashed;
    }
    if (!shows_crash) return std::nullopt;
    return std::max(job.attempt - first_attempt - static_cast<int>(failed.size()), 1);
}

void begin_records(
    Recorder& recorder, const TableSpec& described, const claim::Queue& queue,
    const consume::JobList& claimed) {
    std::vector<Job*> maybe_crashed;
    for (const auto& one : claimed) {
        Job& job = consume::as_job(one);
        job.record = recorder.begin(described, job.content);
        if (job.record && recorder.is_writable() && may_follow_crash(queue, job))
            maybe_crashed.push_back(&job);
    }
    if (maybe_crashed.empty()) return;
    claim::Records crashes;
    try {
        crashes = find_crashes(recorder, queue, maybe_crashed);
        queue.database.write(claim::RecordWrites(crashes).calls(), claim::claim_limits);
    } catch (const Error&) {
        for (const auto& crash : crashes) crash->was_sent = false;
    }
    claim::write_rest_later(crashes);
}

} // namespace rowq::detail::history

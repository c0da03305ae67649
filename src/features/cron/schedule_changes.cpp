#include "features/cron/schedule_changes.hpp"

#include "core/engine/publish/push_checks.hpp"
#include "core/foundation/runtime/deadline.hpp"
#include "features/cron/definition.hpp"
#include "features/cron/due_runs.hpp"

#include <rowq/internal/checks.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::cron {

namespace {

// Repeats `attempt` until it returns a value, which it does unless another process interferes.
template <class Attempt>
auto until_uncontended(const Attempt& attempt) {
    const auto deadline = runtime::Deadline::after(3 * sql::max_schedule_lock_idle);
    for (;;) {
        if (const auto result = attempt()) return *result;
        if (deadline.has_passed())
            throw Error(
                ErrorCode::database, "another session keeps it locked or changes it: try again",
                {.retryable = true, .cause = ErrorCause::lock_not_available});
        runtime::pause(std::chrono::milliseconds(20));
    }
}

ScheduleStore::Reading find_existing(ScheduleStore& store, const std::string& name) {
    if (is_schedule_name(name)) {
        auto reading = store.find(name);
        if (!reading.found.empty()) return reading;
    }
    throw Error(ErrorCode::not_found, "there is no such schedule; \"rowq schedule ls\" lists them");
}

const Schedule& readable_schedule(const StoredSchedule& stored) {
    if (!stored.is_readable) throw Error(ErrorCode::schema, stored.info.error);
    return stored.info.schedule;
}

bool has_same_timing(const Schedule& a, const Schedule& b) {
    return a.cron == b.cron && a.time_zone == b.time_zone && a.every == b.every;
}

// What is stored already keeps working, even if it would be refused today.
void check_new_parts(const Schedule& schedule, const Schedule& stored) {
    if (schedule.cron != stored.cron) check_new_timing(schedule);
    if (schedule.queue != stored.queue) check_new_queue_name(schedule.queue);
}

// A schedule can be paused or replaced although this process cannot read it or lacks its zone.
std::optional<Timing> timing_if_known(const StoredSchedule& stored) try {
    return Timing(readable_schedule(stored));
} catch (const Error&) {
    return std::nullopt;
}

// With `suspends_for`, keeps the due runs as that definition's policy for missed runs says.
Progress progress_of(
    const StoredSchedule& stored, Timestamp now, const Schedule* suspends_for = nullptr) {
    const auto known = timing_if_known(stored);
    const Timing* timing = known ? &*known : nullptr;
    Progress progress(stored.progress, stored.info, now);
    if (suspends_for != nullptr) progress.suspend(*suspends_for, timing, now);
    return progress;
}

bool is_foreign(const ScheduleInfo& info, const Declarations& own) {
    return info.declared && !own.contains(info.schedule.name);
}

// Whether another release has declared the schedule under the same name, but differently.
bool has_foreign_definition(const StoredSchedule& stored, const Declarations& own) {
    const auto found = own.find(stored.info.schedule.name);
    return stored.info.declared && stored.is_readable && found != own.end() &&
           found->second != stored.info.schedule;
}

struct EnqueuedRuns {
    bool committed = false;
    std::optional<Id> last_job = {};
};

// Inserts a job for each run, and stores `state` with the last of them. With `keeps_last_job`, later
// runs still wait for the earlier job.
EnqueuedRuns enqueue_runs(
    ScheduleStore& store, const ScheduledJobs& jobs, const StoredSchedule& stored,
    ScheduleInfo state, Progress progress, std::span<const Timestamp> runs, Timestamp now,
    bool keeps_last_job) {
    if (!runs.empty() && !keeps_last_job) progress.clear_former_traits();
    const auto encoded = progress.encode(state.next_run);
    EnqueuedRuns result;
    if (runs.empty()) {
        result.committed = store.advance(
            stored, [&](db::Transaction&) { return state; }, encoded);
        return result;
    }
    jobs.push(state.schedule, runs, now, [&](const ScheduledJobs::Insert& insert) {
        const auto enqueue = [&](db::Transaction& transaction) {
            result.last_job = insert(transaction);
            state.last_run = runs.back();
            if (keeps_last_job) return state;
            state.last_job.reset();
            if (result.last_job) state.last_job = rowq::to_string(*result.last_job);
            return state;
        };
        return result.committed = store.advance(stored, enqueue, encoded);
    });
    return result;
}

} // namespace

Error about_schedule(const Error& error, std::string_view name) {
    const auto shown = printable(on_one_line(shortened(name, 200)));
    return {error.code(), fmt::format("schedule \"{}\": {}", shown, error.text()), error.details()};
}

bool blocks_next_run(
    const ScheduledJobs& jobs, const StoredSchedule& stored, Timestamp now,
    Timestamp database_now) {
    return stored.info.schedule.overlap == Overlap::skip &&
           jobs.last_is_unfinished(
               stored.info, progress_of(stored, database_now).former_traits(), now, database_now);
}

ScheduleChange save(
    ScheduleStore& store, const ScheduledJobs& jobs, const Schedule& schedule, bool is_declared) {
    check_schedule(schedule);
    jobs.check(schedule);
    return until_uncontended([&]() -> std::optional<ScheduleChange> {
        const auto reading = store.find(schedule.name);
        if (reading.found.empty()) {
            check_new_parts(schedule, {});
            if (!store.insert(schedule, is_declared, Timing(schedule).next(reading.now)))
                return std::nullopt;
            return ScheduleChange::added;
        }
        const auto& stored = reading.found.front();
        const bool is_overridden = is_declared && !stored.info.declared;
        const auto declaration = is_declared ? std::optional(digest_of(schedule)) : std::nullopt;
        if (is_overridden ||
            (stored.info.schedule == schedule && stored.declaration == declaration))
            return ScheduleChange::unchanged;
        check_new_parts(schedule, stored.info.schedule);
        auto next = stored.info.next_run;
        const bool restarts = next && !has_same_timing(stored.info.schedule, schedule);
        auto progress = progress_of(stored, reading.now, restarts ? &schedule : nullptr);
        if (restarts) {
            progress.restart(Timing(schedule), reading.now);
            next = progress.next();
        }
        if (stored.info.last_job) progress.add_former_traits(job_traits(stored.info.schedule));
        if (!store.redefine(stored, schedule, is_declared, next, progress.encode(next)))
            return std::nullopt;
        return ScheduleChange::updated;
    });
}

bool set_paused(ScheduleStore& store, const std::string& name, bool paused) {
    return until_uncontended([&]() -> std::optional<bool> {
        const auto reading = find_existing(store, name);
        const auto& stored = reading.found.front();
        if (stored.info.paused() == paused) return false;
        auto progress = progress_of(stored, reading.now, paused ? &stored.info.schedule : nullptr);
        std::optional<Timestamp> next;
        if (!paused) {
            progress.restart(Timing(readable_schedule(stored)), reading.now);
            next = progress.next();
        }
        if (!store.set_next(stored, next, progress.encode(next))) return std::nullopt;
        return true;
    });
}

std::optional<Id> run_now(
    ScheduleStore& store, const ScheduledJobs& jobs, const std::string& name) {
    const auto attempt = [&]() -> std::optional<EnqueuedRuns> {
        const auto reading = find_existing(store, name);
        const auto& stored = reading.found.front();
        static_cast<void>(readable_schedule(stored));
        auto result = enqueue_runs(
            store, jobs, stored, stored.info, progress_of(stored, reading.now), {&reading.now, 1},
            reading.now, blocks_next_run(jobs, stored, reading.now, reading.now));
        if (!result.committed) return std::nullopt;
        return result;
    };
    return until_uncontended(attempt).last_job;
}

// Everything is decided before the transaction, which keeps it short. That is safe, because the
// transaction does nothing unless the row is still the one that was read.
Advanced run_if_due(
    ScheduleStore& store, const JobsOf& jobs_of, const std::string& name, const Clock& clock,
    const Declarations& own) {
    const auto reading = store.find(name);
    if (reading.found.empty()) return {};
    const auto& stored = reading.found.front();
    const auto first = stored.info.next_run;
    if (!first || (*first > reading.now && !stored.is_readable)) return {};
    if (is_foreign(stored.info, own) || has_foreign_definition(stored, own))
        return {.is_foreign = *first <= reading.now};

    const auto& schedule = readable_schedule(stored);
    const Timing timing(schedule);
    Progress progress(stored.progress, stored.info, reading.now);
    if (*first > reading.now && !progress.is_ahead(timing, reading.now)) return {};
    const auto& jobs = jobs_of(schedule);
    auto due = progress.take_due(schedule, timing, reading.now);
    // The job must be due at once, even if one of the two clocks is ahead.
    const auto now = std::min(clock.now(), reading.now);
    if (!due.runs.empty() && blocks_next_run(jobs, stored, now, reading.now)) {
        due.skipped = due.runs.back();
        due.runs.clear();
    }
    progress.record(timing, due.runs, reading.now);
    auto state = stored.info;
    state.next_run = progress.next();
    if (due.skipped) state.last_skipped = due.skipped;
    if (!enqueue_runs(store, jobs, stored, state, progress, due.runs, now, false).committed)
        return {};
    return {true, schedule.queue, due.runs.size()};
}

} // namespace rowq::detail::cron

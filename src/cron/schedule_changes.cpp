#include "cron/schedule_changes.hpp"

#include "base/sanitize_text.hpp"
#include "cron/definition.hpp"
#include "cron/due_runs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <thread>

namespace rowq::detail::cron {

namespace {

// Repeats `attempt` until it returns a value, which it does unless another process interferes.
template <class Attempt>
auto until_uncontended(const Attempt& attempt) {
    const auto deadline = std::chrono::steady_clock::now() + 3 * sql::max_schedule_lock_idle;
    for (;;) {
        if (const auto result = attempt()) return *result;
        if (std::chrono::steady_clock::now() >= deadline)
            throw Error(
                ErrorCode::database, "another session keeps it locked or changes it: try again",
                {.retryable = true, .cause = ErrorCause::lock_not_available});
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
    }
}

ScheduleStore::Reading find_existing(ScheduleStore& store, const std::string& name) {
    if (is_schedule_name(name)) {
        auto reading = store.find(name);
        if (!reading.found.empty()) return reading;
    }
    throw Error(
        ErrorCode::invalid_config, "there is no such schedule; \"rowq schedule ls\" lists them");
}

const Schedule& readable_schedule(const StoredSchedule& stored) {
    if (!stored.is_readable) throw Error(ErrorCode::schema, stored.info.error);
    return stored.info.schedule;
}

bool has_same_timing(const Schedule& a, const Schedule& b) {
    return a.cron == b.cron && a.time_zone == b.time_zone && a.every == b.every;
}

// Does not repeat the latest run if the database's clock has been set back.
Timestamp first_new_run(const Schedule& schedule, const ScheduleInfo& info, Timestamp now) {
    return Timing(schedule).next(std::max(now, info.last_run.value_or(now)));
}

struct EnqueuedRuns {
    bool committed = false;
    std::optional<Id> last_job = {};
};

bool blocks_next_run(const ScheduledJobs& jobs, const ScheduleInfo& info, Timestamp now) {
    return info.schedule.overlap == Overlap::skip && jobs.last_is_unfinished(info, now);
}

// Inserts a job for each run, and stores `state` with the last of them. With `keeps_last_job`, later
// runs still wait for the earlier job.
EnqueuedRuns enqueue_runs(
    ScheduleStore& store, const ScheduledJobs& jobs, const StoredSchedule& stored,
    ScheduleInfo state, std::span<const Timestamp> runs, Timestamp now, bool keeps_last_job) {
    if (!runs.empty()) jobs.check(state.schedule);
    EnqueuedRuns result;
    result.committed = store.advance(stored, [&](db::Transaction& transaction) {
        if (runs.empty()) return state;
        result.last_job = jobs.insert(transaction, state.schedule, runs, now);
        state.last_run = runs.back();
        if (keeps_last_job) return state;
        state.last_job.reset();
        if (result.last_job) state.last_job = rowq::to_string(*result.last_job);
        return state;
    });
    return result;
}

} // namespace

Error about_schedule(const Error& error, std::string_view name) {
    const auto shown = printable(on_one_line(shortened(name, 200)));
    return {error.code(), fmt::format("schedule \"{}\": {}", shown, error.text()), error.details()};
}

ScheduleChange declare(ScheduleStore& store, const ScheduledJobs& jobs, const Schedule& schedule) {
    check_schedule(schedule);
    jobs.check(schedule);
    return until_uncontended([&]() -> std::optional<ScheduleChange> {
        const auto reading = store.find(schedule.name);
        if (reading.found.empty()) {
            if (!store.insert(schedule, Timing(schedule).next(reading.now))) return std::nullopt;
            return ScheduleChange::added;
        }
        const auto& stored = reading.found.front();
        if (stored.info.schedule == schedule) return ScheduleChange::unchanged;
        auto next = stored.info.next_run;
        if (next && !has_same_timing(stored.info.schedule, schedule))
            next = first_new_run(schedule, stored.info, reading.now);
        if (!store.redefine(stored, schedule, next)) return std::nullopt;
        return ScheduleChange::updated;
    });
}

bool set_paused(ScheduleStore& store, const std::string& name, bool paused) {
    return until_uncontended([&]() -> std::optional<bool> {
        const auto reading = find_existing(store, name);
        const auto& stored = reading.found.front();
        if (stored.info.paused() == paused) return false;
        std::optional<Timestamp> next;
        if (!paused) next = first_new_run(readable_schedule(stored), stored.info, reading.now);
        if (!store.set_next(stored, next)) return std::nullopt;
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
            store, jobs, stored, stored.info, {&reading.now, 1}, reading.now,
            blocks_next_run(jobs, stored.info, reading.now));
        if (!result.committed) return std::nullopt;
        return result;
    };
    return until_uncontended(attempt).last_job;
}

// Everything is decided before the transaction, which keeps it short. That is safe, because the
// transaction does nothing unless the row is still the one that was read.
Advanced run_if_due(
    ScheduleStore& store, const ScheduledJobs& jobs, const std::string& name, const Clock& clock) {
    const auto reading = store.find(name);
    if (reading.found.empty()) return {};
    const auto& stored = reading.found.front();
    const auto first = stored.info.next_run;
    if (!first || *first > reading.now) return {};

    const auto& schedule = readable_schedule(stored);
    auto due = due_runs(schedule, Timing(schedule), *first, reading.now);
    if (!due.runs.empty() && blocks_next_run(jobs, stored.info, clock.now())) {
        due.skipped = due.runs.back();
        due.runs.clear();
    }
    auto state = stored.info;
    state.next_run = due.next;
    if (due.skipped) state.last_skipped = due.skipped;
    if (!enqueue_runs(store, jobs, stored, state, due.runs, clock.now(), false).committed)
        return {};
    return {true, due.runs.empty() ? std::nullopt : std::optional(schedule.queue)};
}

} // namespace rowq::detail::cron

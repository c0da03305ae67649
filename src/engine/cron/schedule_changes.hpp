// The changes that can be made to a stored schedule. Each reads the row, decides, and writes unless
// the row has changed in the meantime.
#pragma once

#include "engine/cron/schedule_store.hpp"
#include "engine/cron/scheduled_jobs.hpp"

#include <rowq/clock.hpp>

#include <functional>
#include <optional>
#include <string>

namespace rowq::detail::cron {

// Returns the error with the schedule's name in front of its text.
[[nodiscard]] Error about_schedule(const Error& error, std::string_view name);

// Adds a schedule or replaces its definition. A pause stays, and so do the runs that are due.
// Throws `invalid_config` if the schedule is invalid or does not fit the table.
ScheduleChange declare(ScheduleStore& store, const ScheduledJobs& jobs, const Schedule& schedule);

// These throw `invalid_config` if there is no such schedule.
// Returns false if the schedule was in that state already.
bool set_paused(ScheduleStore& store, const std::string& name, bool paused);
// Enqueues a job for the present time, regardless of a pause and of the overlap policy.
std::optional<Id> run_now(ScheduleStore& store, const ScheduledJobs& jobs, const std::string& name);

struct Advanced {
    bool by_this_call = false; // false: another process has done it or is doing it
    std::string queue = {};
    std::size_t jobs = 0; // that were added to `queue`
};
// Enqueues the jobs for the runs that are due, and moves the schedule's next run past them.
// Also moves that run back if the database's clock has gone back.
[[nodiscard]] Advanced run_if_due(
    ScheduleStore& store, const std::function<const ScheduledJobs&(const Schedule&)>& jobs_of,
    const std::string& name, const Clock& clock);

// Whether the schedule skips its runs because its latest job is unfinished. `stored` must come from
// ScheduleStore::find_to_change(). `now` is the time by the workers' clock.
[[nodiscard]] bool blocks_next_run(
    const ScheduledJobs& jobs, const StoredSchedule& stored, Timestamp now, Timestamp database_now);

} // namespace rowq::detail::cron

// The changes that can be made to a stored schedule. Each reads the row, decides, and writes unless
// the row has changed in the meantime.
//
// A schedule that is removed from the code must stop. But a starting process cannot delete those
// that it does not know: they may belong to another program, or to a release that outlives this one.
// So nothing is deleted, and a declared schedule is run only by the processes that declare it.
//
// The same goes for each definition of a schedule. control/declarations.hpp says which one is stored.
#pragma once

#include "features/cron/schedule_store.hpp"
#include "features/cron/scheduled_jobs.hpp"

#include <rowq/clock.hpp>

#include <functional>
#include <map>
#include <optional>
#include <string>

namespace rowq::detail::cron {

// The schedules that this process declares for a table, by name.
using Declarations = std::map<std::string, Schedule>;
// Returns the object that inserts the jobs of a schedule.
using JobsOf = std::function<const ScheduledJobs&(const Schedule&)>;

// Returns the error with the schedule's name in front of its text.
[[nodiscard]] Error about_schedule(const Error& error, std::string_view name);

// Adds a schedule or replaces its definition. A pause stays, and so do the runs that are due.
// A declaration does not replace what an operator has added.
// Throws `invalid_config` if the schedule is invalid or does not fit the table.
ScheduleChange save(
    ScheduleStore& store, const ScheduledJobs& jobs, const Schedule& schedule, bool is_declared);

// These throw `invalid_config` if there is no such schedule.
// Returns false if the schedule was in that state already.
bool set_paused(ScheduleStore& store, const std::string& name, bool paused);
// Enqueues a job for the present time, regardless of a pause and of the overlap policy.
std::optional<Id> run_now(ScheduleStore& store, const ScheduledJobs& jobs, const std::string& name);

struct Advanced {
    bool by_this_call = false; // false: another process has done it or is doing it
    std::string queue = {};
    std::size_t jobs = 0;    // that were added to `queue`
    bool is_foreign = false; // it is due, but only other processes declare it in this form
};
// Enqueues the jobs for the runs that are due, and moves the schedule's next run past them.
// Also moves that run back if the database's clock has gone back.
[[nodiscard]] Advanced run_if_due(
    ScheduleStore& store, const JobsOf& jobs_of, const std::string& name, const Clock& clock,
    const Declarations& own = {});

// Whether the schedule skips its runs because its latest job is unfinished. `now` is the time by
// the workers' clock.
[[nodiscard]] bool blocks_next_run(
    const ScheduledJobs& jobs, const StoredSchedule& stored, Timestamp now, Timestamp database_now);

} // namespace rowq::detail::cron

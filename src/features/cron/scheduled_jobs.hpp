// Inserts the jobs of schedules into a job table, and finds out whether they have finished.
#pragma once

#include "core/storage/db/database.hpp"
#include "core/storage/sql/schema/catalog.hpp"
#include "features/cron/due_runs.hpp"
#include "features/cron/push_target.hpp"
#include "features/workflow/push.hpp"

#include <rowq/schedule.hpp>

#include <optional>
#include <span>

namespace rowq::detail::cron {

[[nodiscard]] JobTraits job_traits(const Schedule& schedule);

// A run is a push like that of the CLI, in the transaction that advances its schedule. Thread safe.
class ScheduledJobs {
public:
    // Reads the table's columns. Throws `schema` if the table or its payload column is missing.
    ScheduledJobs(
        db::Database& database, TableSpec table, const workflow::PushEffectsByTable& effects,
        db::RunOptions limits);

    // Throws `invalid_config` if the table cannot store the schedule's jobs as it defines them.
    void check(const Schedule& schedule) const;

    // Pushes one job for each run. `transact` calls Insert in a transaction, and returns whether that
    // has committed. Insert returns the last id, if the database reports it. `now` is the time by the
    // workers' clock. Throws like check(), and the errors of `transact`.
    using Insert = std::function<std::optional<Id>(db::Transaction&)>;
    void push(
        const Schedule& schedule, std::span<const Timestamp> runs, Timestamp now,
        const std::function<bool(const Insert&)>& transact) const;

    // Whether the schedule's latest job is still due, delayed or running. A delayed job does not
    // count if its run is after `database_now`, because the clocks were then ahead. The job has the
    // traits of the present definition, or some of the `former` ones.
    [[nodiscard]] bool last_is_unfinished(
        const ScheduleInfo& info, std::span<const JobTraits> former, Timestamp now,
        Timestamp database_now) const;

private:
    [[nodiscard]] Inserts::Settings settings_for(const Schedule& schedule, Timestamp run) const;
    // May change the settings. Returns null if there are no effects.
    [[nodiscard]] std::shared_ptr<PushEffects> effects_for(
        std::vector<Inserts::Settings>& settings) const;
    // Whether the table has the column, and the database would not fill it.
    [[nodiscard]] bool needs_value(Role role) const;
    [[nodiscard]] bool learns_ids() const;

    db::Database& database_;
    const sql::Dialect& dialect_;
    TableSpec table_;
    db::RunOptions limits_;
    PushTarget target_;
    const sql::Catalog& catalog_ = target_.catalog();
    TableSpec fitted_{target_.description()}; // for inserts
    PushEffects::Source effects_;
    mutable InsertCache statements_;
};

} // namespace rowq::detail::cron

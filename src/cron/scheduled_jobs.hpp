// Inserts the jobs of schedules into a job table, and finds out whether they have finished.
#pragma once

#include "cron/due_runs.hpp"
#include "db/database.hpp"
#include "publish/column_values.hpp"
#include "query/shard_map.hpp"
#include "sql/catalog.hpp"

#include <rowq/schedule.hpp>

#include <optional>
#include <span>

namespace rowq::detail::cron {

[[nodiscard]] JobTraits job_traits(const Schedule& schedule);

// Unlike a publisher, which trusts the description, this also consults the catalog: any worker must
// be able to insert, although its description was written for consuming. Thread safe.
class ScheduledJobs {
public:
    // Reads the table's columns. Throws `schema` if the table or its payload column is missing.
    ScheduledJobs(db::Database& database, TableSpec table, db::RunOptions limits);

    // Throws `invalid_config` if the table cannot store the schedule's jobs as it defines them.
    void check(const Schedule& schedule) const;

    // Inserts one job for each run, and returns the last id if the database reports it. `now` is the
    // time by the workers' clock. Requires that check() has passed.
    [[nodiscard]] std::optional<Id> insert(
        db::Transaction& transaction, const Schedule& schedule, std::span<const Timestamp> runs,
        Timestamp now) const;

    // Whether the schedule's latest job is still due, delayed or running. A delayed job does not
    // count if its run is after `database_now`, because the clocks were then ahead. The job has the
    // traits of the present definition, or some of the `former` ones.
    [[nodiscard]] bool last_is_unfinished(
        const ScheduleInfo& info, std::span<const JobTraits> former, Timestamp now,
        Timestamp database_now) const;

private:
    [[nodiscard]] PushOptions push_options(const Schedule& schedule, Timestamp run) const;
    // Whether the table has the column, and the database would not fill it.
    [[nodiscard]] bool needs_value(Role role) const;
    [[nodiscard]] bool supplies_uuid() const;
    [[nodiscard]] bool learns_ids() const;

    db::Database& database_;
    const sql::Dialect& dialect_;
    TableSpec table_;
    db::RunOptions limits_;
    sql::Catalog catalog_;
    std::shared_ptr<query::ShardMap> shards_; // null without shards
};

} // namespace rowq::detail::cron

// Reads and writes the rows of rowq_schedules that belong to one job table.
#pragma once

#include "core/engine/notify/table_poll.hpp"
#include "features/control/schema.hpp"
#include "features/cron/sql/schedules.hpp"

#include <rowq/schedule.hpp>

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::cron {

// A schedule as it was read. The changes that take one apply only if the row is still the same.
struct StoredSchedule {
    ScheduleInfo info = {};
    std::int64_t revision = 0;
    bool is_readable = true;   // false: info.error says why the definition cannot be read
    std::string progress = {}; // see Progress
    std::optional<std::string> declaration = {}; // see control/declarations.hpp
};

struct UpcomingRun {
    std::string name;
    std::int64_t revision = 0;
    std::chrono::microseconds due_in{0}; // not positive if the run is due
    Timestamp now = {};                  // the database's time
};

// Not thread safe. All methods throw Error if the database fails or refuses.
class ScheduleStore {
public:
    // Does not connect. `limits` apply to every statement.
    ScheduleStore(db::Database& database, std::string_view job_table, db::RunOptions limits);

    [[nodiscard]] db::Database& database() const noexcept { return database_; }
    [[nodiscard]] const db::RunOptions& limits() const noexcept { return limits_; }

    // Looks for the table. The other methods require that it was found.
    [[nodiscard]] control::TableAccess locate();
    // Calls locate(), and throws `schema` with a hint unless the table is readable.
    void require();
    [[nodiscard]] std::string grants() const; // what a user needs, for messages

    struct Reading {
        Timestamp now; // the database's time
        std::vector<StoredSchedule> found;
    };
    [[nodiscard]] Reading find(const std::string& name);
    [[nodiscard]] Reading find_by_last_job(const std::string& id);
    [[nodiscard]] Reading page(const std::string& after, std::size_t limit);
    // The next runs of the first `limit` schedules that are not paused, in one query.
    [[nodiscard]] std::vector<UpcomingRun> upcoming(
        std::size_t limit, notify::PolledRead* polled = nullptr);
    // The schedules whose stored next run is not the first one after the present time. Reads all.
    [[nodiscard]] std::vector<UpcomingRun> ahead_of_clock();
    [[nodiscard]] ScheduleStats stats();

    // These return false if another process came first. `progress` is stored with the change.
    [[nodiscard]] bool insert(const Schedule& schedule, bool is_declared, Timestamp next);
    [[nodiscard]] bool redefine(
        const StoredSchedule& stored, const Schedule& schedule, bool is_declared,
        std::optional<Timestamp> next, const std::string& progress);
    [[nodiscard]] bool set_next(
        const StoredSchedule& stored, std::optional<Timestamp> next, const std::string& progress);
    [[nodiscard]] bool retire(const UpcomingRun& run);
    // Leaves the schedule to its declarers. Returns false unless an operator has added it.
    [[nodiscard]] bool end_override(const std::string& name);
    bool remove(const std::string& name);
    void record_error(const UpcomingRun& run, std::string_view error);

    // In one transaction: locks the row, calls `enqueue`, and stores the state that it returns.
    // Returns false, without calling it, if the row has changed or another session has locked it.
    // `enqueue` may be called again after a rollback, and on another thread.
    using Enqueue = std::function<ScheduleInfo(db::Transaction&)>;
    [[nodiscard]] bool advance(
        const StoredSchedule& stored, const Enqueue& enqueue, const std::string& progress);

private:
    [[nodiscard]] Reading read_rows(db::Call call);
    [[nodiscard]] db::Result read(const db::Call& call);
    bool write(const db::Call& call); // returns whether a row was changed

    db::Database& database_;
    db::RunOptions limits_;
    control::Schema schema_;
    sql::ScheduleSql sql_{schema_.statements()};
};

} // namespace rowq::detail::cron

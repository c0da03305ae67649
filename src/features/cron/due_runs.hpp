// Decides which runs of a schedule get a job, and when. Pure.
#pragma once

#include "features/cron/timing.hpp"

#include <rowq/schedule.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace rowq::detail::cron {

// A run that is later than this counts as missed.
inline constexpr std::chrono::minutes max_run_delay{1};
// Bounds the size of one transaction. A schedule with more runs to catch up on stays due.
inline constexpr std::size_t max_runs_at_once = 10;

struct DueRuns {
    std::vector<Timestamp> runs = {};      // oldest first
    std::optional<Timestamp> skipped = {}; // the latest run, if a `skip` policy leaves it out
};

// The parts of a schedule's definition by which its job is told from a dead letter, and from another
// job that has reused the id.
struct JobTraits {
    std::string queue;
    std::uint64_t payload_hash = 0;

    bool operator==(const JobTraits&) const = default;
};

// How far a schedule has come. Its next run alone cannot tell that: the clock may have been wrong
// when it was chosen, and an edit or a pause replaces it while runs are still due. So this also
// knows which runs have had their jobs, and which are still owed one.
//
// `now` is the database's time, and may jump either way between calls.
class Progress {
public:
    // Reads the result of encode(), which may be empty or damaged. If plain SQL has changed the next
    // run of the schedule's `row` since, continues from there.
    Progress(const std::string& stored, const ScheduleInfo& row, Timestamp now);
    // Takes the next run with which the row is stored.
    [[nodiscard]] std::string encode(std::optional<Timestamp> next) const;

    [[nodiscard]] Timestamp next() const; // when take_due() has something to do
    // Whether the clock has gone back so far that take_due() must choose the next run again.
    [[nodiscard]] bool is_ahead(const Timing& timing, Timestamp now) const;

    // Applies the policy for missed runs, and moves past the runs that it returns. The work does
    // not grow with the number of runs that are left out.
    [[nodiscard]] DueRuns take_due(const Schedule& schedule, const Timing& timing, Timestamp now);
    // Notes that these runs have got their jobs.
    void record(const Timing& timing, std::span<const Timestamp> runs, Timestamp now);

    // Call before a pause or a change of the timing. The runs that are due stay owed. `timing` is
    // null if this process cannot read it.
    void suspend(const Schedule& schedule, const Timing* timing, Timestamp now);
    // Call after it. Continues with the first run after `now`.
    void restart(const Timing& timing, Timestamp now);

    // The traits that edits have replaced since the latest job was enqueued. The job may have any.
    [[nodiscard]] const std::vector<JobTraits>& former_traits() const noexcept { return former_; }
    void add_former_traits(JobTraits traits);
    void clear_former_traits() noexcept { former_.clear(); }

private:
    struct Span { // all runs from `first` to `last` have had their jobs
        Timestamp first;
        Timestamp last;
    };

    [[nodiscard]] bool decode(const std::string& stored, std::optional<Timestamp>& next);
    [[nodiscard]] const Span* span_at(Timestamp time) const;
    [[nodiscard]] Timestamp first_run_after(const Timing& timing, Timestamp after) const;
    void rewind(const Timing& timing, Timestamp now);
    void collect_due(const Timing& timing, Timestamp now, std::size_t count);

    Timestamp cursor_;              // the first run that has not been looked at
    Timestamp since_;               // the first run since the schedule was added, edited or resumed
    Timestamp decided_;             // the time at which `cursor_` was chosen
    std::int64_t passes_ = 0;       // how often the clock has been seen to go back
    std::vector<Span> done_;        // ascending
    std::vector<Timestamp> owed_;   // ascending
    std::vector<JobTraits> former_; // oldest first
};

} // namespace rowq::detail::cron

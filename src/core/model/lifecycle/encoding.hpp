// The special values by which a job's row stores what its table has no column for.
//
// rowq serves tables that it has not designed, and that other programs read too. So it adds no state
// column, and most states follow from the due time, the lease and the marks for done and dead jobs.
// The others use reserved values, all of which are defined here:
//
//   waiting                the due time is `waiting_time`, so no program's claim takes the job
//   failed_by_dependency   dead, and the due time is `failed_by_dependency_time`
//   cancelled, expired     dead, and the last error is a reserved text, which no handler can record
//
// sql/states/job_view.hpp builds the conditions for these states, and sql/states/state_changes.hpp the assignments.
#pragma once

#include "core/model/lifecycle/transitions.hpp"

#include <chrono>
#include <string>

namespace rowq::detail::lifecycle {

// Any due time on 1 January 2200 is a *wait mark*. No delay reaches that day. A job that ends during
// its wait keeps the mark, so that a redrive makes it wait again.
inline constexpr Timestamp waiting_time = std::chrono::sys_days(std::chrono::year(2200) / 1 / 1);
inline constexpr Timestamp failed_by_dependency_time = waiting_time + std::chrono::hours(12);
// In an index on the due time, the marked jobs follow the first of these, up to the second.
inline constexpr Timestamp before_wait_marks = waiting_time - std::chrono::seconds(1);
inline constexpr Timestamp last_wait_mark = waiting_time + std::chrono::days(1);
// For the error about a table whose jobs cannot wait.
inline constexpr std::string_view wait_mark_requirement =
    "a due_at column that can store the year 2200, which MySQL's timestamp and 32-bit integers cannot";

[[nodiscard]] constexpr bool is_wait_mark(std::optional<Timestamp> due_at) noexcept {
    return due_at && *due_at >= waiting_time && *due_at <= last_wait_mark;
}

// The last error of a cancelled or expired job. Empty for other states.
[[nodiscard]] std::string_view reserved_error(State state) noexcept;
// Returns a failure's message in a form that no reserved error has, even if its column truncates it.
[[nodiscard]] std::string unreserved(std::string message);

// The state of a row, from what sql::job_state() says about it. A table without a dead state marks
// cancelled and expired jobs as done.
[[nodiscard]] State stored_state(
    JobState shown, std::string_view last_error, bool has_dead_state,
    std::optional<Timestamp> due_at = {}) noexcept;

// The header that tells whoever has a job's row, without another statement, that the control tables
// hold something about the job. A plain job has none, and so its transitions have no effects.
struct Marker {
    static constexpr std::string_view header = "rowq_workflow";
    static constexpr std::string_view keep_result_field = "keep_ms";
    static constexpr std::string_view parents_field = "after";
    static constexpr std::chrono::hours max_duration{24 * 36'525};

    std::optional<std::chrono::milliseconds> keep_result = {};
    bool result_is_optional = false; // it is kept only because the job is in a job group
    bool has_parents = false;
    std::string job_group = {};
    std::optional<Timestamp> expires_at = {};
    bool has_journal = false; // a run has begun a step or a wait
    std::string table = {};   // where the last two apply, which is not in a dead-letter table

    // Returns the marker without what applies only in another table than this one.
    [[nodiscard]] Marker within(std::string_view relation) const;
    [[nodiscard]] bool is_empty() const noexcept {
        return !keep_result && !has_parents && !expires_at && !has_journal;
    }
    [[nodiscard]] bool is_overdue(Timestamp now) const { return expires_at && *expires_at <= now; }

    [[nodiscard]] std::string added_to(std::string_view headers) const;
    // Removes the marker from `headers`. Empty if there is none.
    [[nodiscard]] static std::optional<Marker> take_from(std::string& headers);
    // Reads a value of the headers column. All members have their defaults if it has no marker.
    [[nodiscard]] static Marker in(const Value& headers);
};

// The event by which a job is replaced with one of the job group `new_group`, which may be empty.
[[nodiscard]] inline Event replacement_of(const Marker& job, std::string_view new_group) {
    return !new_group.empty() && job.job_group == new_group ? Event::replace_member
                                                            : Event::replace;
}

} // namespace rowq::detail::lifecycle

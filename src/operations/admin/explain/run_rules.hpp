// A queue that finishes jobs can hide a host, a kind or a job that never does. These rules find them
// in records of the history, for both the doctor and explain. They do no I/O.
//
// A healthy system has bad records too: some attempts fail, a deployment interrupts every running
// job, and a killed process leaves a crash for every job that it held or had prefetched. So no rule
// counts records alone. Each asks whether the same subject is hit again and again, or fares much
// worse than its peers or its own past.
#pragma once

#include <rowq/diagnosis.hpp>
#include <rowq/history.hpp>

#include <optional>
#include <vector>

namespace rowq::detail::admin {

using Runs = std::vector<RunRecord>; // newest first

// How many records of one job or kind the rules need.
inline constexpr std::size_t runs_per_subject = 200;
// Even if every second attempt fails, this many in a row are a chance of one in a million.
inline constexpr std::size_t long_failure_streak = 20;
// After this time, a problem that has not occurred again counts as over.
inline constexpr std::chrono::minutes problem_memory{15};

// True from 60 times max_due_age on, by default an hour. For what is normal unless it goes on and on.
[[nodiscard]] inline bool is_very_long(
    std::chrono::microseconds time, const DoctorOptions& options) {
    return std::chrono::floor<std::chrono::milliseconds>(time / 60) >= options.max_due_age;
}

// The value of a fact, or "".
[[nodiscard]] std::string fact_of(const Evidence& evidence, std::string_view name);

// How the latest jobs of a queue or a kind have ended.
struct Endings {
    std::int64_t done = 0, dead = 0, expired = 0;

    [[nodiscard]] std::int64_t all() const noexcept { return done + dead + expired; }
};

struct RunRules {
    Timestamp now;
    DoctorOptions options = {};

    // Finds the hosts that fail at, or are slow with, a kind of job that other hosts handle well.
    [[nodiscard]] std::vector<Finding> judge_hosts(const Runs& runs) const;
    // Finds processes that have died one after another, whichever jobs they ran.
    [[nodiscard]] std::optional<Finding> judge_crashes(const Runs& runs) const;
    // Finds that one job keeps crashing, being interrupted or snoozing. `all_crashes` are the table's latest.
    [[nodiscard]] std::optional<Finding> judge_job(
        const Runs& runs, const Runs& all_crashes = {}) const;

    // These find that too many jobs are dead or expired. The caller adds whose jobs they are.
    [[nodiscard]] std::optional<Finding> judge_endings(const Runs& runs) const;
    [[nodiscard]] std::optional<Finding> judge_endings(const Endings& endings) const;

    // These take the records of one kind in one queue.
    [[nodiscard]] std::optional<Finding> judge_failures(const Runs& runs) const;
    // Compares the newest of `runs` with the oldest of `earlier`, which may be the same list.
    [[nodiscard]] std::optional<Finding> judge_speed(const Runs& runs, const Runs& earlier) const;
    // False if judge_speed() would find nothing, whatever the earlier runs are.
    [[nodiscard]] bool may_be_slow(const Runs& runs) const;
};

} // namespace rowq::detail::admin

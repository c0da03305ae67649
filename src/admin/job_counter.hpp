// Counts the jobs of one table by queue and state, with a bounded amount of work.
#pragma once

#include "admin/job_tables.hpp"

#include <array>
#include <map>

namespace rowq::detail::admin {

struct QueueCounts {
    std::array<Count, 6> counts = {};
    std::optional<Timestamp> oldest_due = {};

    [[nodiscard]] Count& operator[](JobState state) {
        return counts.at(static_cast<std::size_t>(state));
    }
};

struct JobCounts {
    std::map<std::string, QueueCounts> queues = {};
    bool more_queues = false; // other queues may have unfinished or dead jobs
};

// The result has the `known` queues even if they are empty. With `exact`, reads the whole table.
[[nodiscard]] JobCounts count_jobs(
    const JobTables& tables, const sql::JobView& view, const std::vector<std::string>& known,
    bool exact);

} // namespace rowq::detail::admin

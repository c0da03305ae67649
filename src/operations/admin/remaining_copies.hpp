// Finds the copies of a text that an erasure has to leave, because they need not belong to the same person.
#pragma once

#include "operations/admin/job_tables.hpp"

#include <map>
#include <set>

namespace rowq::detail::admin {

struct RemainingCopies {
    std::map<Id, std::string> jobs;     // each with the part of it that has the text
    std::vector<std::string> others;    // see EraseReport::remaining
    std::set<std::string> dead_letters; // the ids of those that are jobs in a dead-letter table
};

// Needs the control tables.
[[nodiscard]] RemainingCopies find_remaining_copies(
    const JobTables& tables, const std::string& text);

} // namespace rowq::detail::admin

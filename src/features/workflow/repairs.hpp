// What an operator's repairs of a workflow read and change. rowq::Admin has their contracts.
#pragma once

#include "features/workflow/reader.hpp"

namespace rowq::detail::workflow {

struct Rewind {
    Names forgotten = {}; // see Record::label()
    Effects changes = {};
};

// Plans Admin::redrive_from_step(). To make the changes, read in the transaction that has locked the job's row and
// redrives it. Throws `not_found`.
[[nodiscard]] Rewind plan_rewind(
    Store& store, Reader reader, const std::string& job, const std::string& step);

// Ends the job's sleep now, also for its replays. Returns false if the job is not in a sleep, or is locked.
[[nodiscard]] bool end_sleep(Store& store, const std::string& job, bool dry_run);

// Returns the jobs and job groups, as owners, that these jobs have pushed or waited for.
// Leaves out those in `family`, and those for which the handler of a job outside it is waiting.
[[nodiscard]] Names children_of(
    Store& store, const Names& job_owners, const std::set<std::string>& family);

void remove_from_job_group(Store& store, const std::string& group, const Id& member);

} // namespace rowq::detail::workflow

// Shows the messages of an error group, which may mix several causes.
#pragma once

#include "job_selection.hpp"

namespace rowq::cli {

// One line for each variant, with its fingerprint and its number of jobs.
[[nodiscard]] std::string variant_lines(const ErrorGroup& group);

// Call before an action. Unless --all is given, throws UsageError with the variants if --fingerprint names a whole
// group that has several. `state` is that of the jobs which the action takes by default, if only one.
void require_choice_of_variants(
    const Admin& admin, const JobSelection& jobs, std::optional<JobState> state);

} // namespace rowq::cli

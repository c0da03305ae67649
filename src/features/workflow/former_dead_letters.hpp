// The dead letters that workers of format 0 have listed in the table rowq_dead_letters.
//
// Such a worker moved a job with steps to a dead-letter table, and noted nothing with the steps when it moved one to a
// dead-letter queue. So only that list tells where those jobs are. Nothing adds to it any more.
#pragma once

#include "features/workflow/store.hpp"

namespace rowq::detail::workflow {

[[nodiscard]] bool is_former_dead_letter_queue(Store& store, const std::string& queue);

// Of jobs that the job table lacks, returns those that are in such a table. Returns all if the user may not look.
[[nodiscard]] Names in_former_dead_letter_tables(Store& store, const Names& jobs);

} // namespace rowq::detail::workflow

// Deletes the promises and waits that nothing needs any more.
//
// A job needs its steps and waits while it may run again, and shows them while its result is kept. A
// wait needs its promise, and a group its members. A row that is needed gets a later check_at.
// Retention never looks at an active wait, and once a day at the other rows of a waiting or dead job.
#pragma once

#include "features/workflow/store.hpp"

namespace rowq::detail::workflow {

// Checks a page of the promises that are due for it. Returns true if more are.
bool prune_promises(Store& store);

// Checks waits that were due for it at `now`, and whose timeouts have been acted on.
void prune_waits(Store& store, std::vector<Wait> waits, Timestamp now);

// Tells the retention of every worker to look for jobs in this table too. A redrive resumes them.
[[nodiscard]] claim::Effect register_dead_letter_table(Store& store, const std::string& name);

} // namespace rowq::detail::workflow

// Deletes the promises and waits that nothing needs any more.
//
// A job needs its steps and waits while it may run again, and shows them while its result is kept. A
// wait needs its promise, and a group its members. A row that is needed gets a later check_at.
// Retention never looks at an active wait, and once a day at the other rows of a waiting or dead job.
#pragma once

#include "features/workflow/store.hpp"

namespace rowq::detail::workflow {

// The note of an event whose sender has chosen how long it stays. Any other event also stays for the jobs that
// were pushed before its time was up.
inline constexpr std::string_view event_expires_on_time = "expires";

// When the oldest job that may still run was pushed. Finding that out scans the job table, so it is done once a
// day at most. The time only moves forward, so an old answer just keeps events for longer. Thread safe.
class OldestJob {
public:
    [[nodiscard]] Timestamp pushed_at(Store& store);

private:
    std::mutex mutex_;
    Timestamp pushed_at_ = {}, read_at_ = {};
};

// Checks a page of the promises that are due for it. Returns true if more are.
bool prune_promises(Store& store, OldestJob& oldest_job);

// Checks waits that were due for it at `now`, and whose timeouts have been acted on.
void prune_waits(Store& store, std::vector<Wait> waits, Timestamp now);

} // namespace rowq::detail::workflow

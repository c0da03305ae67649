// Durable wake-ups: the records that say where a wait may have ended.
//
// A transaction that resolves a promise cannot see a wait that commits at the same moment, nor the
// other way round. So each side leaves a row in rowq_wakeups, in its own transaction. Whoever consumes
// the later of the two rows sees both sides; see WakePass. A wake-up is only a request to look, so
// a needless one does no harm.
//
// A wake-up names *subjects*: the owners of promises, and jobs to recheck. The subjects of one
// transaction share a few rows.
#pragma once

#include "features/workflow/store.hpp"

namespace rowq::detail::workflow {

// A subject with this prefix names a job whose waits and deadline are to be checked.
inline constexpr std::string_view recheck_prefix = "check:";
// Likewise, but the wake-up is renewed for as long as the job may still expire.
inline constexpr std::string_view deadline_prefix = "deadline:";

// These add nothing for a table whose jobs cannot wait, where nobody would consume the row.
void wake_waiters(Store& store, const std::string& promise_owner, Effects& effects);
// `job` is the text of an id. Without `at`, the wake-up is due at once.
void recheck_job(
    Store& store, const std::string& job, Effects& effects, std::optional<Timestamp> at = {});
void watch_deadline(
    Store& store, const std::string& job, Timestamp deadline, Timestamp now, Effects& effects);

} // namespace rowq::detail::workflow

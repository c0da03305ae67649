// Death hooks: the jobs that tell an application that another job has died.
//
// A callback would be lost if its process were killed after the commit, or if a process that does not
// have the callback ended the job. So a hook is a job, and the transition's own transaction inserts it.
#pragma once

#include "core/engine/consume/deliver/subscription_config.hpp"
#include "features/workflow/store.hpp"
#include "features/workflow/stored_hooks.hpp"

namespace rowq::detail::workflow {

// Returns the hooks of a subscription's kinds. Throws `invalid_config` if its table cannot have them.
[[nodiscard]] DeathHooks death_hooks_of(Store& store, const consume::SubscriptionConfig& config);

// Null if jobs of this queue and kind have none.
[[nodiscard]] const sql::DeathHook* find_death_hook(
    const DeathHooks& hooks, const std::string& queue, const std::string& kind);
// False if a job of this queue may have a hook, and the description lacks the columns to push it.
[[nodiscard]] bool can_honour(
    const DeathHooks& hooks, const TableSpec& table, const std::string& queue);

[[nodiscard]] bool is_death_hook(const std::string& headers);
// `headers` are those of the dead job.
[[nodiscard]] claim::Effect push_death_hook(
    Store& store, const sql::DeathHook& hook, const Death& death, std::string headers);

} // namespace rowq::detail::workflow

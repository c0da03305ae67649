// A death hook is a setting of a kind's workers, but any worker of the table may expire a job, so each
// must know the hooks of all. A heartbeat would not do, because jobs outlast their workers. So a starting
// worker stores its hooks in the control tables.
//
// A death hook is a declaration; see declarations.hpp. Without a live declarer, it stays until a worker
// handles its kind without a hook.
#pragma once

#include "features/control/shared_state.hpp"
#include "features/workflow/sql/death_hooks.hpp"

#include <map>
#include <span>

namespace rowq::detail::workflow {

using DeathHooks = std::map<sql::HookedKind, sql::DeathHook>;

[[nodiscard]] std::string digest_of(const sql::DeathHook& hook); // see declarations.hpp

// Withdraws the stored hooks of these kinds, except for those that a live process declares.
void withdraw_death_hooks(control::SharedState& shared, std::span<const sql::HookedKind> kinds);

// Decodes a result of sql::select_death_hooks().
[[nodiscard]] DeathHooks read_death_hooks(const db::Result& rows);

[[nodiscard]] inline std::string hook_subject(const sql::HookedKind& hooked) {
    return "death-hook:" + hooked.queue + ":" + hooked.kind;
}

} // namespace rowq::detail::workflow

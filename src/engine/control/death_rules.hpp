// What follows a job's death is a setting of its workers, but other processes need to know it.
//
// A job in a dead letter looks due, so every reader must know the dead letters. And any worker of
// a table may expire a job, so each must know the death hooks of all. A heartbeat would not do, because
// jobs outlast their workers. So a starting worker stores these settings in the control tables.
//
// A stored dead letter is never withdrawn, because jobs may still be in it. A death hook is a declaration; see
// declarations.hpp. Without a live declarer, it stays until a worker handles its kind without a hook.
#pragma once

#include "engine/control/shared_state.hpp"
#include "storage/sql/control/death_rules.hpp"

#include <map>
#include <span>

namespace rowq::detail::control {

using DeathHooks = std::map<sql::HookedKind, sql::DeathHook>;

[[nodiscard]] std::string digest_of(const sql::DeathHook& hook); // see declarations.hpp

// Idempotent. Returns false if the control tables are missing or hidden.
[[nodiscard]] bool store_dead_letters(Schema& schema, std::span<const sql::DeadLetter> all);
// Withdraws the stored hooks of these kinds, except for those that a live process declares.
void withdraw_death_hooks(SharedState& shared, std::span<const sql::HookedKind> kinds);

// Decodes a result of sql::select_dead_letters().
[[nodiscard]] std::vector<sql::DeadLetter> read_dead_letters(const db::Result& rows);
// Decodes a result of sql::select_death_hooks().
[[nodiscard]] DeathHooks read_death_hooks(const db::Result& rows);

} // namespace rowq::detail::control

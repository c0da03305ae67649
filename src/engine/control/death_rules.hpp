// What follows a job's death is a setting of its workers, but other processes need to know it.
//
// A job in a dead letter looks due, so every reader must know the dead letters. And any worker of
// a table may expire a job, so each must know the death hooks of all. A heartbeat would not do, because
// jobs outlast their workers. So a starting worker stores these settings in the control tables.
#pragma once

#include "engine/control/schema.hpp"
#include "storage/sql/control/death_rules.hpp"

#include <map>
#include <set>

namespace rowq::detail::control {

using DeathHooks = std::map<sql::HookedKind, sql::DeathHook>;

// What the subscriptions of one process declare for a job table.
struct DeathRules {
    // A stored dead letter is never withdrawn, because jobs may still be in it.
    std::vector<sql::DeadLetter> dead_letters;
    // For each kind, the worker that has started last decides.
    DeathHooks hooks;
    std::set<sql::HookedKind> kinds_without_hook;

    // Idempotent. Sends nothing if there are no rules. Returns false if the control tables are missing or hidden.
    [[nodiscard]] bool store(Schema& schema) const;
};

// Decodes a result of sql::select_dead_letters().
[[nodiscard]] std::vector<sql::DeadLetter> read_dead_letters(const db::Result& rows);
// Decodes a result of sql::select_death_hooks().
[[nodiscard]] DeathHooks read_death_hooks(const db::Result& rows);

} // namespace rowq::detail::control

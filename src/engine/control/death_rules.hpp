// What follows a job's death is a setting of its workers, but other processes need to know it.
//
// A job in a dead letter looks due, so every reader must know the dead letters. A heartbeat would not do,
// because dead jobs outlast their workers. So a starting worker stores these settings in the control tables.
#pragma once

#include "engine/control/schema.hpp"
#include "storage/sql/control/death_rules.hpp"

namespace rowq::detail::control {

// What the subscriptions of one process declare for a job table.
struct DeathRules {
    // A stored dead letter is never withdrawn, because jobs may still be in it.
    std::vector<sql::DeadLetter> dead_letters;

    // Idempotent. Sends nothing if there are no rules. Returns false if the control tables are missing.
    [[nodiscard]] bool store(Schema& schema) const;
};

// Decodes a result of sql::select_dead_letters().
[[nodiscard]] std::vector<sql::DeadLetter> read_dead_letters(const db::Result& rows);

} // namespace rowq::detail::control

// The statements on the control tables that say what follows a job's death; see control/death_rules.hpp.
#pragma once

#include "storage/sql/control/control_tables.hpp"

namespace rowq::detail::sql {

struct DeadLetter {
    std::string name;
    bool is_table = false;  // or else a queue
    bool is_shared = false; // another job table has a dead letter of this name; not stored
};

// Selects the members of each DeadLetter of the job table.
[[nodiscard]] std::string select_dead_letters(const ControlSql& control);
[[nodiscard]] std::string add_dead_letter(const ControlSql& control, const DeadLetter& added);

} // namespace rowq::detail::sql

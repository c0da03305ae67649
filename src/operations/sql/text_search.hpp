// Finds a text in what rowq stores beside the job table, by the rule of Dialect::mentions().
#pragma once

#include "features/workflow/sql/workflow.hpp"

namespace rowq::detail::sql {

// Each selects one column.
[[nodiscard]] Statement select_owners_mentioning(const WorkflowSql& w, std::string_view text);
[[nodiscard]] Statement select_schedules_mentioning(const WorkflowSql& w, std::string_view text);
// The dead letters to which jobs with a result were moved.
[[nodiscard]] Statement select_used_dead_letters(const WorkflowSql& w);

} // namespace rowq::detail::sql

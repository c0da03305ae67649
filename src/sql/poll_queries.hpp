// The read-only statements with which a subscription polls and inspects its queue.
#pragma once

#include "sql/predicates.hpp"

namespace rowq::detail::sql {

// `row_columns` are selected by InspectionPlan::find_row in addition to the id and token.
[[nodiscard]] InspectionPlan inspection_plan(
    const TableSql& t, const Sql& due_queues, ResultColumns row_columns = {});

// The usual InspectionPlan::due_queues. `numbered` selects rowq_number and rowq_group per queue.
[[nodiscard]] Sql select_due_queues(const TableSql& t, const Sql& numbered);

} // namespace rowq::detail::sql

// The read-only statements with which a subscription polls and inspects its queue.
#pragma once

#include "core/storage/sql/claims/predicates.hpp"

#include <functional>

namespace rowq::detail::sql {

using DueQueues = std::function<Sql(const TableSql&)>; // builds InspectionPlan::due_queues

// `row_columns` are selected by InspectionPlan::find_row in addition to the id and token.
[[nodiscard]] InspectionPlan inspection_plan(
    const TableSql& t, const DueQueues& due_queues, ResultColumns row_columns = {});

// Selects the numbers of the queues that have a due job. The subquery `numbered` lists the queues
// to check, each with a number (rowq_number) and a name (rowq_group).
[[nodiscard]] Sql select_due_queues(const TableSql& t, const Sql& numbered);

// Selects the ids of up to `limit` jobs that a claim would try, without locking them.
[[nodiscard]] Statement select_due_ids(const TableSql& t);

// Selects the earliest due time after `now` of the subscription's unfinished jobs. Needs a due_at column.
[[nodiscard]] Statement select_next_due_time(const TableSql& t);

} // namespace rowq::detail::sql

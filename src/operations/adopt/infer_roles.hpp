// Turns the evidence about a table into settings and open questions.
//
// A column's type, nullability, default and values limit the roles that it can have. It gets one
// of them only if its whole name has no second reading, no other column competes, and no row
// contradicts it. Any other column is a question, whose answers are possibilities and never
// recommendations. A part of a name may cause a question, but never a setting. A name that nobody
// foresaw therefore costs a question, and never a job.
#pragma once

#include "operations/adopt/proposal.hpp"
#include "operations/adopt/table_survey.hpp"

namespace rowq::detail::adopt {

// Returns a proposal without indexes and preview.
[[nodiscard]] Proposal infer_roles(const TableSurvey& survey);

} // namespace rowq::detail::adopt

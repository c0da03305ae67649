// Assigns roles to a table's columns by their names, types and contents.
#pragma once

#include "admin/table_survey.hpp"
#include "adopt/proposal.hpp"

namespace rowq::detail::adopt {

// Returns a proposal without indexes.
[[nodiscard]] Proposal guess_roles(const admin::TableSurvey& survey);

} // namespace rowq::detail::adopt

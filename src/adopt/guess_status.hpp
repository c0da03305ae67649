// Guesses which value of a status column stands for which state.
#pragma once

#include "admin/table_survey.hpp"
#include "adopt/proposal.hpp"

namespace rowq::detail::adopt {

// Returns the `status` setting for a text, enum or integer column.
[[nodiscard]] Setting guess_status(
    const admin::TableSurvey& survey, const sql::CatalogColumn& column);

} // namespace rowq::detail::adopt

// Guesses which value of a status column stands for which state.
#pragma once

#include "admin/table_survey.hpp"
#include "adopt/proposal.hpp"

namespace rowq::cli {

// Returns the `status` setting for a text, enum or integer column.
[[nodiscard]] Setting guess_status(
    const detail::admin::TableSurvey& survey, const detail::sql::CatalogColumn& column);

} // namespace rowq::cli

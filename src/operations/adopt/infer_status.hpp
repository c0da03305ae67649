// Works out which value of a status column stands for which state.
#pragma once

#include "operations/adopt/proposal.hpp"
#include "operations/adopt/table_survey.hpp"

namespace rowq::detail::adopt {

struct StatusInference {
    Setting setting;   // names only values that the table shows
    std::string doubt; // why a person has to confirm it; empty if it is certain
};

// Whether the column's values, or else its name, suggest the states of a job.
[[nodiscard]] bool looks_like_status(const ColumnEvidence& column);

// `seen` has values of the column beyond those of its evidence.
[[nodiscard]] StatusInference infer_status(
    const ColumnEvidence& column, const std::vector<std::string>& seen = {});

} // namespace rowq::detail::adopt

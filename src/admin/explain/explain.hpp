// Implements Admin::explain(): gathers the facts about a job, then decides on the reasons.
#pragma once

#include "admin/source.hpp"

namespace rowq::detail::admin {

[[nodiscard]] Explanation explain(const Source& source, const Id& id);

} // namespace rowq::detail::admin

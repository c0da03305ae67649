// What schedules add to Admin::explain(). schedules.cpp also has Admin's methods for schedules.
#pragma once

#include "operations/admin/source.hpp"

namespace rowq::detail::admin {

// Appends a reason if a schedule skips its runs because this job is unfinished.
void explain_blocked_schedules(const Source& source, Explanation& explanation);

} // namespace rowq::detail::admin

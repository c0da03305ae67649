// Erases jobs together with their *traces*: what the control tables store about them.
//
// A job is found by its row or by its records in the history. Its row and its traces go in one transaction, so
// an erasure that is interrupted leaves nothing that the next one could not find.
#pragma once

#include "operations/admin/source.hpp"

namespace rowq::detail::admin {

// Implements Admin::erase().
[[nodiscard]] EraseReport erase_jobs(const Source& source, const EraseQuery& query);

} // namespace rowq::detail::admin

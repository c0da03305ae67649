// Implements Admin::cancel() and Admin::remove().
#pragma once

#include "admin/job_tables.hpp"

namespace rowq::detail::admin {

// Changes the job's row at once if no worker holds it. Otherwise stores a request, which makes the
// workers interrupt and release the job and never start it again. Whoever then finds the row free,
// this call or a worker, changes it and deletes the request.
[[nodiscard]] CancelResult cancel_job(
    const JobTables& tables, const Id& id, bool deletes, std::chrono::milliseconds wait);

} // namespace rowq::detail::admin

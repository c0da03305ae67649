// Groups and selects jobs by the fingerprints of their errors. SQL cannot compute a fingerprint, so
// these functions read the errors.
#pragma once

#include "operations/admin/job_tables.hpp"

#include <set>

namespace rowq::detail::admin {

// Whether the text is a valid JobFilter::fingerprint.
[[nodiscard]] bool is_list_of_fingerprints(std::string_view text);

// Implements Admin::error_groups().
[[nodiscard]] std::vector<ErrorGroup> error_groups(
    const JobTables& tables, const JobFilter& filter);

// Counts a queue's jobs that have expired from `since` on. On a large table, reads only the newest failures.
[[nodiscard]] std::int64_t count_expired_jobs(
    const JobTables& tables, const std::string& queue, Timestamp since);

// Returns those of `ids` that have the fingerprint. Reads in `transaction` unless that is null.
[[nodiscard]] std::set<Id> ids_with_fingerprint(
    const JobTables& tables, const sql::JobView& view, std::span<const Id> ids,
    std::string_view fingerprint, db::Transaction* transaction = nullptr);

} // namespace rowq::detail::admin

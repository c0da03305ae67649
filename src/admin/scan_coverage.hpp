// Divides a scan into ranges that can be aggregated with a bounded amount of work.
#pragma once

#include "admin/job_tables.hpp"
#include "sql/job_scans.hpp"

namespace rowq::detail::admin {

// Up to these sizes, all rows of a table or of a scan are read.
inline constexpr std::int64_t small_table_rows = 30'000;
inline constexpr std::int64_t small_scan_rows = 10'000;

struct ScanCoverage {
    // A large scan that is ordered by queue gets one range per queue.
    std::vector<sql::KeyRange> ranges = {};
    bool small = false; // the ranges have at most small_scan_rows rows each
    // The queues that the ranges cover, if the scan has others too.
    std::optional<std::vector<Value>> only_queues = {};
};

// If a large scan has too many queues, covers the first ones and the `preferred` ones.
[[nodiscard]] ScanCoverage cover_scan(
    const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan,
    const std::vector<std::string>& preferred = {});

// The names of up to `limit` queues of the scan in index order, after `after` unless that is NULL.
[[nodiscard]] std::vector<Value> read_scan_queues(
    const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan, const Value& after,
    std::int64_t limit);

} // namespace rowq::detail::admin

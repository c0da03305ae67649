// Reads the keys of a scan's rows from any position, a bounded number at a time.
#pragma once

#include "operations/admin/job_tables.hpp"
#include "operations/sql/job_scans.hpp"

#include <rowq/value.hpp>

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::admin {

// Divides a scan into ranges that can be aggregated with a bounded amount of work.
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

// The position at which a job listing continues, and its text form.
struct PageCursor {
    std::size_t step = 0; // which of the listing's scans
    // The listing continues after all rows whose key starts with these values. Empty: at the start.
    std::vector<Value> key = {};
    bool inclusive = false; // continues at the first of these rows instead

    bool operator==(const PageCursor&) const = default;
};

// Returns URL-safe text. `listing` identifies the scans, so that no other listing accepts the text.
[[nodiscard]] std::string encode_cursor(const PageCursor& cursor, std::string_view listing);

// Empty unless encode_cursor() made the text for the same listing.
[[nodiscard]] std::optional<PageCursor> decode_cursor(
    std::string_view text, std::string_view listing);

// The constructor's arguments must outlive the walker.
class ScanWalker {
public:
    struct Match {
        std::vector<Value> key; // ends with the id
        std::optional<Id> id;   // empty if it is undecodable
        JobState state;
    };

    // Looks for the jobs that meet `condition`. If all of them are in one `state`, the walker skips
    // the parts of the index that have no such jobs.
    ScanWalker(
        const JobTables& tables, const sql::JobView& view, const sql::JobScan& scan,
        sql::Sql condition, std::optional<JobState> state, PageCursor start);

    [[nodiscard]] bool finished() const noexcept { return ranges_.empty(); }
    [[nodiscard]] const PageCursor& position() const noexcept { return position_; }
    [[nodiscard]] std::int64_t rows_read() const noexcept { return rows_read_; }

    // Runs a few queries, and returns the matches in order. The caller needs `wanted` more,
    // and may get fewer or more.
    [[nodiscard]] std::vector<Match> next(std::int64_t wanted);

private:
    void seek(std::vector<Value> key, bool inclusive = false);
    void add_ranges_after(const std::vector<Value>& prefix, const Value* value);
    void name_queues();
    bool pass_window(const sql::KeyRange& range);
    bool skip_ahead(const db::Result& rows);

    const JobTables& tables_;
    const sql::JobView& view_;
    const sql::JobScan& scan_;
    sql::Sql condition_;
    std::optional<JobState> state_;
    PageCursor position_;
    std::deque<sql::KeyRange> ranges_; // all rows after `position_`, in order
    std::int64_t window_ = 0;          // the rows per query; grows while few of them match
    bool is_barren_ = false;           // the last window had the largest size, and no match
    std::int64_t rows_read_ = 0;
};

} // namespace rowq::detail::admin

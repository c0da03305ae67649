// The statements on rowq_history, for the records of one job table.
//
// A record's key is its time, and a random number of the process that wrote it. So new records go to one end of
// the primary key and old ones are deleted from the other, and writers share no counter.
#pragma once

#include "core/storage/sql/table_sql.hpp"
#include "features/control/sql/control_tables.hpp"

#include <rowq/history.hpp>

#include <map>
#include <mutex>

namespace rowq::detail::sql {

// A record as it is read. Its job's id is text.
struct StoredRun {
    RunRecord run;
    std::int64_t writer = 0;
    bool is_checkpoint = false; // it does not meet the filter; see HistorySql::select()
};

// Records that an index has in the order of their times: all, or those of a job, a kind or an outcome.
struct HistoryRange {
    std::string_view column = {}; // empty: all
    std::string value = {};
    Timestamp first = {}; // inclusive, as is `last`
    Timestamp last = Timestamp::max();
    std::string incarnation = {}; // leaves out the records that are known to have another one
};

[[nodiscard]] HistoryRange records_of_job(const Id& job, std::string incarnation = {});

// The fewest ranges that contain all records which meet the filter. They have the same times, and do not overlap.
[[nodiscard]] std::vector<HistoryRange> ranges_for(const RunFilter& filter);

// The records of one queue in one period: either those of successful runs, or all others.
struct HistoryPortion {
    std::string queue;
    bool succeeded = false;
    std::int64_t records = 0;
    std::int64_t bytes = 0; // before any compression
    Timestamp first = {}, last = {};

    [[nodiscard]] HistoryRange period() const { return {.first = first, .last = last}; }
};

// Thread safe.
class HistorySql {
public:
    explicit HistorySql(ControlSql control);

    // The calls refer to this object. The text of the runs must be storable.
    [[nodiscard]] std::vector<db::Call> insert(
        std::span<const RunRecord* const> runs, std::int64_t writer) const;
    // For a record that may exist already, or whose run another worker may have taken for a crash.
    void add_replacement(
        const RunRecord& run, std::int64_t writer, std::vector<db::Call>& calls) const;

    // Selects the newest records of the range that meet the filter. Of those at the time `range.last`, it takes
    // only those of writers below `before_writer`.
    //
    // A filter that nothing meets would make one statement read the whole range. So about one in a thousand of the
    // other records is selected too, as a checkpoint. `limit` then bounds the work, and the caller can go on from there.
    [[nodiscard]] Statement select(
        const HistoryRange& range, const RunFilter& filter, std::size_t limit, bool with_contents,
        std::int64_t before_writer = INT32_MAX) const;
    [[nodiscard]] static std::vector<StoredRun> read(const db::Result& rows);

    // Selects the ids of the records that these jobs, or others with their ids, may have. Takes only the ranges' values.
    [[nodiscard]] Statement select_recorded_ids(std::span<const HistoryRange> of_jobs) const;

    enum class From : std::uint8_t { oldest, newest };
    // Selects the time of the record after `skipped` others, if there is one.
    [[nodiscard]] Statement select_time(
        const HistoryRange& range, From end, std::int64_t skipped = 0) const;
    [[nodiscard]] static std::optional<Timestamp> read_time(const db::Result& rows);
    // Selects the database's time in milliseconds, and that of the oldest record in microseconds or NULL.
    [[nodiscard]] Statement select_now_and_oldest() const;
    // Selects a row if a record that meets the filter, apart from its search, lacks some of its payload.
    [[nodiscard]] Statement select_if_any_is_cut(const HistoryRange& range, RunFilter filter) const;
    [[nodiscard]] Statement remove(const HistoryRange& range) const;

    // Divides the newest `records` of the range into portions, and selects the largest first.
    [[nodiscard]] Statement select_portions(const HistoryRange& range, std::int64_t records) const;
    [[nodiscard]] static std::vector<HistoryPortion> read_portions(const db::Result& rows);
    // Selects the time and the size of each record, newest first.
    [[nodiscard]] Statement select_sizes(const HistoryPortion& portion) const;
    [[nodiscard]] Statement remove(const HistoryPortion& portion) const;

    [[nodiscard]] Statement select_stats(
        const HistoryRange& range, const RunStatsQuery& query) const;
    [[nodiscard]] static std::vector<RunStats> read_stats(const db::Result& rows);

    // Selects the name, status and time in milliseconds of each heartbeat, also of processes that have died.
    [[nodiscard]] Statement select_heartbeats() const;

private:
    [[nodiscard]] const db::Query& insert_of(std::size_t rows) const;
    [[nodiscard]] std::string insert_text(std::size_t rows) const;
    [[nodiscard]] std::string insert_arrays_text() const;
    [[nodiscard]] std::string size_of_record() const;
    [[nodiscard]] Sql in_range(const HistoryRange& range) const;
    [[nodiscard]] std::string index_hint(std::string_view column) const;
    [[nodiscard]] Sql from(const HistoryRange& range) const;
    [[nodiscard]] Sql matches(const RunFilter& filter) const;

    const ControlSql control_;
    const std::string table_ = control_.qualified(history_table);
    db::Query insert_arrays_; // of any number of rows; only on PostgreSQL
    db::Query upsert_, delete_crash_;
    mutable std::mutex mutex_;                         // guards what follows
    mutable std::map<std::size_t, db::Query> inserts_; // by the number of rows, once it is needed
};

// Selects what a record needs of each job, for query::read_claimed(). Payloads are cut after `payload_bytes`
// bytes or characters.
[[nodiscard]] Statement select_recorded_jobs(
    const TableSql& t, std::span<const Id> ids, std::int64_t payload_bytes);
// Selects a row if no failure is recorded in the job's own columns.
[[nodiscard]] Statement select_if_never_failed(const TableSql& t, const Id& job);

} // namespace rowq::detail::sql

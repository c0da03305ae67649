// Writes the history of one job table.
//
// A record commits with the change of its job, so the history neither misses an outcome nor shows one that was
// rolled back. But it must never keep a job from finishing. So it is an optional write of that transaction. After
// one has failed, jobs go on without: their records wait in a bounded *backlog*, until flush() has written it.
// The backlog also takes the records of runs that end without a commit.
#pragma once

#include "core/engine/claim/settle/records.hpp"
#include "features/history/settings.hpp"
#include "features/history/sql/history.hpp"

#include <rowq/clock.hpp>

#include <deque>
#include <mutex>

namespace rowq::detail::history {

class Record;

// Records nothing before the first configure(). Thread safe.
class Recorder final : public claim::RecordWriter {
public:
    // `clock` must tell the database's time, by which records expire.
    Recorder(
        db::Database& database, std::shared_ptr<const Clock> clock, const TableSpec& table,
        const sql::Catalog& catalog);

    // `control` has located the control tables. Settings stay in effect while their rows are missing, as during
    // the restore of a dump.
    void configure(const sql::ControlSql& control, std::span<const std::string> encoded_settings);
    void set_row_security(bool is_enabled); // if it changes after the constructor has read it
    [[nodiscard]] Settings settings() const;
    [[nodiscard]] const sql::HistorySql& statements() const {
        return *statements_;
    } // if it may have records
    [[nodiscard]] db::Results read(std::span<const sql::Statement> queries) const;

    // Copies what the history keeps of a job. Returns null if the history of its queue is off.
    [[nodiscard]] std::shared_ptr<Record> begin(
        const TableSpec& table, const Content& job, std::int64_t max_payload_bytes = INT64_MAX);
    // Gives the record its outcome, its log and a time that no other record of this object has.
    void finish(Record& record, RunOutcome outcome);
    [[nodiscard]] claim::Records records_of(
        db::Transaction& in, const sql::TableSql& t, lifecycle::Event event,
        std::span<const Id> ids, const query::Inputs& inputs) override;
    [[nodiscard]] std::vector<db::Call> inserts(
        std::span<const claim::Record* const> records) const override;

    // Keeps query::estimated_clock() right. It rarely sends a statement, and never while no job ends. Ignores errors.
    void confirm_time();

    // Adds a finished record to the backlog. It replaces an earlier version of itself.
    void write_later(claim::Record& record) override;
    // Writes the backlog, for up to about `time`. Call it from one thread.
    void flush(std::chrono::milliseconds time);
    // How many records were given up, because the backlog was full or the database has rejected them.
    [[nodiscard]] std::size_t dropped() const noexcept { return dropped_; }

    [[nodiscard]] bool is_writable() const noexcept override { return is_writable_; }
    void write_failed(const Error& error) override;
    [[nodiscard]] std::optional<Error> error() const; // why it is not writable

private:
    db::Database& database_;
    const std::shared_ptr<const Clock> clock_;
    const std::int64_t writer_;
    const std::string worker_;
    std::atomic<bool> may_have_records_ = false;
    std::atomic<bool> needs_time_ = true;
    std::atomic<bool> is_writable_ = true;
    std::atomic<std::size_t> dropped_ = 0;

    mutable std::mutex mutex_;                  // guards what follows
    std::optional<sql::HistorySql> statements_; // set once, before may_have_records_
    Settings settings_;
    Timestamp last_time_;
    std::optional<Error> error_;
    std::deque<RunRecord> backlog_;
    std::size_t backlog_bytes_ = 0;
};

} // namespace rowq::detail::history

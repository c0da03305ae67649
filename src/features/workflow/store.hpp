// Access to the promises, waits and wake-ups of one job table.
//
// A *promise* is a value that jobs can wait for: a job's result, a step, an event or a job group. A
// *wait* links a job to a promise. Reader reads both, and workflow/effects.hpp changes them with their jobs.
#pragma once

#include "core/engine/notify/notifier.hpp"
#include "core/engine/notify/table_poll.hpp"
#include "core/engine/transition/transitions.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/db/fork.hpp"
#include "features/workflow/record.hpp"
#include "features/workflow/sql/workflow.hpp"

#include <rowq/clock.hpp>

#include <map>
#include <mutex>
#include <set>

namespace rowq::detail::workflow {

namespace owner = sql::owner;
using claim::Effects;
using lifecycle::Marker;
using sql::Promise;
using sql::Wait;
using transition::StoredJob;
using Names = std::vector<std::string>;
using Promises = std::map<std::string, Promise>; // by owner

inline constexpr std::size_t page_size = 512; // rows per read, and per transaction of a service
inline constexpr std::size_t max_parents = 1'000;
inline constexpr std::size_t max_name_bytes = 200;
inline constexpr auto max_duration = Marker::max_duration;
// When retention first looks at a step or an ended wait.
inline constexpr std::chrono::hours recheck_interval{1};
// The check_at of a row that retention need not look at.
inline constexpr Timestamp never_checked{std::chrono::milliseconds(max_stored_milliseconds)};

using StoredJobs = std::map<std::string, StoredJob>; // by the text of the id

// The error for a value that exceeds max_value_bytes.
[[nodiscard]] std::string too_large(std::string_view what, std::size_t bytes);

// Connects on first use, and then remembers the table's columns. All calls that connect throw Error:
// `schema` with a hint if the control tables cannot be used. Thread safe.
class Store {
public:
    enum class Durability : std::uint8_t { durable, may_be_lost }; // see db::RunOptions

    using Read = std::function<db::Result(const std::string& statement)>;

    // `clock` tells the database's time. `broker_clock` defaults to it, and `notifier` may be empty.
    Store(
        std::weak_ptr<db::Database> database, std::shared_ptr<const Clock> clock,
        std::weak_ptr<notify::Notifier> notifier, TableSpec table,
        std::shared_ptr<const Clock> broker_clock = {});
    Store(Broker& broker, TableSpec table);

    // `read`: how to inspect the table on first use, if not through any connection.
    const sql::WorkflowSql& statements(const Read& read = {});
    [[nodiscard]] bool is_open() const noexcept { return opened_ != nullptr; }
    [[nodiscard]] std::shared_ptr<db::Database> database() const; // throws `closed`
    [[nodiscard]] const TableSpec& described() const noexcept { return described_; }
    [[nodiscard]] const runtime::Timeline& timeline() const noexcept { return timeline_; }
    // The database's time, by which deadlines and the control tables go. Begin each operation with confirm_time().
    [[nodiscard]] Timestamp now() const { return clock_->now(); }
    void confirm_time(
        const Read& read = {}) const; // rarely sends a statement; see query::database_time()
    // The time for leases and due times in the job table.
    [[nodiscard]] Timestamp broker_time() const { return broker_clock_->now(); }
    // Increases within a process. It is about the time in nanoseconds since 1970.
    [[nodiscard]] std::int64_t next_serial() const;

    // These throw `invalid_config` with the remedy.
    [[noreturn]] void reject(
        std::string_view text, ErrorCode code = ErrorCode::invalid_config) const;
    void check_name(std::string_view what, std::string_view name) const;
    void check_duration(std::string_view what, Duration duration) const;
    void check_value(std::string_view what, std::string_view value) const;
    void require_waiting();
    void require_steps(); // also for deadlines, which depend on the journal
    [[nodiscard]] bool supports_steps();
    void require_right_to_mark(); // for a worker; see mark_journal()
    // Throws `not_found` for an owner that names a job or a job group.
    [[noreturn]] void reject_unknown(std::string_view owner) const;

    // Converts between an id, in any spelling, and its text in the control tables.
    [[nodiscard]] std::string key_of(const Id& job);
    [[nodiscard]] Id id_of(const std::string& key);

    [[nodiscard]] claim::Effect bound(
        const sql::Statement& statement, query::Inputs inputs = {}) const;
    template <class Row>
    [[nodiscard]] static claim::Effect insert(
        const sql::WorkflowSql::Inserts& how, const Row& row) {
        return {{}, sql::WorkflowSql::values(row), how};
    }
    [[nodiscard]] db::Result read(const sql::Statement& statement);
    // For a service's periodic reading, which must not keep a connection while its table is locked.
    [[nodiscard]] db::Result read_briefly(const sql::Statement& statement);
    [[nodiscard]] static db::Result read_briefly(
        const sql::Statement& statement, notify::PolledRead& polled);
    [[nodiscard]] db::Result read(db::Transaction& in, const sql::Statement& statement) const;
    db::Results write(const Effects& changes);
    // For work that is tried again anyway: gives up after a short wait for a lock.
    void transact_briefly(
        const db::Database::Work& work, Durability durability = Durability::durable);
    db::Results write_briefly(const Effects& changes);

    [[nodiscard]] StoredJobs read_jobs(const db::Result& rows);
    // Without a dead state, a job that has ended cannot be redriven.
    [[nodiscard]] bool may_run_again(const StoredJob& job) const noexcept {
        return described_.has_dead_state() ? job.state != lifecycle::State::done
                                           : !lifecycle::has_ended(job.state);
    }
    [[nodiscard]] JobResult result_of(const Promise& promise);
    [[nodiscard]] Promise promise_of(const std::string& job, const Record& record) const;
    // The statements that store a record in place of the one that it was read as. The last is an insert,
    // which changes no row if another worker has stored its own first.
    [[nodiscard]] Effects store_record(const std::string& job, const Record& record);
    [[nodiscard]] claim::Effect remove_record(const std::string& job, const Record& record);
    [[nodiscard]] claim::Effect lift_deadline(
        const std::string& job, const std::string& incarnation);
    // Whether the job may have records. False without a statement once the table is known to have no steps.
    [[nodiscard]] bool has_records(const Id& job);
    [[nodiscard]] sql::Statement select_any_record(const Id& job);
    // Returns the statement that sets Marker::has_journal, given the row with all its headers. Empty
    // if the row has that mark, or its headers cannot hold it.
    [[nodiscard]] std::optional<claim::Effect> mark_journal(const StoredJob& job);
    // After a redrive, a worker's `expires` counts anew; see RecordKey::Type::first_due.
    [[nodiscard]] claim::Effect forget_first_due(
        const std::string& job, const std::string& incarnation);
    // The statements that create a group, and that give it the state `done` or `cancelled`.
    [[nodiscard]] claim::Effect open_job_group(const std::string& name);
    [[nodiscard]] Effects close_job_group(const std::string& name, ResultState state);

    // The history's. Set in a worker, before its resolver starts.
    std::shared_ptr<claim::RecordWriter> recorder;

    // Makes a queue's subscriptions poll.
    void wake(const std::string& queue) const;

private:
    [[nodiscard]] bool can_mark();

    db::OwningProcess process_;
    const std::weak_ptr<db::Database> database_;
    const runtime::Timeline timeline_;
    const std::shared_ptr<const Clock> clock_, broker_clock_;
    const std::weak_ptr<notify::Notifier> notifier_;
    const TableSpec described_;
    std::mutex mutex_;
    std::unique_ptr<const sql::WorkflowSql> statements_; // set once
    std::atomic<const sql::WorkflowSql*> opened_ = nullptr;
    std::atomic<bool> was_refused_ = false; // has_records() could not open it
    std::atomic<bool> may_mark_ = false;
};

// Calls `visit` with consecutive parts of at most page_size elements.
template <class T, class Visit>
void for_each_page(const std::vector<T>& all, const Visit& visit) {
    for (std::size_t i = 0; i < all.size(); i += page_size)
        visit(std::span(all).subspan(i, std::min(page_size, all.size() - i)));
}

} // namespace rowq::detail::workflow

// Reads and writes what the workers and operators of one job table share through the control
// tables: pauses, cancel requests, heartbeats and counters.
#pragma once

#include "core/engine/claim/settle/effects.hpp"
#include "core/engine/consume/deliver/reporter.hpp"
#include "core/engine/notify/table_poll.hpp"
#include "core/foundation/runtime/timeline.hpp"
#include "features/control/declarations.hpp"
#include "features/control/last_known.hpp"
#include "features/control/rules.hpp"
#include "features/control/schema.hpp"
#include "features/control/sql/cancel.hpp"
#include "features/control/sql/shared_state.hpp"

#include <rowq/job_info.hpp>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::control {

// Workers read their directives this often and, while they run jobs, send a heartbeat as often.
inline constexpr std::chrono::seconds sync_interval = notify::TablePoll::interval;
// An idle worker sends a heartbeat this often, and every worker its counters. The running jobs of
// a heartbeat that is older than this are ignored, since its process has probably died.
inline constexpr std::chrono::seconds heartbeat_interval{5};

// An operator's request to end a job that was in flight at the time.
struct CancelRequest {
    std::string id;
    std::string job; // the job's id as text
    sql::CancelEffect effect = sql::CancelEffect::mark_dead;
    std::int64_t fingerprint = 0; // see JobCanceller
};

// See MaintenanceLease.
struct MaintenanceLeaseRow {
    std::string id;
    std::string profile;
};

// What operators have asked of the workers.
struct Directives {
    std::vector<Pause> pauses;
    std::vector<CancelRequest> requests;
    // Reports each pause, once, that stays in effect although its row is gone.
    std::vector<std::string> warnings = {};
    std::vector<MaintenanceLeaseRow> leases = {}; // the live ones
    std::vector<std::string> history = {};        // the settings of each queue, encoded
    std::vector<db::Result> answers = {};         // to the caller's own questions
    std::int64_t rules_version = 0;               // only in a reading by the poll
    std::vector<Rule> rules = {};                 // those that have changed; see KnownRules
};

using consume::Counters;
using CountersByQueue = std::map<std::string, Counters>;

// Reads a column changed_ms. A damaged value counts as 0, and the next change resets it.
[[nodiscard]] std::int64_t decode_changed_time(const Value& value);
// For a pause or a limit that LastKnown keeps in effect. "rowq COMMAND" ends it.
[[nodiscard]] std::string warning_about_missing_row(
    std::string_view what, const std::string& queue, std::string_view table,
    std::string_view command);

// Whether an error of SharedState means that the control tables are missing or not permitted.
[[nodiscard]] bool is_unavailable(const Error& error) noexcept;

// Only the const methods may be called concurrently. All methods throw Error if the database fails or refuses.
class SharedState {
public:
    // Does not connect. `limits` apply to every statement.
    SharedState(db::Database& database, std::string_view job_table, db::RunOptions limits);

    [[nodiscard]] const runtime::Timeline& timeline() const noexcept {
        return database_.timeline();
    }

    // Looks for the control tables. The other methods require that they were found to be readable.
    [[nodiscard]] TableAccess locate();
    // Calls locate(), and throws `schema` with a hint unless the tables are readable. `feature`
    // starts the message, as in "pausing a queue".
    void require(std::string_view feature);
    [[nodiscard]] const Schema& schema() const noexcept { return schema_; }
    [[nodiscard]] Schema& schema() noexcept { return schema_; }
    // The GRANT statements that a worker needs, without the user.
    [[nodiscard]] std::string grants() const { return schema_.statements().grant_shared_state(); }

    // Includes the pauses of earlier calls whose rows are gone; see LastKnown. The `questions` share the round trip.
    [[nodiscard]] Directives directives(
        notify::PolledRead* polled = nullptr, std::vector<db::Call> questions = {});
    [[nodiscard]] RuleStore rules() const { return {database_, schema_.statements(), limits_}; }
    // An empty queue name stands for the whole table.
    void pause(const std::string& queue) const;
    void resume(const std::string& queue) const;    // for the whole table, ends every pause
    void end_pause(const std::string& queue) const; // only this one
    // The declarations from which the stored limits, schedules and death hooks come.
    [[nodiscard]] DigestsBySubject declarations(notify::PolledRead* polled = nullptr) const;
    [[nodiscard]] Timestamp now() const; // by the database's clock
    void set_history(const std::string& queue, const std::string& encoded_settings) const;
    void add_request(const CancelRequest& request);
    [[nodiscard]] std::vector<CancelRequest> requests() const; // reads no other table
    void remove_request(const std::string& id) const;
    [[nodiscard]] claim::Effect request_removal(const std::string& id) const;

    void add_lease(const MaintenanceLeaseRow& lease) const;
    void renew_lease(const std::string& id) const;
    void remove_leases(const std::string& id_prefix) const;
    [[nodiscard]] std::string current_user() const;

    // Both write the worker's row and add the counters, in one transaction.
    void report(const WorkerInfo& worker, const CountersByQueue& counters) const;
    void sign_off(const std::string& worker_id, const CountersByQueue& counters) const;
    void prune() const; // deletes the rows of dead workers, and old counters, leases and pauses

    [[nodiscard]] std::vector<WorkerInfo> workers();
    [[nodiscard]] std::vector<WorkerInfo> lost_workers();
    // The minutes from `since` on in which anything was counted.
    [[nodiscard]] std::map<Timestamp, Counters> counters(
        const std::optional<std::string>& queue, Timestamp since);

    // For the statements of other features.
    [[nodiscard]] db::Result read(db::Call call) const;
    // Commits the calls together, and returns the number of rows that the last one changed.
    std::int64_t write(const std::vector<db::Call>& calls) const;
    // For heartbeats and maintenance leases, which are soon written again, and must go on without a standby.
    void write_transient(const std::vector<db::Call>& calls) const;

private:
    [[nodiscard]] std::vector<WorkerInfo> read_workers(const db::Query& select);
    using KnownPauses = LastKnown<std::string, Pause>; // by queue

    void update_pauses(const KnownPauses::Rows& rows, Directives& found);
    void write_with_counters(db::Call call, const CountersByQueue& counters) const;

    db::Database& database_;
    db::RunOptions limits_;
    Schema schema_;
    sql::SharedStateSql sql_{schema_.statements()};
    KnownPauses known_pauses_;
    std::int64_t table_pause_changed_ms_ = 0; // the latest that has been read
};

} // namespace rowq::detail::control

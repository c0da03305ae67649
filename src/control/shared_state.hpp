// Reads and writes what the workers and operators of one job table share through the control
// tables: pauses, cancel requests, heartbeats and counters.
#pragma once

#include "control/schema.hpp"
#include "sql/cancel.hpp"
#include "sql/limits.hpp"
#include "sql/shared_state.hpp"

#include <rowq/job_info.hpp>
#include <rowq/limit.hpp>

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace rowq::detail::control {

// Workers read their directives this often and, while they run jobs, send a heartbeat as often.
inline constexpr std::chrono::seconds sync_interval{1};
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

// What operators have asked of the workers.
struct Directives {
    std::vector<Pause> pauses;
    std::vector<CancelRequest> requests;
    std::vector<Limit> limits = {};
};

// What a subscription has done since it last reported; see rowq::Activity.
struct Counters {
    std::int64_t started = 0;
    std::int64_t succeeded = 0;
    std::int64_t retried = 0;
    std::int64_t dead = 0;
    std::int64_t waits = 0; // started jobs with a known wait time
    std::int64_t total_wait_ms = 0;
    std::int64_t max_wait_ms = 0;

    bool operator==(const Counters&) const = default;
    Counters& operator+=(const Counters& other) noexcept;
};
using CountersByQueue = std::map<std::string, Counters>;

// Whether an error of SharedState means that the control tables are missing or not permitted.
[[nodiscard]] bool is_unavailable(const Error& error) noexcept;

// Not thread safe. All methods throw Error if the database fails or refuses.
class SharedState {
public:
    // Does not connect. `limits` apply to every statement.
    SharedState(db::Database& database, std::string_view job_table, db::Limits limits);

    // Looks for the control tables. The other methods require that they were found to be readable.
    [[nodiscard]] TableAccess locate();
    // Calls locate(), and throws `schema` with a hint unless the tables are readable. `feature`
    // starts the message, as in "pausing a queue".
    void require(std::string_view feature);
    // The GRANT statements that a worker needs, without the user.
    [[nodiscard]] std::string grants() const { return schema_.statements().grant_shared_state(); }

    // Reads the limits too, in the same round trip, if given their statements.
    [[nodiscard]] Directives directives(const sql::LimitSql* limits = nullptr);
    // An empty queue name stands for the whole table.
    void pause(const std::string& queue);
    bool resume(const std::string& queue); // for the whole table, ends every pause
    void add_request(const CancelRequest& request);
    void remove_request(const std::string& id);

    // Both write the worker's row and add the counters, in one transaction.
    void report(const WorkerInfo& worker, const CountersByQueue& counters);
    void sign_off(const std::string& worker_id, const CountersByQueue& counters);
    void prune(); // deletes the rows of dead workers, and old counters

    [[nodiscard]] std::vector<WorkerInfo> workers();
    // The minutes from `since` on in which anything was counted.
    [[nodiscard]] std::map<Timestamp, Counters> counters(
        const std::optional<std::string>& queue, Timestamp since);

private:
    [[nodiscard]] db::Result read(db::Call call);
    std::int64_t write(db::Call call); // returns the number of changed rows
    void write_with_counters(db::Call call, const CountersByQueue& counters);

    db::Database& database_;
    db::Limits limits_;
    Schema schema_;
    sql::SharedStateSql sql_{schema_.statements()};
};

} // namespace rowq::detail::control

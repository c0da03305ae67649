// Connects a broker's subscriptions to one table with that table's control tables.
#pragma once

#include "core/engine/consume/loops/consumer.hpp"
#include "core/foundation/runtime/service.hpp"
#include "core/model/table/description.hpp"
#include "core/storage/db/database.hpp"
#include "core/storage/sql/collation.hpp"
#include "features/control/cancel_requests.hpp"
#include "features/control/maintenance_lease.hpp"
#include "features/control/shared_state.hpp"

#include <atomic>
#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::control {

// The role of the column by which claims compare partition keys.
[[nodiscard]] inline Role key_role(const TableSpec& table) noexcept {
    return table.ordered_by_key() ? Role::queue : Role::partition_key;
}

// Asks the database, unless all its columns compare exactly, or no column has the role. Throws Error.
[[nodiscard]] sql::Collation read_collation(
    db::Database& database, const TableSpec& table, Role role, db::RunOptions limits);

// Compares queue names as a table's queue column does.
// A pause or limit must match a queue's name as claims do, which on MySQL often ignores case and
// trailing spaces. Not thread safe.
class QueueNames {
public:
    // `database` and `table` must outlive this object.
    QueueNames(db::Database& database, const TableSpec& table, db::RunOptions limits)
        : database_(database), table_(table), limits_(limits) {}

    // Asks the database once, when two names first differ only in those ways. Throws Error if that
    // fails.
    [[nodiscard]] bool match(const std::string& queue, const std::string& name);

private:
    db::Database& database_;
    const TableSpec& table_;
    const db::RunOptions limits_;
    std::optional<sql::Collation> collation_;
};

// A feature's share in the work of a TableAgent, which owns it. It thereby needs no round trip, no heartbeat
// and no search for the control tables of its own. Each call does nothing by default.
class AgentPart {
public:
    virtual ~AgentPart() = default;

    // Each reading of the directives asks for a statement to send along, and then calls apply() with its
    // result. Both are null if the part has no question. The first reading precedes the first claim.
    [[nodiscard]] virtual const db::Query* question(const SharedState& /*tables*/) {
        return nullptr;
    }
    virtual void apply(
        const SharedState& /*tables*/, const Directives& /*directives*/,
        const db::Result* /*answer*/) {}
    virtual void check_start() const {} // follows the first reading; throws Error to refuse

    // These are called on other threads.
    virtual void set_row_security(bool /*is_enabled*/) {}
    virtual void add_problems(std::vector<WorkerProblem>& /*problems*/) const {} // to a heartbeat
    virtual void prune() {}    // once a minute, in the process that maintains the table
    virtual void sign_off() {} // follows the last heartbeat

    // Null, or a service that the agent wakes when the control tables appear, and stops before it signs off.
    [[nodiscard]] virtual runtime::Service* service() noexcept { return nullptr; }
};

class TableAgent;
using MakeAgentPart = std::function<std::unique_ptr<AgentPart>(TableAgent& agent)>;

// Runs five services, so that a statement or an observer that blocks one delays no other. They read
// the directives, interrupt cancelled jobs, complete the cancel requests for jobs that no worker
// holds, send heartbeats, and prune. Each has its own members; they share only thread-safe ones.
class TableAgent {
public:
    using Time = runtime::Time;

    // How often to look for control tables that do not exist yet.
    static constexpr std::chrono::seconds search_interval{3};
    // Pruning comes this long after a poll, so that the two can take turns on one connection.
    static constexpr std::chrono::milliseconds between_polls{600};

    // Applies the current directives, so that no paused or cancelled job starts. Throws Error if
    // they cannot be read, or if a part refuses.
    //
    // `consumers` is not empty, and they outlive the agent.
    TableAgent(
        const runtime::Runtime& runtime, const std::shared_ptr<notify::TablePoll>& poll,
        WorkerInfo identity, std::vector<consume::Consumer*> consumers,
        std::span<const MakeAgentPart> make_parts);
    ~TableAgent() { stop(); }
    TableAgent(const TableAgent&) = delete;
    TableAgent& operator=(const TableAgent&) = delete;

    [[nodiscard]] const std::string& table_name() const noexcept { return queue_.table.name(); }
    [[nodiscard]] bool has_control_tables() const { return requests_->tables() != nullptr; }
    // Why the directives could not be read the last time; empty if they could.
    [[nodiscard]] std::string error() const { return reading_.error(); }

    void start();
    void announce_shutdown() noexcept {
        stopping_ = true;
        heartbeats_.wake(); // gives up the maintenance lease
    }
    // Stops the services, removes the heartbeat and writes the last counters, in the background.
    [[nodiscard]] std::future<void> sign_off();
    void stop() noexcept;

    // For the parts. All but queue_names() and collation_of() are thread safe.
    [[nodiscard]] std::span<consume::Consumer* const> consumers() const noexcept {
        return consumers_;
    }
    [[nodiscard]] const runtime::Runtime& shared_runtime() const noexcept { return runtime_; }
    [[nodiscard]] db::RunOptions statement_limits() const noexcept { return statement_limits_; }
    [[nodiscard]] QueueNames& queue_names() noexcept { return queue_names_; }     // only in apply()
    [[nodiscard]] sql::Collation collation_of(const TableSpec& table, Role role); // likewise
    [[nodiscard]] std::shared_ptr<const SharedState> tables() const { return requests_->tables(); }
    [[nodiscard]] bool maintains() const noexcept { return directives_.poll().maintains(); }
    // Runs `work` if there are control tables, and returns whether there are. Reports its error,
    // once for each `action`.
    bool attempt(std::string_view action, const std::function<void(const SharedState&)>& work);
    void warn_once(std::string_view action, const std::string& text);

private:
    // While there are no control tables, looks for them at a lower rate. The previous directives
    // stay in effect whenever they cannot be read.
    void read_directives(Time now);
    [[nodiscard]] Directives read_with_parts();
    void lose_control_tables(const Error& error);
    // Pauses the consumers and returns true while the control tables look half restored.
    [[nodiscard]] bool waits_for_restore();
    [[nodiscard]] Time interrupt_cancelled_jobs(Time now);
    void complete_requests(const SharedState& tables);
    void complete(const CancelRequest& request, const SharedState& tables);
    void send_heartbeat(const SharedState& tables, Time now);
    void write_lease(Time now);
    void collect_counters();
    void read_row_security();
    [[nodiscard]] Time prune(Time now);

    const runtime::Runtime runtime_;
    const std::vector<consume::Consumer*> consumers_;
    const claim::Queue& queue_ = consumers_.front()->queue();
    const consume::Consumer& probe_; // one whose description has the queue column, if any has
    const db::RunOptions statement_limits_;
    const std::shared_ptr<CancelRequests> requests_ = std::make_shared<CancelRequests>();
    std::atomic<bool> stopping_ = false;
    std::mutex warned_mutex_;
    std::set<std::string_view> warned_;

    // For reading_.
    SharedState shared_{queue_.database, queue_.table.name(), statement_limits_};
    QueueNames queue_names_{queue_.database, probe_.config().table, statement_limits_};
    std::map<std::string, sql::Collation> collations_; // by column
    TableAccess access_ = TableAccess::missing;
    KnownRules rules_;
    std::vector<Rule> unapplied_rules_; // each change is read only once, and a part may throw
    bool has_directives_ = false;
    notify::PolledRead directives_;
    enum class Start : std::uint8_t { unchecked, waiting, done };
    Start start_ = Start::unchecked;
    Time next_search_{};

    // For completing_.
    QueueNames job_queue_names_ = queue_names_;
    std::size_t next_request_ = 0;

    // For heartbeats_.
    const WorkerInfo identity_;
    std::string last_status_; // of the last heartbeat, without its times
    CountersByQueue unreported_;
    Time next_heartbeat_{};
    notify::PolledRead policies_;
    std::string row_security_; // the policies that restrict this process, if any

    // For pruning_.
    Time next_pruning_{};

    MaintenanceLease lease_;
    std::vector<std::unique_ptr<AgentPart>> parts_;
    std::vector<runtime::Service*> services_of_parts_;
    std::promise<void> signed_off_;
    runtime::Service reading_, interrupting_, completing_, heartbeats_, pruning_, signing_off_;
};

} // namespace rowq::detail::control

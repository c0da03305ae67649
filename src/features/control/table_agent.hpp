// Connects a broker's subscriptions to one table with that table's control tables.
#pragma once

#include "core/engine/consume/consumer.hpp"
#include "features/control/cancel_requests.hpp"
#include "features/control/maintenance_lease.hpp"
#include "features/control/shared_state.hpp"
#include "features/history/pruner.hpp"
#include "core/foundation/runtime/service.hpp"
#include "core/model/table/description.hpp"
#include "core/storage/db/database.hpp"

#include <atomic>
#include <functional>
#include <future>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::broker {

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
    // How the column compares names, as far as ASCII goes. The default is the most lenient.
    struct Collation {
        bool ignores_case = true;
        bool ignores_trailing_spaces = true;
        [[nodiscard]] std::string folded(std::string_view name) const;
    };

    [[nodiscard]] Collation read_collation() const;

    db::Database& database_;
    const TableSpec& table_;
    const db::RunOptions limits_;
    std::optional<Collation> collation_;
};

// Passes the limits in the control tables to a broker's subscriptions to one table.
// Not thread safe.
class LimitAgent {
public:
    // `consumers` is not empty, and outlives the agent.
    LimitAgent(std::span<consume::Consumer* const> consumers, QueueNames& names)
        : consumers_(consumers), names_(names) {}

    void apply(std::span<const Limit> limits, const control::LimitStore& store);
    // Throws `invalid_config` if a subscription cannot enforce one of its limits.
    void check_enforceable() const;
    [[nodiscard]] std::vector<WorkerProblem> problems() const; // thread safe

private:
    std::span<consume::Consumer* const> consumers_;
    QueueNames& names_;
    std::optional<Error> problem_;
    mutable std::mutex problems_mutex_;
    std::vector<WorkerProblem> problems_;
};

// Runs six services, so that a statement or an observer that blocks one delays no other. They read
// the directives, interrupt cancelled jobs, complete the cancel requests for jobs that no worker
// holds, send heartbeats, prune, and keep the history. Each has its own members; they share only thread-safe ones.
class TableAgent {
public:
    using Time = runtime::Time;

    // Applies the current directives, so that no paused or cancelled job starts. Throws Error if
    // they cannot be read, or if a subscription cannot enforce one of its limits.
    //
    // `consumers` is not empty, and they outlive the agent.
    TableAgent(
        const runtime::Runtime& runtime, const std::shared_ptr<control::TablePoll>& poll,
        WorkerInfo identity, std::vector<consume::Consumer*> consumers);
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

private:
    using Names = std::set<std::string, std::less<>>;

    // While there are no control tables, looks for them at a lower rate. The previous directives
    // stay in effect whenever they cannot be read.
    void read_directives(Time now);
    void lose_control_tables(const Error& error);
    // Pauses the consumers and returns true while the control tables look half restored.
    [[nodiscard]] bool waits_for_restore();
    void apply(const control::Directives& directives);
    [[nodiscard]] bool is_paused(const std::string& queue, const Names& paused);
    [[nodiscard]] Time interrupt_cancelled_jobs(Time now);
    void complete_requests(const control::SharedState& tables);
    void complete(const control::CancelRequest& request, const control::SharedState& tables);
    void send_heartbeat(const control::SharedState& tables, Time now);
    void write_lease(Time now);
    void collect_counters();
    void read_row_security();
    [[nodiscard]] Time keep_history(Time now);
    [[nodiscard]] std::string history_problem() const;
    [[nodiscard]] Time prune(Time now);

    // Runs `work` if there are control tables, and returns whether there are. Reports its error,
    // once for each `action`.
    bool attempt(
        std::string_view action, const std::function<void(const control::SharedState&)>& work);
    void warn_once(std::string_view action, const std::string& text);

    const std::vector<consume::Consumer*> consumers_;
    const claim::Queue& queue_ = consumers_.front()->queue();
    const consume::Consumer& probe_; // one whose description has the queue column, if any has
    const db::RunOptions statement_limits_;
    const std::shared_ptr<control::CancelRequests> requests_ =
        std::make_shared<control::CancelRequests>();
    history::Recorder& recorder_ = *consumers_.front()->config().recorder;
    std::atomic<bool> stopping_ = false;
    std::mutex warned_mutex_;
    std::set<std::string_view> warned_;

    // For reading_.
    control::SharedState shared_{queue_.database, queue_.table.name(), statement_limits_};
    QueueNames queue_names_{queue_.database, probe_.config().table, statement_limits_};
    LimitAgent limits_{consumers_, queue_names_};
    control::TableAccess access_ = control::TableAccess::missing;
    bool has_directives_ = false;
    control::PolledRead directives_;
    enum class Start : std::uint8_t { unchecked, waiting, done };
    Start start_ = Start::unchecked;
    Time next_search_{};

    // For completing_.
    QueueNames job_queue_names_ = queue_names_;
    std::size_t next_request_ = 0;

    // For heartbeats_.
    const WorkerInfo identity_;
    std::string last_status_; // of the last heartbeat, without its times
    control::CountersByQueue unreported_;
    Time next_heartbeat_{};
    control::PolledRead policies_;
    std::string row_security_; // the policies that restrict this process, if any

    // For pruning_.
    Time next_pruning_{};

    // For keeping_history_.
    history::Pruner history_pruner_{queue_.database, recorder_};
    Time next_history_pruning_{};

    control::MaintenanceLease lease_;
    std::promise<void> signed_off_;
    runtime::Service reading_, interrupting_, completing_, heartbeats_, pruning_, keeping_history_,
        signing_off_;
};

} // namespace rowq::detail::broker

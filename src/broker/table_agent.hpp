// Connects a broker's subscriptions to one table with that table's control tables.
#pragma once

#include "broker/limit_agent.hpp"
#include "consume/consumer.hpp"
#include "control/key_sweeper.hpp"
#include "control/shared_state.hpp"

#include <set>
#include <string>
#include <vector>

namespace rowq::detail::broker {

// Passes pauses, limits and cancel requests to the consumers, completes those requests, and publishes the
// consumers' heartbeat and counters. Not thread safe.
class TableAgent {
public:
    using Time = std::chrono::steady_clock::time_point;

    // `consumers` is not empty, and they outlive the agent.
    explicit TableAgent(std::vector<consume::Consumer*> consumers);

    [[nodiscard]] const std::string& table_name() const noexcept { return queue_.table.name(); }
    [[nodiscard]] bool has_control_tables() const noexcept { return available_; }

    // Reads and applies the directives. While there are no control tables, looks for them at a
    // lower rate. Throws Error if the database fails; the previous directives then stay in effect.
    void read_directives(Time now);
    // Throws `invalid_config` if a subscription cannot enforce one of the limits last read.
    void check_limits() const { limits_.check_enforceable(); }
    // Writes what is due. Warns about failures that will not pass, instead of throwing.
    void write_state(Time now, bool stopping);
    // Removes the heartbeat and writes the last counters.
    void sign_off();

private:
    // How the queue column compares names, as far as ASCII goes. The default is the most lenient.
    struct Collation {
        bool ignores_case = true;
        bool ignores_trailing_spaces = true;
        [[nodiscard]] std::string folded(std::string_view name) const;
    };

    [[nodiscard]] Collation read_collation() const;
    void locate(Time now);
    void apply(control::Directives directives);
    [[nodiscard]] bool is_paused(
        const std::string& queue, const consume::JobSupervisor::Names& paused);
    [[nodiscard]] bool is_same_queue(const std::string& queue, const std::string& name);
    void complete_requests();
    void send_heartbeat(Time now, bool stopping);
    void collect_counters();
    // Runs `work` and reports its error, once for each `action`.
    void attempt(std::string_view action, const std::function<void()>& work);
    void warn_once(std::string_view action, const std::string& text);

    std::vector<consume::Consumer*> consumers_;
    const claim::Queue& queue_ = consumers_.front()->queue();
    control::SharedState shared_;
    control::KeySweeper unique_keys_;
    LimitAgent limits_;
    bool available_ = false;
    Time next_search_{};
    std::optional<Collation> collation_; // found out when first needed
    std::vector<control::CancelRequest> requests_;
    std::size_t next_request_ = 0;

    WorkerInfo identity_;
    std::string last_status_; // of the last heartbeat, without its times
    control::CountersByQueue unreported_;
    Time next_heartbeat_{};
    Time next_pruning_{};
    std::set<std::string_view> warned_;
};

} // namespace rowq::detail::broker

// Connects a broker's subscriptions to one table with that table's control tables.
#pragma once

#include "broker/heartbeat_sender.hpp"
#include "broker/limit_agent.hpp"
#include "broker/queue_names.hpp"
#include "consume/consumer.hpp"
#include "control/key_sweeper.hpp"
#include "control/shared_state.hpp"

#include <set>
#include <string>
#include <vector>

namespace rowq::detail::broker {

// Passes pauses, limits and cancel requests to the consumers, completes those requests, and runs
// the periodic writes to the control tables. Not thread safe.
class TableAgent {
public:
    using Time = std::chrono::steady_clock::time_point;

    // `consumers` is not empty, and they outlive the agent.
    explicit TableAgent(std::vector<consume::Consumer*> consumers);

    [[nodiscard]] const std::string& table_name() const noexcept { return queue_.table.name(); }
    [[nodiscard]] bool has_control_tables() const noexcept { return available_; }

    // Reads and applies the directives. While there are no control tables, looks for them at a
    // lower rate. Throws Error if the database fails. The previous directives stay in effect
    // whenever they cannot be read.
    void read_directives(Time now);
    // Throws `invalid_config` if a subscription cannot enforce one of the limits last read.
    void check_limits() const { limits_.check_enforceable(); }
    // Writes what is due. Warns about failures that will not pass, instead of throwing.
    void write_state(Time now, bool stopping);
    // Removes the heartbeat and writes the last counters.
    void sign_off();

private:
    // Pauses the consumers and returns true while the control tables look half restored.
    [[nodiscard]] bool waits_for_restore();
    void locate(Time now);
    void apply(control::Directives directives);
    [[nodiscard]] bool is_paused(
        const std::string& queue, const consume::JobSupervisor::Names& paused);
    void complete_requests();
    // Runs `work` and reports its error, once for each `action`.
    void attempt(std::string_view action, const std::function<void()>& work);
    void warn_once(std::string_view action, const std::string& text);

    std::vector<consume::Consumer*> consumers_;
    const claim::Queue& queue_ = consumers_.front()->queue();
    control::SharedState shared_;
    control::KeySweeper unique_keys_;
    QueueNames queue_names_;
    LimitAgent limits_;
    HeartbeatSender heartbeats_{consumers_, shared_};
    bool available_ = false;
    bool has_directives_ = false;
    enum class Start : std::uint8_t { unchecked, waiting, done };
    Start start_ = Start::unchecked;
    Time next_search_{};
    std::vector<control::CancelRequest> requests_;
    std::size_t next_request_ = 0;
    Time next_pruning_{};
    std::set<std::string_view> warned_;
};

} // namespace rowq::detail::broker

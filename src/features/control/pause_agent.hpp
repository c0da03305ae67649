// Passes a table's pauses to a broker's subscriptions, and stores those that their handlers ask for.
#pragma once

#include "features/control/table_agent.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <set>

namespace rowq::detail::control {

// A handler's pause takes effect in this process before its job is settled. It is stored afterwards, in the
// background. If the process dies in between, another job of the key meets what this one has, and asks again.
class PauseAgent final : public AgentPart {
public:
    explicit PauseAgent(TableAgent& agent);
    ~PauseAgent() override;
    PauseAgent(const PauseAgent&) = delete;
    PauseAgent& operator=(const PauseAgent&) = delete;

    void apply(
        const SharedState& tables, const Directives& directives, const db::Result* answer) override;
    void prune() override;
    void sign_off() override { store_requests(); }
    [[nodiscard]] runtime::Service* service() noexcept override { return &service_; }

private:
    using Time = runtime::Time;
    using Ends = std::map<std::pair<std::string, Rule::Subject>, Time>; // by queue and subject
    class Link;
    // Deliveries may outlive the agent, so they reach it through this.
    struct Handle {
        std::mutex mutex; // guards the agent's members
        // Guards only `changed_keys_`, because the release of a job under the first may lead to a change.
        std::mutex changes_mutex;
        PauseAgent* agent = nullptr; // changed under both
    };

    void pass_on_collation();

    // These need the mutex.
    void note(const Rule& rule, Time now);
    void request(consume::Consumer& consumer, const Content& job, Outcome outcome);
    [[nodiscard]] Time end_for(const std::string& key, const std::string& queue);
    void pass_on_key(const std::string& key, consume::Consumer& consumer);
    void pass_on_queues(Time now);

    [[nodiscard]] Time step(Time now);
    bool store_requests(); // returns false if it must be repeated

    TableAgent& agent_;
    const std::shared_ptr<Handle> handle_ = std::make_shared<Handle>();
    QueueNames queue_names_ = agent_.queue_names();
    std::set<std::string> paused_queues_; // without an end; "" stands for the table
    std::map<std::string, Ends> ends_;    // by key; "" stands for all keys
    Time next_cleaning_{};
    bool knows_collation_ = false; // only for apply()

    // What has not been stored yet.
    std::map<std::pair<std::string, std::string>, Time> requested_; // by queue and key
    std::set<std::string> changed_keys_;                            // "" stands for all

    runtime::Service service_;
};

} // namespace rowq::detail::control

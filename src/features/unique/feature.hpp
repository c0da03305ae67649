// Gives a broker's publishers unique pushes, and hands keys on in its workers. See README.md.
#pragma once

#include "core/engine/broker/broker_core.hpp"
#include "features/unique/key_upkeep.hpp"
#include "features/unique/unique_push.hpp"

#include <algorithm>
#include <list>
#include <map>

namespace rowq::detail::unique {

// Runs a KeyUpkeep for each table whose subscriptions describe a unique key.
class Feature final : public broker::Feature {
public:
    Feature(BrokerCore& core, SelectSteps select_steps) noexcept
        : core_(core), select_steps_(select_steps) {}

    void hook_into_pushes(PushHooks& hooks, const TableSpec& table) const override {
        hooks.keyed = make_pusher(table, select_steps_);
    }

    void open(const broker::Consumers& consumers) override {
        std::map<std::string, std::vector<const consume::Consumer*>> by_table;
        for (const auto& consumer : consumers) {
            const auto& table = consumer->config().table;
            if (table.has(Role::unique_key)) by_table[table.name()].push_back(consumer.get());
        }
        for (const auto& [table, subscribers] : by_table)
            upkeep_.emplace_back(core_.shared_runtime(), core_.polls().at(table), subscribers);
    }
    void withdraw() override { upkeep_.clear(); }
    void start() override {
        for (auto& one : upkeep_) one.service().start();
    }
    void announce_shutdown() noexcept override {
        for (auto& one : upkeep_) one.service().request_stop();
    }
    [[nodiscard]] bool wait(runtime::Deadline deadline) override {
        return std::ranges::all_of(
            upkeep_, [&](auto& one) { return one.service().wait(deadline); });
    }
    void stop() noexcept override {
        for (auto& one : upkeep_) one.service().stop();
    }

private:
    BrokerCore& core_;
    const SelectSteps select_steps_;
    std::list<KeyUpkeep> upkeep_;
};

} // namespace rowq::detail::unique

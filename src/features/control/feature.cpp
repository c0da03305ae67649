#include "features/control/feature.hpp"

#include "features/control/installation.hpp"
#include "features/control/pause_agent.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::control {

bool drains(const broker::Consumers& consumers) {
    return std::ranges::any_of(consumers, [](const auto& one) {
        return one->config().options->drain || one->config().only_job;
    });
}

Feature::Feature(BrokerCore& core) : core_(core) {
    add_to_agents([](auto& agent) { return std::make_unique<PauseAgent>(agent); });
}

void Feature::declare(const std::string& table, Declared& declared) {
    auto& all = declared_[table];
    if (std::ranges::count(all, &declared) == 0) all.push_back(&declared);
}

const TableAgent* Feature::agent_of(std::string_view table) const {
    const auto agent = std::ranges::find(agents_, table, &TableAgent::table_name);
    return agent == agents_.end() ? nullptr : &*agent;
}

bool Feature::has_control_tables(std::string_view table) const {
    const auto* agent = agent_of(table);
    return agent != nullptr && agent->has_control_tables();
}

bool Feature::lacks_control_tables(std::string_view table) const {
    const auto* agent = agent_of(table);
    return agent != nullptr && !agent->has_control_tables();
}

void Feature::check(const broker::Consumers& consumers) {
    if (!core_.options().use_control_tables) {
        if (declared_.empty()) return;
        throw Error(
            ErrorCode::invalid_config,
            "limits, schedules and death hooks are stored in the control tables: remove use_control_tables(false)");
    }
    for (const auto& [table, poll] : core_.polls()) {
        Schema schema(*core_.database(), table);
        static_cast<void>(compatible_version(schema));
        const auto table_of = [](const auto& consumer) { return consumer->config().table.name(); };
        if (std::ranges::count(consumers, table, table_of) > 0) require_right_to_obey(schema);
    }
    for (const auto& [table, all] : declared_) check_declarations(table, all);
}

void Feature::check_declarations(const std::string& table, const AllDeclared& all) const try {
    Schema schema(*core_.database(), table);
    if (const auto gap = inspect(schema).gap; !gap.empty())
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "cannot declare a limit, a schedule or a death hook, because {}: run \"{}\"", gap,
                preflight::command_for("migrate", table)));
    for (const auto* declared : all) declared->check();
} catch (const Error& error) {
    throw error.at(table, "");
}

// The declarations come first, so that an agent's first reading has the declared limits.
void Feature::open(const broker::Consumers& consumers) {
    if (!core_.options().use_control_tables) return;
    const auto& runtime = core_.shared_runtime();
    for (const auto& [table, all] : declared_) {
        declarers_.try_emplace(
            table, runtime, *core_.database(), table, core_.polls().at(table), *core_.observer(),
            all);
        declarers_.at(table).declare(drains(consumers));
    }
    std::map<std::string, std::vector<consume::Consumer*>> by_table;
    for (const auto& one : consumers) by_table[one->config().table.name()].push_back(one.get());
    for (auto& [table, subscribers] : by_table) try {
            const auto declarer = declarers_.find(table);
            auto identity = declarer != declarers_.end() ? declarer->second.identity()
                                                         : new_identity(runtime.timeline());
            agents_.emplace_back(
                runtime, core_.polls().at(table), std::move(identity), std::move(subscribers),
                make_parts_);
        } catch (const Error& error) {
            throw error.at(table, "");
        }
}

void Feature::withdraw() {
    agents_.clear();
    for (auto& [table, declarer] : declarers_) declarer.withdraw();
    declarers_.clear();
}

void Feature::start() {
    for (auto& agent : agents_) agent.start();
    for (auto& [table, declarer] : declarers_) declarer.start(agent_of(table) == nullptr);
}

void Feature::announce_shutdown() noexcept {
    for (auto& agent : agents_) agent.announce_shutdown();
    for (auto& [table, declarer] : declarers_) declarer.announce_shutdown();
}

void Feature::sign_off() {
    for (auto& agent : agents_) signed_off_.push_back(agent.sign_off());
    for (auto& [table, declarer] : declarers_) signed_off_.push_back(declarer.sign_off());
}

bool Feature::wait(runtime::Deadline deadline) {
    return std::ranges::all_of(signed_off_, [&](const auto& one) { return deadline.wait(one); });
}

void Feature::stop() noexcept {
    for (auto& agent : agents_) agent.stop();
    for (auto& [table, declarer] : declarers_) declarer.stop();
}

void Feature::add_problems(std::vector<std::string>& problems) const {
    for (const auto& agent : agents_) {
        if (const auto error = agent.error(); !error.empty())
            problems.push_back(fmt::format("cannot check for pauses: {}", error));
    }
}

} // namespace rowq::detail::control

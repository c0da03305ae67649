// Connects a broker with the control tables of its job tables. See README.md.
#pragma once

#include "core/engine/broker/broker_core.hpp"
#include "features/control/declarer.hpp"
#include "features/control/table_agent.hpp"

#include <list>
#include <map>

namespace rowq::detail::control {

// Runs a TableAgent for each table with a subscription, and a Declarer for each with a declaration.
class Feature final : public broker::Feature {
public:
    explicit Feature(BrokerCore& core);

    // For the constructors of later features: gives each TableAgent a part.
    void add_to_agents(MakeAgentPart make_part) { make_parts_.push_back(std::move(make_part)); }
    // For later features, until open(). `declared` must last until stop(). Repeating it has no effect.
    void declare(const std::string& table, Declared& declared);

    // Both are false before open(), and if the broker does not look for the control tables; see
    // BrokerOptions::use_control_tables().
    [[nodiscard]] bool has_control_tables(std::string_view table) const;
    [[nodiscard]] bool lacks_control_tables(std::string_view table) const;

    void check(const broker::Consumers& consumers) override;
    void open(const broker::Consumers& consumers) override;
    void withdraw() override;
    void start() override;
    void announce_shutdown() noexcept override;
    void sign_off() override;
    [[nodiscard]] bool wait(runtime::Deadline deadline) override;
    void stop() noexcept override;
    void add_problems(std::vector<std::string>& problems) const override;

private:
    [[nodiscard]] const TableAgent* agent_of(std::string_view table) const; // may be null
    void check_declarations(const std::string& table, const AllDeclared& all) const;

    BrokerCore& core_;
    std::vector<MakeAgentPart> make_parts_;
    std::map<std::string, AllDeclared> declared_;            // by table
    std::map<std::string, Declarer, std::less<>> declarers_; // by table
    std::list<TableAgent> agents_;
    std::vector<std::future<void>> signed_off_;
};

// Whether the broker is meant to run out of jobs and end.
[[nodiscard]] bool drains(const broker::Consumers& consumers);

} // namespace rowq::detail::control

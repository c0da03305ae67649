// Runs the schedules of a broker's tables. See README.md.
#pragma once

#include "features/control/feature.hpp"
#include "features/cron/schedule_runner.hpp"

#include <list>

namespace rowq::detail::cron {

// Stores the declared schedules, and runs a ScheduleRunner for each table with a schedule or a subscription.
class Feature final : public broker::Feature {
public:
    Feature(BrokerCore& core, control::Feature& control_tables) noexcept
        : core_(core), control_tables_(control_tables) {}

    void declare(const TableSpec& table, const Schedule& schedule); // see Broker::schedule()
    [[nodiscard]] std::vector<runtime::Time> next_runs() const;     // of each table; may be `never`

    void open(const broker::Consumers& consumers) override;
    void withdraw() override { runners_.clear(); }
    void start() override;
    void announce_shutdown() noexcept override;
    void stop() noexcept override;

private:
    // The schedules that the broker declares for one table.
    class DeclaredSchedules final : public control::Declared {
    public:
        DeclaredSchedules(BrokerCore& core, TableSpec described);

        [[nodiscard]] control::DigestsBySubject digests() const override;
        // A broker that drains must run out of jobs, so it does not add any.
        [[nodiscard]] bool holds_while_draining() const noexcept override { return false; }
        [[nodiscard]] std::string_view command_to_end_override() const noexcept override {
            return "schedule delete NAME";
        }
        void check() const override; // that each schedule fits the table
        void store(control::SharedState& tables, const Subjects& subjects) override;

        const TableSpec table; // the description with which the first was declared
        Declarations schedules;

    private:
        const workflow::PushEffectsByTable effects_;
        ScheduleStore store_;
    };
    using Subscriptions = std::vector<const consume::SubscriptionConfig*>;

    [[nodiscard]] ScheduleRunner::Callbacks callbacks_for(
        const std::string& table, Subscriptions subscriptions) const;
    [[nodiscard]] const TableSpec& description(
        const std::string& table, const Schedule& schedule,
        const Subscriptions& subscriptions) const;

    BrokerCore& core_;
    control::Feature& control_tables_;
    std::map<std::string, DeclaredSchedules> declared_; // by table
    std::list<ScheduleRunner> runners_;
};

} // namespace rowq::detail::cron

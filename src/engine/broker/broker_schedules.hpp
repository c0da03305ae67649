// The schedules that a broker declares, and the runners for the tables that it uses.
#pragma once

#include "engine/consume/subscription_config.hpp"
#include "engine/cron/schedule_runner.hpp"
#include "engine/notify/notifier.hpp"

#include <rowq/broker.hpp>

#include <deque>
#include <list>
#include <map>
#include <string>

namespace rowq::detail::broker {

// Not thread safe.
class BrokerSchedules {
public:
    // Throws `invalid_config` if the schedule is invalid or its name has been declared.
    void declare(TableSpec table, Schedule schedule);

    // Throws as open() would, but stores nothing.
    void check(db::Database& database, const PushEffectsByTable& effects) const;

    // Stores the declared schedules and creates the runners. Throws Error if a schedule does not fit
    // its table or cannot be stored; it may then be called again. The arguments must outlive this
    // object.
    void open(
        const runtime::Runtime& runtime, db::Database& database, const PushEffectsByTable& effects,
        notify::Notifier& notifier, const BrokerConfig& options,
        const std::deque<consume::SubscriptionConfig>& subscriptions,
        const control::TablePolls& polls,
        const std::function<bool(std::string_view table)>& may_have_control_tables);

    [[nodiscard]] std::list<cron::ScheduleRunner>& runners() noexcept { return runners_; }

private:
    struct Declared {
        TableSpec table;
        cron::Declarations schedules = {};
    };

    // Returns a message for each schedule that it has renamed.
    static std::vector<std::string> store(
        db::Database& database, const PushEffectsByTable& effects, const Declared& declared,
        bool dry_run = false);
    [[nodiscard]] const TableSpec& description(
        const std::string& table, const Schedule& schedule,
        const std::deque<consume::SubscriptionConfig>& subscriptions) const;

    std::map<std::string, Declared> declared_; // by the table's name
    std::list<cron::ScheduleRunner> runners_;
};

} // namespace rowq::detail::broker

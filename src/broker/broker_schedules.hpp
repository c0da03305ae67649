// The schedules that a broker declares, and the runners for the tables that it uses.
#pragma once

#include "consume/subscription_config.hpp"
#include "cron/schedule_runner.hpp"
#include "notify/notifier.hpp"

#include <rowq/broker.hpp>

#include <deque>
#include <list>
#include <map>
#include <string>

namespace rowq::detail::broker {

// Not thread safe. The ControlAgent's thread polls the runners, from after open() until before
// join().
class BrokerSchedules {
public:
    // Throws `invalid_config` if the schedule is invalid or its name has been declared.
    void declare(Table table, Schedule schedule);

    // Stores the declared schedules and creates the runners. Throws Error if a schedule does not fit
    // its table or cannot be stored; it may then be called again. The arguments must outlive this
    // object.
    void open(
        db::Database& database, notify::Notifier& notifier, const BrokerConfig& options,
        const std::deque<consume::SubscriptionConfig>& subscriptions);

    [[nodiscard]] std::list<cron::ScheduleRunner>& runners() noexcept { return runners_; }
    void request_stop() noexcept; // may be called while the runners are polled
    void join();

private:
    struct Declared {
        Table table;
        std::map<std::string, Schedule> schedules = {}; // by name
    };

    static void store(db::Database& database, const Declared& declared);

    std::map<std::string, Declared> declared_; // by the table's name
    std::list<cron::ScheduleRunner> runners_;
};

} // namespace rowq::detail::broker

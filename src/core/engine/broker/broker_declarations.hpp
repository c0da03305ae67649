// What a broker declares, and the runners of the schedules of its tables.
#pragma once

#include "features/control/declarer.hpp"
#include "core/engine/consume/consumer.hpp"
#include "features/cron/schedule_runner.hpp"
#include "core/engine/notify/notifier.hpp"

#include <rowq/broker.hpp>

#include <deque>
#include <list>
#include <map>
#include <string>

namespace rowq::detail::broker {

// Not thread safe.
class BrokerDeclarations {
public:
    // Throws as TableDeclarations::add().
    void declare(const TableSpec& table, const Declaration& declaration);

    // Throws as open() would, but stores nothing.
    void check(db::Database& database, const PushEffectsByTable& effects) const;

    // Throws `invalid_config` if the subscription could not enforce one of the declared limits.
    void check_limits_of(const consume::Consumer& consumer) const;

    // Stores the declarations and creates the runners. Throws Error if a schedule does not fit its
    // table, or storing fails. The arguments must outlive this object.
    void open(
        const runtime::Runtime& runtime, db::Database& database, const PushEffectsByTable& effects,
        notify::Notifier& notifier, const BrokerConfig& options,
        const std::deque<consume::SubscriptionConfig>& subscriptions,
        const control::TablePolls& polls,
        const std::function<bool(std::string_view table)>& may_have_control_tables);
    // Call if open() or a later part of the start fails. open() may then be called again.
    void withdraw();

    [[nodiscard]] std::map<std::string, Declarer, std::less<>>& declarers() noexcept {
        return declarers_;
    }
    [[nodiscard]] std::list<cron::ScheduleRunner>& runners() noexcept { return runners_; }

private:
    [[nodiscard]] const TableSpec& description(
        const std::string& table, const Schedule& schedule,
        const std::deque<consume::SubscriptionConfig>& subscriptions) const;

    std::map<std::string, TableDeclarations> declared_;      // by the table's name
    std::map<std::string, Declarer, std::less<>> declarers_; // likewise
    std::list<cron::ScheduleRunner> runners_;
};

} // namespace rowq::detail::broker

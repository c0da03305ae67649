#include "broker/broker_schedules.hpp"

#include "cron/definition.hpp"
#include "cron/schedule_changes.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::broker {

void BrokerSchedules::declare(Table table, Schedule schedule) {
    const auto table_name = table.name();
    const auto name = schedule.name;
    try {
        cron::check_schedule(schedule);
        auto& declared =
            declared_.try_emplace(table_name, Declared{std::move(table)}).first->second;
        if (!declared.schedules.try_emplace(name, std::move(schedule)).second)
            throw Error(ErrorCode::invalid_config, "it is declared twice: use another name");
    } catch (const Error& error) {
        throw cron::about_schedule(error, name).at(table_name, "");
    }
}

void BrokerSchedules::open(
    db::Database& database, notify::Notifier& notifier, const BrokerConfig& options,
    const std::deque<consume::SubscriptionConfig>& subscriptions) {
    runners_.clear();
    if (!options.remote_control && !declared_.empty())
        throw Error(
            ErrorCode::invalid_config,
            "schedules are stored in the control tables: remove remote_control(false)");
    for (const auto& [name, declared] : declared_) store(database, declared);

    // A broker that drains must run out of jobs, so it does not add any.
    const auto drains = [](const auto& config) { return config.options->drain; };
    if (!options.remote_control || std::ranges::any_of(subscriptions, drains)) return;

    std::map<std::string, const Table*> tables;
    for (const auto& [name, declared] : declared_) tables.emplace(name, &declared.table);
    for (const auto& config : subscriptions) {
        auto& chosen = tables[config.table.name()];
        if (chosen == nullptr || !chosen->has(Role::payload)) chosen = &config.table;
    }
    for (const auto& entry : tables) {
        const Table& table = *entry.second;
        const auto enqueued = [&table, &notifier](std::string_view queue) {
            wake_process(table.name(), queue);
            notifier.schedule(table.name(), queue);
        };
        const auto warn = [&table, &options](std::string_view text) {
            options.observer->on(
                {.kind = Event::Kind::warning,
                 .subscription = table.name(),
                 .table = table.name(),
                 .text = text});
        };
        runners_.emplace_back(
            database, *options.clock, table, cron::ScheduleRunner::Callbacks{enqueued, warn});
    }
}

void BrokerSchedules::store(db::Database& database, const Declared& declared) try {
    const auto limits = database.lock_limits(default_lock_timeout);
    cron::ScheduleStore stored(database, declared.table.name(), limits);
    stored.require();
    const cron::ScheduledJobs jobs(database, declared.table, limits);
    for (const auto& [name, schedule] : declared.schedules) try {
            cron::declare(stored, jobs, schedule);
        } catch (const Error& error) {
            throw cron::about_schedule(error, name);
        }
} catch (const Error& error) {
    throw error.at(declared.table.name(), "");
}

void BrokerSchedules::request_stop() noexcept {
    for (auto& runner : runners_) runner.request_stop();
}

void BrokerSchedules::join() {
    for (auto& runner : runners_) runner.join();
}

} // namespace rowq::detail::broker

#include "engine/broker/broker_schedules.hpp"

#include "engine/cron/definition.hpp"
#include "engine/cron/schedule_changes.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

namespace rowq::detail::broker {

namespace {

std::vector<std::string> follow_renames(cron::ScheduleStore& store, const cron::Declarations& own) {
    constexpr std::size_t page_size = 500;
    std::vector<std::string> messages;
    for (std::string after;;) {
        const auto page = store.page(after, page_size).found;
        for (const auto& stored : page) {
            if (auto message = cron::follow_rename(store, own, stored.info))
                messages.push_back(std::move(*message));
        }
        if (page.size() < page_size) return messages;
        after = page.back().info.schedule.name;
    }
}

} // namespace

void BrokerSchedules::declare(TableSpec table, Schedule schedule) {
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

void BrokerSchedules::check(db::Database& database, const PushEffectsByTable& effects) const {
    for (const auto& [name, declared] : declared_) store(database, effects, declared, true);
}

void BrokerSchedules::open(
    const runtime::Runtime& runtime, db::Database& database, const PushEffectsByTable& effects,
    notify::Notifier& notifier, const BrokerConfig& options,
    const std::deque<consume::SubscriptionConfig>& subscriptions, const control::TablePolls& polls,
    const std::function<bool(std::string_view table)>& may_have_control_tables) {
    runners_.clear();
    if (!options.use_control_tables && !declared_.empty())
        throw Error(
            ErrorCode::invalid_config,
            "schedules are stored in the control tables: remove use_control_tables(false)");
    const auto warn = [&options](std::string_view table, std::string_view text) {
        options.observer->on(
            {.kind = Event::Kind::warning, .subscription = table, .table = table, .text = text});
    };
    for (const auto& [name, declared] : declared_) {
        for (const auto& renamed : store(database, effects, declared)) warn(name, renamed);
    }

    // A broker that drains must run out of jobs, so it does not add any.
    const auto drains = [](const auto& config) { return config.options->drain || config.only_job; };
    if (!options.use_control_tables || std::ranges::any_of(subscriptions, drains)) return;

    std::set<std::string> tables;
    for (const auto& [name, declared] : declared_) tables.insert(name);
    for (const auto& config : subscriptions) tables.insert(config.table.name());
    for (const auto& table : tables) {
        cron::ScheduleRunner::Callbacks callbacks;
        callbacks.may_have_schedules = [=] { return may_have_control_tables(table); };
        callbacks.description = [this, table, &subscriptions](const auto& one) -> const TableSpec& {
            return description(table, one, subscriptions);
        };
        callbacks.effects = effects;
        callbacks.enqueued = [table, &notifier,
                              &options](std::string_view queue, std::size_t jobs) {
            wake_process(table, queue);
            notifier.schedule(table, queue);
            options.observer->on(
                {.kind = Event::Kind::pushed,
                 .subscription = queue.empty() ? std::string_view(table) : queue,
                 .table = table,
                 .count = jobs});
        };
        callbacks.warn = [table, warn](std::string_view text) { warn(table, text); };
        auto own = declared_.contains(table) ? declared_.at(table).schedules : cron::Declarations();
        runners_.emplace_back(
            runtime, database, *options.clock, table, polls.at(table), std::move(own),
            std::move(callbacks));
    }
}

// Descriptions of one table may differ. Among those that have the columns for the schedule, prefers
// the one that it was declared with, then that of its queue's subscription, then the fullest.
const TableSpec& BrokerSchedules::description(
    const std::string& table, const Schedule& schedule,
    const std::deque<consume::SubscriptionConfig>& subscriptions) const {
    std::map<std::tuple<bool, int, std::size_t>, const TableSpec*> ranked;
    const auto consider = [&](const TableSpec& one, int closeness) {
        const bool fits = one.has(Role::payload) &&
                          one.has(Role::queue) != schedule.queue.empty() &&
                          (!schedule.priority || one.has(Role::priority)) &&
                          (!schedule.partition_key || one.keyed()) &&
                          (schedule.headers.empty() || one.has(Role::headers));
        ranked.try_emplace({fits, closeness, one.columns().size()}, &one);
    };
    if (const auto found = declared_.find(table); found != declared_.end())
        consider(found->second.table, found->second.schedules.contains(schedule.name) ? 3 : 1);
    for (const auto& config : subscriptions) {
        if (config.table.name() == table)
            consider(config.table, config.queue == schedule.queue ? 2 : 0);
    }
    return *ranked.rbegin()->second;
}

std::vector<std::string> BrokerSchedules::store(
    db::Database& database, const PushEffectsByTable& effects, const Declared& declared,
    bool dry_run) try {
    const auto limits = database.lock_limits(default_lock_timeout);
    cron::ScheduleStore stored(database, declared.table.name(), limits);
    stored.require();
    const cron::ScheduledJobs jobs(database, declared.table, effects, limits);
    std::vector<std::string> renamed;
    if (!dry_run) renamed = follow_renames(stored, declared.schedules);
    for (const auto& [name, schedule] : declared.schedules) try {
            if (dry_run)
                jobs.check(schedule);
            else
                cron::save(stored, jobs, schedule, true);
        } catch (const Error& error) {
            throw cron::about_schedule(error, name);
        }
    return renamed;
} catch (const Error& error) {
    throw error.at(declared.table.name(), "");
}

} // namespace rowq::detail::broker

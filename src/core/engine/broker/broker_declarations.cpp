#include "core/engine/broker/broker_declarations.hpp"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

namespace rowq::detail::broker {

void BrokerDeclarations::declare(const TableSpec& table, const Declaration& declaration) {
    const auto [entry, is_new] = declared_.try_emplace(table.name(), TableDeclarations{table});
    auto& declared = entry->second;
    try {
        std::visit([&](const auto& one) { declared.add(table, one); }, declaration);
    } catch (const Error&) {
        if (is_new) declared_.erase(entry);
        throw;
    }
}

void BrokerDeclarations::check(db::Database& database, const PushEffectsByTable& effects) const {
    for (const auto& [name, declared] : declared_) declared.check(database, effects);
}

void BrokerDeclarations::check_limits_of(const consume::Consumer& consumer) const {
    const auto& queue = consumer.queue();
    const auto declared = declared_.find(queue.table.name());
    if (declared == declared_.end()) return;
    std::vector<Limit> limits;
    for (const auto& [subject, limit] : declared->second.limits) limits.push_back(limit);
    const auto selected = admission::select_limits(
        queue, limits, [&](const std::string& name) { return name == consumer.config().queue; });
    if (selected.stop_all())
        throw queue.located(Error(ErrorCode::invalid_config, selected.problem));
}

void BrokerDeclarations::open(
    const runtime::Runtime& runtime, db::Database& database, const PushEffectsByTable& effects,
    notify::Notifier& notifier, const BrokerConfig& options,
    const std::deque<consume::SubscriptionConfig>& subscriptions, const control::TablePolls& polls,
    const std::function<bool(std::string_view table)>& may_have_control_tables) {
    if (!options.use_control_tables && !declared_.empty())
        throw Error(
            ErrorCode::invalid_config,
            "limits, schedules and death hooks are stored in the control tables: remove use_control_tables(false)");
    const auto warn = [&options](std::string_view table, std::string_view text) {
        options.observer->on(
            {.type = Event::Type::warning, .subscription = table, .table = table, .text = text});
    };
    check(database, effects);

    // A broker that drains must run out of jobs, so it does not add any.
    const bool drains = std::ranges::any_of(
        subscriptions, [](const auto& config) { return config.options->drain || config.only_job; });
    std::set<std::string> tables;
    for (const auto& [name, declared] : declared_) {
        if (!declared.schedules.empty()) tables.insert(name);
        declarers_.try_emplace(
            name, runtime, database, polls.at(name), effects, *options.observer, declared);
        declarers_.at(name).declare(!drains);
    }
    if (!options.use_control_tables || drains) return;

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
                {.type = Event::Type::pushed,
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
const TableSpec& BrokerDeclarations::description(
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

void BrokerDeclarations::withdraw() {
    for (auto& [name, declarer] : declarers_) declarer.withdraw();
    declarers_.clear();
    runners_.clear();
}

} // namespace rowq::detail::broker

#include "features/cron/feature.hpp"

#include "features/cron/definition.hpp"

#include <tuple>

namespace rowq {

namespace detail::cron {

Feature::DeclaredSchedules::DeclaredSchedules(BrokerCore& core, TableSpec described)
    : table(std::move(described)),
      effects_(workflow::push_effects_of(core)),
      store_(*core.database(), table.name(), core.database()->lock_limits(default_lock_timeout)) {}

control::DigestsBySubject Feature::DeclaredSchedules::digests() const {
    control::DigestsBySubject all;
    for (const auto& [name, schedule] : schedules)
        all[schedule_subject(name)] = digest_of(schedule);
    return all;
}

void Feature::DeclaredSchedules::check() const {
    ScheduleStore(store_.database(), table.name(), store_.limits()).require();
    const ScheduledJobs jobs(store_.database(), table, effects_, store_.limits());
    for (const auto& [name, schedule] : schedules) try {
            jobs.check(schedule);
        } catch (const Error& error) {
            throw about_schedule(error, name);
        }
}

void Feature::DeclaredSchedules::store(control::SharedState&, const Subjects& subjects) {
    std::optional<ScheduledJobs> jobs; // reads the catalog
    for (const auto& [name, schedule] : schedules) try {
            if (!subjects.contains(schedule_subject(name))) continue;
            if (!jobs) {
                store_.require();
                jobs.emplace(store_.database(), table, effects_, store_.limits());
            }
            save(store_, *jobs, schedule, true);
        } catch (const Error& error) {
            throw about_schedule(error, name);
        }
}

void Feature::declare(const TableSpec& table, const Schedule& schedule) {
    core_.before_start(table.name(), "use Admin::add_schedule()", [&] {
        try {
            check_schedule(schedule);
            auto& declared = declared_.try_emplace(table.name(), core_, table).first->second;
            if (!declared.schedules.try_emplace(schedule.name, schedule).second)
                throw Error(ErrorCode::invalid_config, "it is declared twice: use another name");
            control_tables_.declare(table.name(), declared);
        } catch (const Error& error) {
            throw about_schedule(error, schedule.name).at(table.name(), "");
        }
    });
}

void Feature::open(const broker::Consumers& consumers) {
    if (!core_.options().use_control_tables || control::drains(consumers)) return;
    std::map<std::string, Subscriptions> by_table;
    for (const auto& [table, declared] : declared_) by_table.try_emplace(table);
    for (const auto& one : consumers)
        by_table[one->config().table.name()].push_back(&one->config());
    for (auto& [table, subscriptions] : by_table) {
        auto own = declared_.contains(table) ? declared_.at(table).schedules : Declarations();
        runners_.emplace_back(
            core_.shared_runtime(), *core_.database(), *core_.clock(), table,
            core_.polls().at(table), std::move(own),
            callbacks_for(table, std::move(subscriptions)));
    }
}

ScheduleRunner::Callbacks Feature::callbacks_for(
    const std::string& table, Subscriptions subscriptions) const {
    ScheduleRunner::Callbacks callbacks;
    callbacks.may_have_schedules = [this, table] {
        return !control_tables_.lacks_control_tables(table);
    };
    callbacks.description = [this, table, all = std::move(subscriptions)](
                                const Schedule& schedule) -> const TableSpec& {
        return description(table, schedule, all);
    };
    callbacks.effects = workflow::push_effects_of(core_);
    callbacks.enqueued = [this, table](std::string_view queue, std::size_t jobs) {
        wake_process(table, queue);
        core_.notifier()->schedule(table, queue);
        core_.observer()->on(
            {.type = BrokerEvent::Type::pushed,
             .subscription = queue.empty() ? std::string_view(table) : queue,
             .table = table,
             .count = jobs});
    };
    callbacks.warn = [this, table](std::string_view text) {
        core_.observer()->on(
            {.type = BrokerEvent::Type::warning,
             .subscription = table,
             .table = table,
             .text = text});
    };
    return callbacks;
}

// Descriptions of one table may differ. Among those that have the columns for the schedule, prefers
// the one that it was declared with, then that of its queue's subscription, then the fullest.
const TableSpec& Feature::description(
    const std::string& table, const Schedule& schedule, const Subscriptions& subscriptions) const {
    std::map<std::tuple<bool, int, std::size_t>, const TableSpec*> ranked;
    const auto consider = [&](const TableSpec& one, int closeness) {
        const bool fits = one.has(Role::payload) &&
                          one.has(Role::queue) != schedule.queue.empty() &&
                          (!schedule.priority || one.has(Role::priority)) &&
                          (!schedule.partition_key || one.keyed()) &&
                          (schedule.headers == "{}" || one.has(Role::headers));
        ranked.try_emplace({fits, closeness, one.columns().size()}, &one);
    };
    if (const auto found = declared_.find(table); found != declared_.end())
        consider(found->second.table, found->second.schedules.contains(schedule.name) ? 3 : 1);
    for (const auto* config : subscriptions)
        consider(config->table, config->queue == schedule.queue ? 2 : 0);
    return *ranked.rbegin()->second;
}

void Feature::start() {
    for (auto& runner : runners_) runner.service().start();
}

void Feature::announce_shutdown() noexcept {
    for (auto& runner : runners_) runner.service().request_stop();
}

void Feature::stop() noexcept {
    for (auto& runner : runners_) runner.service().stop();
}

std::vector<runtime::Time> Feature::next_runs() const {
    std::vector<runtime::Time> times;
    for (const auto& runner : runners_) times.push_back(runner.next_run());
    return times;
}

} // namespace detail::cron

void Broker::schedule(const AnyTable& table, const Schedule& schedule) {
    core_->process().check("broker");
    core_->feature<detail::cron::Feature>().declare(
        detail::TableSpec(detail::Access::description(table)), schedule);
}

void Broker::schedule(const AnyTable& table, const Schedule& schedule, const AnyJob& job) {
    if (!schedule.kind.empty() || !schedule.payload.empty())
        throw Error(
            ErrorCode::invalid_config,
            "the job gives the schedule its kind and its payload: leave both out")
            .at(table.name(), "");
    const detail::TableSpec described(detail::Access::description(table));
    detail::check_payload(described, job.payload());
    const JobType& type = job.type();
    Schedule filled = schedule;
    filled.kind = type.kind;
    filled.payload = detail::payload_bytes(job.payload());
    if (filled.queue.empty()) filled.queue = queue_of(type, described);
    if (!filled.priority) filled.priority = type.priority;
    if (!filled.expires) filled.expires = type.expires;
    core_->declared_types().add(table.name(), filled.queue, detail::Access::type(job));
    this->schedule(table, filled);
}

} // namespace rowq

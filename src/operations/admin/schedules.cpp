#include "operations/admin/schedules.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "features/control/shared_state.hpp"
#include "features/cron/definition.hpp"
#include "features/cron/schedule_changes.hpp"
#include "operations/admin/job_tables.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

namespace rowq {

namespace {

// The schedules of an Admin's table, for the duration of one call.
struct OpenSchedules {
    explicit OpenSchedules(
        const detail::admin::Source& source,
        std::chrono::milliseconds lock_timeout = default_lock_timeout)
        : table(source.described()),
          effects(source.push_effects()),
          database(source.database()),
          store(*database, table.name(), database->lock_limits(lock_timeout)) {}

    [[nodiscard]] detail::cron::ScheduledJobs jobs() const {
        return {*database, table, effects, store.limits()};
    }

    const detail::TableSpec& table;
    const detail::workflow::PushEffectsByTable& effects;
    std::shared_ptr<detail::db::Database> database;
    detail::cron::ScheduleStore store;
};

// Returns action(schedules), and names the table and the schedule in its errors.
template <class Action>
auto with_schedule(const detail::admin::Source& source, const std::string& name, Action action) {
    OpenSchedules schedules(source);
    schedules.store.require();
    try {
        return action(schedules);
    } catch (const Error& error) {
        throw detail::cron::about_schedule(error, name).at(schedules.table.name(), "");
    }
}

} // namespace

ScheduleChange Admin::add_schedule(const Schedule& schedule) const {
    return with_schedule(*source_, schedule.name, [&](OpenSchedules& open) {
        return detail::cron::save(open.store, open.jobs(), schedule, false);
    });
}

SchedulePage Admin::schedules(const std::string& after, std::size_t limit) const {
    if (limit < 1 || limit > 10'000 || !detail::is_text_id(after))
        throw Error(
            ErrorCode::invalid_config,
            "a page of schedules starts after a UTF-8 name, and has a limit from 1 to 10000");
    OpenSchedules open(*source_);
    open.store.require();
    auto reading = open.store.page(after, limit + 1);
    SchedulePage page{.now = reading.now, .more = reading.found.size() > limit};
    if (page.more) reading.found.pop_back();
    for (auto& stored : reading.found) page.schedules.push_back(std::move(stored.info));
    return page;
}

std::optional<ScheduleInfo> Admin::show_schedule(const std::string& name) const {
    return with_schedule(*source_, name, [&](OpenSchedules& open) -> std::optional<ScheduleInfo> {
        if (!detail::cron::is_schedule_name(name)) return std::nullopt;
        auto found = open.store.find(name).found;
        if (found.empty()) return std::nullopt;
        return std::move(found.front().info);
    });
}

ScheduleStats Admin::schedule_stats() const {
    OpenSchedules open(*source_, std::chrono::seconds(2));
    if (open.store.locate() != detail::control::TableAccess::readable) return {};
    return open.store.stats();
}

bool Admin::delete_schedule(const std::string& name) const {
    return with_schedule(*source_, name, [&](OpenSchedules& open) {
        namespace control = detail::control;
        if (!detail::cron::is_schedule_name(name) || open.store.find(name).found.empty())
            return false;
        const auto live =
            detail::admin::require_shared_state(*open.database, open.table, "a schedule").workers();
        const auto* declarer = control::newest_declarer(live, detail::cron::schedule_subject(name));
        if (declarer == nullptr) return open.store.remove(name);
        if (open.store.end_override(name)) return true;
        throw Error(
            ErrorCode::invalid_config,
            fmt::format(
                "it cannot be deleted while process {} declares it: pause it, or remove it from that program",
                printable(declarer->name)));
    });
}

bool Admin::pause_schedule(const std::string& name) const {
    return with_schedule(*source_, name, [&](OpenSchedules& open) {
        return detail::cron::set_paused(open.store, name, true);
    });
}

bool Admin::resume_schedule(const std::string& name) const {
    return with_schedule(*source_, name, [&](OpenSchedules& open) {
        return detail::cron::set_paused(open.store, name, false);
    });
}

std::optional<Id> Admin::run_schedule(const std::string& name) const {
    auto id = with_schedule(*source_, name, [&](OpenSchedules& open) {
        return detail::cron::run_now(open.store, open.jobs(), name);
    });
    source_->wake();
    return id;
}

void detail::admin::explain_blocked_schedules(const Source& source, Explanation& explanation) try {
    if (!explanation.job || !explanation.job->id) return;
    OpenSchedules open(source, std::chrono::seconds(2));
    if (open.store.locate() != control::TableAccess::readable) return;
    const auto reading = open.store.find_by_last_job(rowq::to_string(*explanation.job->id));
    for (const auto& stored : reading.found) {
        const auto& info = stored.info;
        if (info.schedule.overlap != Overlap::skip || info.paused() || info.retired) continue;
        if (!cron::blocks_next_run(open.jobs(), stored, reading.now, reading.now)) continue;
        explanation.reasons.push_back(
            {"blocks_schedule",
             "The job's schedule skips its runs until the job has finished.",
             "If the job will not finish, cancel it.",
             {{"schedule", info.schedule.name}}});
    }
} catch (const Error& error) {
    if (error.code() == ErrorCode::closed) throw;
    explanation.notes.push_back(fmt::format("Could not check the schedules: {}", error.what()));
}

} // namespace rowq

#include "features/control/declarer.hpp"

#include "core/engine/consume/reporter.hpp"
#include "features/control/installation.hpp"
#include "core/engine/preflight/registration.hpp"
#include "features/cron/definition.hpp"
#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/foundation/base/worker_name.hpp"

#include <rowq/internal/text.hpp>
#include <rowq/version.hpp>

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::broker {

constexpr std::chrono::seconds comparison_interval{3};

void TableDeclarations::add(const TableSpec& described, Schedule schedule) {
    const auto name = schedule.name;
    try {
        cron::check_schedule(schedule);
        if (schedules.empty()) table = described;
        if (!schedules.try_emplace(name, std::move(schedule)).second)
            throw Error(ErrorCode::invalid_config, "it is declared twice: use another name");
    } catch (const Error& error) {
        throw cron::about_schedule(error, name).at(table.name(), "");
    }
}

void TableDeclarations::add(const TableSpec& described, const Limit& limit) {
    control::check_limit(described, limit);
    limits[control::limit_subject(limit)] = limit;
}

void TableDeclarations::add(const TableSpec&, const control::DeathHooks& added) {
    hooks.insert(added.begin(), added.end());
}

void TableDeclarations::check(db::Database& database, const PushEffectsByTable& effects) const try {
    const auto timeouts = database.lock_limits(default_lock_timeout);
    control::Schema schema(database, table.name());
    if (const auto gap = control::inspect(schema).gap; !gap.empty())
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "cannot declare a limit, a schedule or a death hook, because {}: run \"{}\"", gap,
                control::command_for("migrate", table.name())));
    if (schedules.empty()) return;
    cron::ScheduleStore(database, table.name(), timeouts).require();
    const cron::ScheduledJobs jobs(database, table, effects, timeouts);
    for (const auto& [name, schedule] : schedules) try {
            jobs.check(schedule);
        } catch (const Error& error) {
            throw cron::about_schedule(error, name);
        }
} catch (const Error& error) {
    throw error.at(table.name(), "");
}

WorkerInfo new_identity(const runtime::Timeline& timeline) {
    return {
        .id = format_uuid(as_chars(generate_uuid())),
        .name = worker_name(),
        .version = std::string(version()),
        .started_at = consume::as_wall_time(timeline.now())};
}

Declarer::Declarer(
    const runtime::Runtime& runtime, db::Database& database,
    const std::shared_ptr<control::TablePoll>& poll, PushEffectsByTable effects, Observer& observer,
    TableDeclarations declared)
    : declared_(std::move(declared)),
      effects_(std::move(effects)),
      observer_(observer),
      identity_(new_identity(runtime.timeline())),
      shared_(database, declared_.table.name(), database.lock_limits(default_lock_timeout)),
      schedules_(database, declared_.table.name(), database.lock_limits(default_lock_timeout)),
      stored_(poll),
      comparing_(runtime, [this](Time) { return compare(); }),
      heartbeats_(
          runtime,
          [this](Time) {
              send_heartbeat();
              return heartbeats_.next_tick(control::heartbeat_interval);
          }),
      signing_off_(runtime, [this](Time) {
          comparing_.stop();
          heartbeats_.stop();
          if (sends_heartbeats_) withdraw();
          signed_off_.set_value();
          return runtime::never;
      }) {}

// The heartbeat comes first, so that no other process takes these declarations for those of a dead one.
void Declarer::declare(bool runs_schedules) try {
    shared_.require("declaring a limit, a schedule or a death hook");
    schedules_.require();
    std::set<std::string> subjects;
    for (const auto& [subject, limit] : declared_.limits) {
        subjects.insert(subject);
        identity_.declarations[subject] = control::digest_of(limit);
    }
    for (const auto& [name, schedule] : declared_.schedules) {
        const auto subject = control::schedule_subject(name);
        subjects.insert(subject);
        if (runs_schedules) identity_.declarations[subject] = cron::digest_of(schedule);
    }
    for (const auto& [kind, hook] : declared_.hooks) {
        subjects.insert(control::hook_subject(kind));
        identity_.declarations[control::hook_subject(kind)] = control::digest_of(hook);
    }
    identity_.declared_at = shared_.now();
    send_heartbeat();
    const auto live = shared_.workers();
    std::erase_if(subjects, [&](const std::string& subject) {
        const auto* winner = control::newest_declarer(live, subject);
        return winner != nullptr && winner->id != identity_.id;
    });
    if (!declared_.schedules.empty()) follow_renames();
    store(subjects);
    const auto stored = shared_.declarations(&stored_);
    for (const auto& subject : subjects) {
        if (!stored.contains(subject))
            warn(fmt::format(
                "an operator's setting overrides this process's declaration of {}: end that with \"rowq {}\"",
                printable(subject),
                declared_.limits.contains(subject) ? "limit --delete --queue QUEUE"
                                                   : "schedule delete NAME"));
    }
} catch (const Error& error) {
    throw error.at(declared_.table.name(), "");
}

void Declarer::withdraw() {
    static_cast<void>(db::capture_error([&] { // otherwise the heartbeat expires
        shared_.sign_off(identity_.id, {});
        return db::Results();
    }));
}

void Declarer::start(bool sends_heartbeats) {
    sends_heartbeats_ = sends_heartbeats;
    comparing_.start(stored_.repeat(&comparing_, comparison_interval));
    if (sends_heartbeats) heartbeats_.start(heartbeats_.next_tick(control::heartbeat_interval));
}

std::future<void> Declarer::sign_off() {
    auto done = signed_off_.get_future();
    signing_off_.start();
    return done;
}

void Declarer::stop() noexcept {
    for (auto* service : {&signing_off_, &comparing_, &heartbeats_}) service->stop();
}

// After an outage of the database, every process looks dead until its next heartbeat. So two comparisons in
// a row must agree. A missing row is left alone, because it may belong to a dump that is being restored.
Declarer::Time Declarer::compare() try {
    const auto outdated_before = std::exchange(outdated_, {});
    std::optional<std::vector<WorkerInfo>> live;
    std::set<std::string> confirmed;
    for (const auto& [subject, digest] : shared_.declarations(&stored_)) {
        const auto own = identity_.declarations.find(subject);
        if (own == identity_.declarations.end() || own->second == digest) continue;
        if (!live) live = shared_.workers();
        const auto* winner = control::newest_declarer(*live, subject);
        if (winner == nullptr || winner->id != identity_.id) continue;
        (outdated_before.contains(subject) ? confirmed : outdated_).insert(subject);
    }
    store(confirmed);
    for (const auto& subject : confirmed)
        warn(fmt::format(
            "{} follows this process's declaration again, because no newer process declares it",
            printable(subject)));
    return stored_.repeat(&comparing_, comparison_interval);
} catch (const Error& error) {
    if (!control::is_outage(error) && !std::exchange(has_warned_, true))
        warn(fmt::format("cannot keep this process's declarations up to date: {}", error.what()));
    return comparing_.next_tick(comparison_interval);
}

void Declarer::store(const std::set<std::string>& subjects) {
    for (const auto& [subject, limit] : declared_.limits) {
        if (subjects.contains(subject)) shared_.limit_store().declare(limit);
    }
    auto& schema = shared_.schema();
    for (const auto& [kind, hook] : declared_.hooks) {
        if (subjects.contains(control::hook_subject(kind)))
            schema.write(
                sql::set_death_hook(schema.statements(), kind, hook, control::digest_of(hook)));
    }
    std::optional<cron::ScheduledJobs> jobs; // reads the catalog
    for (const auto& [name, schedule] : declared_.schedules) try {
            if (!subjects.contains(control::schedule_subject(name))) continue;
            if (!jobs)
                jobs.emplace(schedules_.database(), declared_.table, effects_, schedules_.limits());
            cron::save(schedules_, *jobs, schedule, true);
        } catch (const Error& error) {
            throw cron::about_schedule(error, name);
        }
}

void Declarer::follow_renames() {
    constexpr std::size_t page_size = 500;
    for (std::string after;;) {
        const auto page = schedules_.page(after, page_size).found;
        for (const auto& stored : page) {
            if (const auto message =
                    cron::follow_rename(schedules_, declared_.schedules, stored.info))
                warn(*message);
        }
        if (page.size() < page_size) return;
        after = page.back().info.schedule.name;
    }
}

void Declarer::send_heartbeat() {
    WorkerInfo worker = identity_;
    worker.stopping = stopping_;
    worker.heartbeat_at = consume::as_wall_time(shared_.timeline().now());
    shared_.report(worker, {});
}

void Declarer::warn(std::string_view text) const {
    const auto& table = declared_.table.name();
    observer_.on(
        {.type = Event::Type::warning, .subscription = table, .table = table, .text = text});
}

} // namespace rowq::detail::broker

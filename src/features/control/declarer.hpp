// Stores the limits, schedules and death hooks that a broker declares, by the rule in control/declarations.hpp.
#pragma once

#include "features/workflow/stored_hooks.hpp"
#include "features/cron/schedule_changes.hpp"
#include "core/foundation/runtime/service.hpp"

#include <rowq/observer.hpp>

#include <atomic>
#include <future>
#include <set>
#include <variant>

namespace rowq::detail::broker {

// What a broker declares for one table.
struct TableDeclarations {
    TableSpec table; // the description with which its first schedule was declared
    cron::Declarations schedules = {};
    std::map<std::string, Limit> limits = {}; // by subject
    control::DeathHooks hooks = {};

    // These throw `invalid_config` if the declaration is invalid.
    void add(const TableSpec& described, Schedule schedule); // also if its name has been declared
    void add(const TableSpec& described, const Limit& limit);
    void add(const TableSpec& described, const control::DeathHooks& added);
    // Throws Error if the control tables are incomplete, or a schedule does not fit the table.
    void check(db::Database& database, const PushEffectsByTable& effects) const;
};

using Declaration = std::variant<Schedule, Limit, control::DeathHooks>;

// The identity under which a broker sends its heartbeats for one table.
[[nodiscard]] WorkerInfo new_identity(const runtime::Timeline& timeline);

// The table's poll compares the stored declarations with this broker's. Only if they differ does the
// declarer read the heartbeats, to learn whether the process that has stored them is still alive.
class Declarer {
public:
    using Time = runtime::Time;

    // Does not connect. `database` and `observer` must outlive the declarer.
    Declarer(
        const runtime::Runtime& runtime, db::Database& database,
        const std::shared_ptr<control::TablePoll>& poll, PushEffectsByTable effects,
        Observer& observer, TableDeclarations declared);

    // Writes the first heartbeat, and stores the declarations that no other process wins. Unless the broker
    // `runs_schedules`, its heartbeats omit them. Throws Error.
    void declare(bool runs_schedules);
    // Removes that heartbeat again, if the database allows it.
    void withdraw();
    // With the declarations. Call declare() first.
    [[nodiscard]] const WorkerInfo& identity() const noexcept { return identity_; }

    // A broker without a subscription to the table has no TableAgent, so its declarer sends the heartbeats.
    void start(bool sends_heartbeats);
    void announce_shutdown() noexcept {
        stopping_ = true;
        heartbeats_.wake();
    }
    // Stops the services and removes the heartbeat that they have sent, in the background.
    [[nodiscard]] std::future<void> sign_off();
    void stop() noexcept;

private:
    [[nodiscard]] Time compare();
    void store(const std::set<std::string>& subjects);
    void follow_renames();
    void send_heartbeat();
    void warn(std::string_view text) const;

    const TableDeclarations declared_;
    const PushEffectsByTable effects_;
    Observer& observer_;
    WorkerInfo identity_;
    control::SharedState shared_;
    cron::ScheduleStore schedules_;
    control::PolledRead stored_;
    std::set<std::string>
        outdated_; // the subjects that the last comparison has found to need storing
    bool has_warned_ = false;
    bool sends_heartbeats_ = false;
    std::atomic<bool> stopping_ = false;
    std::promise<void> signed_off_;
    runtime::Service comparing_, heartbeats_, signing_off_;
};

} // namespace rowq::detail::broker

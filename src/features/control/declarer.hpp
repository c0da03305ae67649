// Stores the limits, schedules and death hooks that a broker declares, by the rule in declarations.hpp.
#pragma once

#include "core/foundation/runtime/service.hpp"
#include "features/control/shared_state.hpp"

#include <rowq/observer.hpp>

#include <atomic>
#include <future>
#include <set>

namespace rowq::detail::control {

// What a broker declares for one table, as far as one feature is concerned.
class Declared {
public:
    using Subjects = std::set<std::string>;

    virtual ~Declared() = default;

    [[nodiscard]] virtual DigestsBySubject digests() const = 0;
    // If false, a broker that drains stores these declarations, but its heartbeats omit them.
    [[nodiscard]] virtual bool holds_while_draining() const noexcept { return true; }
    // The rowq command that ends an operator's override.
    [[nodiscard]] virtual std::string_view command_to_end_override() const noexcept { return {}; }

    // These throw Error. The control tables are complete.
    virtual void check() const {}
    // Stores those of its declarations that are among the subjects.
    virtual void store(SharedState& tables, const Subjects& subjects) = 0;
};
using AllDeclared = std::vector<Declared*>;

// The identity under which a broker sends its heartbeats for one table.
[[nodiscard]] WorkerInfo new_identity(const runtime::Timeline& timeline);

// The table's poll compares the stored declarations with this broker's. Only if they differ does the
// declarer read the heartbeats, to learn whether the process that has stored them is still alive.
class Declarer {
public:
    using Time = runtime::Time;

    // Does not connect. `database`, `observer` and the declarations must outlive the declarer.
    Declarer(
        const runtime::Runtime& runtime, db::Database& database, std::string table,
        const std::shared_ptr<notify::TablePoll>& poll, Observer& observer, AllDeclared declared);

    // Writes the first heartbeat, and stores the declarations that no other process wins. Throws Error.
    void declare(bool drains);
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
    void send_heartbeat();
    void warn(std::string_view text) const;

    const std::string table_;
    const AllDeclared declared_;
    Observer& observer_;
    WorkerInfo identity_;
    SharedState shared_;
    notify::PolledRead stored_;
    std::set<std::string>
        outdated_; // the subjects that the last comparison has found to need storing
    bool has_warned_ = false;
    bool sends_heartbeats_ = false;
    std::atomic<bool> stopping_ = false;
    std::promise<void> signed_off_;
    runtime::Service comparing_, heartbeats_, signing_off_;
};

} // namespace rowq::detail::control

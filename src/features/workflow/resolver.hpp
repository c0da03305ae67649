// The background work for the waiting jobs of one table, in a broker that has workers for it.
//
// Once a second, the table's poll asks whether anything is due. While nothing is, that is all:
// - Wake-ups. The process that locks one consumes it. A worker that has committed one does so at once.
// - Timeouts of waits. The process that maintains the table acts on each, and the process that has
//   begun a short wait acts on that one. The others step in only if a timeout is overdue.
// - The sweep, which finds what plain SQL has changed without leaving a wake-up. The process that
//   maintains the table checks one page of waits every five seconds. If several do, they take turns.
#pragma once

#include "core/foundation/runtime/service.hpp"
#include "features/workflow/retention.hpp"
#include "features/workflow/sql/wakeups.hpp"
#include "features/workflow/stored_hooks.hpp"
#include "features/workflow/wake_pass.hpp"

#include <rowq/observer.hpp>

namespace rowq::detail::workflow {

// Thread safe.
class Resolver {
public:
    struct Callbacks {
        std::function<bool()> has_control_tables;
        std::function<void(const BrokerEvent&)> report;
    };

    Resolver(
        const runtime::Runtime& runtime, const std::shared_ptr<notify::TablePoll>& poll,
        std::shared_ptr<Store> store, Callbacks callbacks);

    // Withdraws the stored death hooks of the kinds that this process handles without one; see
    // stored_hooks.hpp. Call before the services start. If that fails, each poll tries again.
    void withdraw_hooks_of(std::set<sql::HookedKind> kinds);
    void open_store(); // if its tables exist; call before the services start
    [[nodiscard]] std::array<runtime::Service*, 2> services() { return {&resolving_, &pruning_}; }

    // Call after committing a wake-up. `timeout`: that of a wait that has just begun.
    void notify(std::optional<Timestamp> timeout = {});
    // Does all work that is due, on the calling thread.
    void catch_up();
    // Of the wake-ups and timeouts that the last poll has seen; Timestamp::max() if there were none.
    [[nodiscard]] Timestamp next_due_time() const noexcept { return next_due_time_; }

private:
    using Time = runtime::Time;

    [[nodiscard]] bool is_usable(Time now);
    void withdraw_hooks_once();
    void recheck_hooks();
    void withdraw_old_hooks(const db::Result& stored); // of sql::select_death_hooks()
    // Returns false if `work` has failed.
    bool attempt(std::string_view action, const std::function<void()>& work);
    void warn_once(std::string_view action, const Error& error);
    [[nodiscard]] Time resolve_due(Time now);

    // These three return true if wake-ups may be due.
    [[nodiscard]] bool poll(bool checks_all_timeouts);
    [[nodiscard]] bool consume_wakeups();
    [[nodiscard]] bool sweep(const std::optional<sql::SweepPosition>& position);

    void check_timeouts();
    void resolve_or_isolate(const Names& jobs);
    void report(const WakePass& pass);
    [[nodiscard]] Time prune(Time now);

    const std::shared_ptr<Store> store_;
    const Callbacks callbacks_;
    std::atomic<Timestamp> next_due_time_ = Timestamp::max();
    OldestJob oldest_job_;
    notify::PolledRead next_promise_check_; // for pruning_

    std::mutex pass_mutex_; // held during a step; guards the next members
    std::set<sql::HookedKind> kinds_without_hook_;
    bool has_withdrawn_hooks_ = false;
    notify::PolledRead agenda_, stored_hooks_;
    Time next_search_ = {};
    std::size_t changes_ = 0;

    std::mutex mutex_; // guards the next members
    bool is_notified_ = false;
    Time next_pass_ = {};
    Timestamp next_timer_ = Timestamp::max(); // the earliest known check_at of a wait
    // Timeouts that this process has set, and that the maintainer's poll may learn of too late.
    std::set<Timestamp> own_timers_;
    std::set<std::string_view> failing_; // actions

    runtime::Service resolving_, pruning_;
};

} // namespace rowq::detail::workflow

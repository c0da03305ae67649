// The process of `rowq work`: its broker, listener, watchdog and log.
#include "commands/work_command.hpp"

#include "commands/commands.hpp"
#include "commands/limit.hpp"
#include "commands/work_listener.hpp"
#include "commands/work_observer.hpp"
#include "commands/work_subscriptions.hpp"

#include <rowq/broker.hpp>

#include <atomic>
#include <map>
#include <memory>
#include <span>
#include <stdexcept>
#include <utility>

namespace rowq::cli {

namespace {

using namespace std::chrono_literals;

void declare_schedules(Broker& broker, const GlobalOptions& globals) {
    if (globals.config.empty()) return;
    for (const auto& declared : load_config(globals).schedules) {
        GlobalOptions with_table = globals;
        with_table.table = declared.table;
        with_table.table_given = false;
        const auto route = resolve_route(with_table, declared.route, declared.queue);
        auto schedule = declared.schedule;
        schedule.queue = route.queue;
        broker.schedule(route.table, schedule);
    }
}

// Watches each table once. FIFO groups get no series of their own, because they come and go.
void watch_backlogs(
    WorkListener& listener, std::span<const WorkSubscription> subscriptions,
    std::chrono::milliseconds refresh) {
    std::map<std::string_view, std::pair<const AnyTable*, BacklogOptions>> tables;
    for (const auto& work : subscriptions) {
        auto& [table, options] = tables[work.route.table.name()];
        table = &work.route.table;
        options.refresh = refresh;
        if (work.options.all_queues) options.max_queues = 0;
        if (options.dead_letter.empty()) options.dead_letter = work.options.dead_letter;
    }
    for (const auto& [name, watched] : tables) listener.watch(*watched.first, watched.second);
}

void serve_queues(
    const GlobalOptions& globals, const WorkCommand& command,
    const std::shared_ptr<WorkObserver>& observer) {
    const Watchdog watchdog; // forks, so it must precede all threads and sockets
    // ShellHandler terminates commands when the grace period ends. Give it time to reach SIGKILL.
    const auto grace = command.grace + 3'500ms;
    auto options = broker_options(globals).clock(database_clock).observer(observer).grace(grace);
    const auto metrics = command.listen ? std::make_shared<Metrics>(observer) : nullptr;
    if (metrics) options.observer(metrics);
    Broker broker(without_file_creation(globals.db), options);
    // Listen before the first use of the database, so that probes answer while that hangs.
    std::optional<WorkListener> listener;
    if (command.listen) {
        listener.emplace(*command.listen, globals, broker, metrics);
        const detail::LogLine line{.message = "listening on " + listener->url()};
        if (command.listen->port == 0)
            detail::write_log(command.log_format, line); // even with --quiet
        else
            observer->log(line);
    }
    const auto subscriptions = work_subscriptions(globals, command);
    declare_configured_limits(globals, broker);
    if (listener && command.backlog_refresh)
        watch_backlogs(*listener, subscriptions, *command.backlog_refresh);
    for (const auto& work : subscriptions)
        add_subscription(broker, work, command, globals, watchdog, observer);
    declare_schedules(broker, globals);
    observer->when_output_fails([&broker] { broker.request_stop(); });
    std::atomic<bool> watchdog_died = false;
    {
        const WatchdogMonitor watch(watchdog, [&] {
            watchdog_died = true;
            observer->log(
                {detail::LogLevel::error,
                 "the watchdog process that cleans up commands was killed: stopping"});
            broker.request_stop();
        });
        broker.run();
    }
    observer->check_output();
    observer->log({.message = observer->summary()});
    if (watchdog_died)
        throw std::runtime_error("stopped because the watchdog process died; restart rowq work");
}

} // namespace

void run_work(const GlobalOptions& globals, const WorkCommand& command) {
    using Verbosity = WorkObserver::Verbosity;
    const auto verbosity = globals.quiet     ? Verbosity::errors_only
                           : globals.verbose ? Verbosity::everything
                                             : Verbosity::normal;
    const auto observer =
        std::make_shared<WorkObserver>(verbosity, command.log_format, globals.json);
    try {
        serve_queues(globals, command, observer);
    } catch (const UsageError&) {
        throw;
    } catch (const std::exception& error) {
        if (command.log_format == LogFormat::text) throw;
        observer->log({detail::LogLevel::error, error.what()});
        throw CLI::RuntimeError(1);
    }
}

} // namespace rowq::cli

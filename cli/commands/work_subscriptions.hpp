// Turns the options of `rowq work`, or its configuration file, into subscriptions.
#pragma once

#include "commands/work_command.hpp"
#include "handlers/exec/call_server.hpp"
#include "handlers/exec/watchdog.hpp"
#include "handlers/resident/settlements.hpp"

#include <rowq/broker.hpp>

#include <functional>
#include <vector>

namespace rowq::cli {

// A queue and the options for consuming it.
struct WorkSubscription {
    AnyTable table;
    Config::Subscription options;
};

// What all handlers of the process share.
struct HandlerContext {
    const GlobalOptions& globals;
    const handlers::Watchdog& watchdog;
    handlers::CallServer& calls;
    std::chrono::milliseconds grace;
    std::function<bool()> is_stopping;
    std::shared_ptr<handlers::resident::Settlements> settlements;
    std::function<void(LogLevel, const std::string&)> log;
};

class Residents;

// The subscription's kinds, and the subscription itself if it takes the remaining jobs.
[[nodiscard]] std::vector<Config::JobOptions> all_job_options(
    const Config::Subscription& subscription);
[[nodiscard]] inline bool is_resident(const Config::JobOptions& options) {
    return options.handler.exec && options.handler.resident;
}
// Throws if the handler does not fit its subscription.
void check_job_options(const WorkSubscription& work, const Config::JobOptions& options);
// Returns what all runs of a handler's command have in common.
[[nodiscard]] handlers::Command command_of(
    const Config::JobOptions& options, const GlobalOptions& globals);

// Throws an error about the command line, or about the entry of the file that has these options.
[[noreturn]] void reject_options(const Config::JobOptions& options, const std::string& problem);

// Describes a table that the configuration file names. May use the database.
[[nodiscard]] AnyTable configured_table(GlobalOptions globals, const std::string& name);

// Reads them from the command line if it names a handler. Otherwise returns those of the
// configuration file that --table, --queue and --kind select. May use the database.
[[nodiscard]] std::vector<WorkSubscription> work_subscriptions(
    Broker& broker, const GlobalOptions& globals, const WorkCommand& command);

// Subscribes with handlers that run the commands or send the requests. Throws if one is invalid.
Subscription add_subscription(
    Broker& broker, const WorkSubscription& given, const HandlerContext& context,
    const Residents& residents);

// Throws if a command starts with the path of a program that cannot be run.
void check_programs(const WorkSubscription& work);

} // namespace rowq::cli

// Turns the options of `rowq work`, or its configuration file, into subscriptions.
#pragma once

#include "commands/work_command.hpp"
#include "exec/call_server.hpp"
#include "exec/watchdog.hpp"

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
    const Watchdog& watchdog;
    CallServer& calls;
    std::chrono::milliseconds grace;
    std::function<bool()> is_stopping;
};

// Throws an error about the command line, or about the entry of the file that has these options.
[[noreturn]] void reject_options(const Config::JobOptions& options, const std::string& problem);

// Describes a table that the configuration file names. May use the database.
[[nodiscard]] AnyTable configured_table(GlobalOptions globals, const std::string& name);

// Reads them from the command line if it names a handler. Otherwise returns those of the
// configuration file that --table, --queue and --kind select. May use the database.
[[nodiscard]] std::vector<WorkSubscription> work_subscriptions(
    Broker& broker, const GlobalOptions& globals, const WorkCommand& command);

// Subscribes with handlers that run the commands or send the requests. Throws if one is invalid.
Subscription add_subscription(Broker& broker, WorkSubscription work, const HandlerContext& context);

// Throws if a command starts with the path of a program that cannot be run.
void check_programs(const WorkSubscription& work);

} // namespace rowq::cli

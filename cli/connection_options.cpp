#include "connection_options.hpp"

#include "exec/password_command.hpp"
#include "table_lookup.hpp"

#include <algorithm>

namespace rowq::cli {

void complete_from_config(GlobalOptions& globals) {
    if (globals.config.empty()) return;
    const auto& config = load_config(globals);
    if (!globals.db_given) globals.db = config.url();
    if (!globals.table_given) globals.table = config.defaults.table;
}

std::vector<std::string> secret_variables(const GlobalOptions& globals) {
    std::vector<std::string> names{"ROWQ_UI_TOKEN"};
    if (globals.config.empty()) return names;
    const auto add = [&](const Config::JobOptions& options) {
        if (const auto& name = options.handler.secret_env) names.push_back(*name);
    };
    add(load_config(globals).defaults);
    std::ranges::for_each(load_config(globals).relays, add);
    for (const auto& subscription : load_config(globals).subscriptions) {
        add(subscription);
        std::ranges::for_each(subscription.kinds, add);
    }
    return names;
}

BrokerOptions broker_options(const GlobalOptions& globals) {
    Config config = globals.config.empty() ? Config() : load_config(globals);
    config.log_format = globals.log_format;
    if (!globals.on_connect.empty()) config.on_connect = globals.on_connect;
    if (globals.password_command) {
        config.password_command = globals.password_command;
        config.folder.clear();
    }
    auto options = config.broker_options();
    if (!config.password_command) return options;
    const PasswordCommand command{
        *config.password_command, config.folder, secret_variables(globals), globals.log_format};
    return options.password([command] { return run_password_command(command); });
}

} // namespace rowq::cli

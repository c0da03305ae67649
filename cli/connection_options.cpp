#include "connection_options.hpp"

#include "config.hpp"
#include "exec/password_command.hpp"
#include "table_lookup.hpp"

#include <rowq/broker.hpp>

namespace rowq::cli {

std::vector<std::string> secret_variables(const GlobalOptions& globals) {
    std::vector<std::string> names{"ROWQ_UI_TOKEN"};
    if (globals.secret_env) names.push_back(*globals.secret_env);
    if (globals.config.empty()) return names;
    for (const auto& subscription : load_config(globals).subscriptions) {
        if (const auto& name = subscription.options.post.secret_env) names.push_back(*name);
    }
    return names;
}

detail::db::Options database_options(const GlobalOptions& globals) {
    detail::db::Options options;
    if (!globals.on_connect.empty())
        options.hooks.on_connect = [statements = globals.on_connect](NewConnection& connection) {
            for (const auto& statement : statements) connection.run(statement);
        };
    if (globals.password_command)
        options.hooks.password = [command = *globals.password_command,
                                  hidden = secret_variables(globals)] {
            return run_password_command(command, hidden);
        };
    return options;
}

BrokerOptions broker_options(const GlobalOptions& globals) {
    const auto hooks = database_options(globals).hooks;
    return BrokerOptions().on_connect(hooks.on_connect).password(hooks.password);
}

} // namespace rowq::cli

#include "connection_options.hpp"

#include "exec/password_command.hpp"

#include <rowq/broker.hpp>

namespace rowq::cli {

detail::db::Options database_options(const GlobalOptions& globals) {
    detail::db::Options options;
    if (!globals.on_connect.empty())
        options.hooks.on_connect = [statements = globals.on_connect](NewConnection& connection) {
            for (const auto& statement : statements) connection.run(statement);
        };
    if (globals.password_command)
        options.hooks.password = [command = *globals.password_command] {
            return run_password_command(command);
        };
    return options;
}

BrokerOptions broker_options(const GlobalOptions& globals) {
    const auto hooks = database_options(globals).hooks;
    return BrokerOptions().on_connect(hooks.on_connect).password(hooks.password);
}

} // namespace rowq::cli

#include "connection_options.hpp"

#include "table_lookup.hpp"

namespace rowq::cli {

void complete_from_config(GlobalOptions& globals) {
    if (globals.config.empty()) {
        if (!globals.db_given) globals.db = Config().url();
        return;
    }
    const auto& config = load_config(globals);
    if (!globals.db_given) globals.db = config.url();
    if (!globals.table_given) globals.table = config.defaults.table;
}

std::vector<std::string> secret_variables(const GlobalOptions& globals) {
    return (globals.config.empty() ? Config() : load_config(globals)).secret_variables();
}

BrokerOptions broker_options(const GlobalOptions& globals) {
    Config config = globals.config.empty() ? Config() : load_config(globals);
    config.log_format = globals.log_format;
    config.set(globals.connection);
    // A command that is given as a flag runs in the working directory.
    if (globals.connection.contains("password_command")) config.folder.clear();
    return config.broker_options();
}

} // namespace rowq::cli

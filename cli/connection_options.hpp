// Applies --on-connect and --password-command. Every command connects with these options.
#pragma once

#include "db/database.hpp"
#include "global_options.hpp"

namespace rowq {
class BrokerOptions;
}

namespace rowq::cli {

// The environment variables that no child process may inherit: the dashboard's token, and the signing
// secrets that the command line or the configuration file names.
[[nodiscard]] std::vector<std::string> secret_variables(const GlobalOptions& globals);

[[nodiscard]] detail::db::Options database_options(const GlobalOptions& globals);
[[nodiscard]] BrokerOptions broker_options(const GlobalOptions& globals);

} // namespace rowq::cli

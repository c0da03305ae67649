// Combines the connection settings of the command line and of the configuration file. Every command
// connects with them.
#pragma once

#include "global_options.hpp"

#include <rowq/broker.hpp>

namespace rowq::cli {

// Takes the settings that the command line leaves open from the configuration file, if there is one.
void complete_from_config(GlobalOptions& globals);

// See Config::secret_variables().
[[nodiscard]] std::vector<std::string> secret_variables(const GlobalOptions& globals);

[[nodiscard]] BrokerOptions broker_options(const GlobalOptions& globals);

} // namespace rowq::cli

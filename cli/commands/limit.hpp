// The part of `rowq limit` that `rowq work` also uses.
#pragma once

#include "global_options.hpp"

#include <rowq/broker.hpp>

namespace rowq::cli {

// Passes each [[limit]] of the --config file, if there is one, to Admin::declare_limit().
void declare_configured_limits(const GlobalOptions& globals, Broker& broker);

} // namespace rowq::cli

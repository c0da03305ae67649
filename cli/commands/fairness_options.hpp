// The options of `rowq work` that let partition keys take turns or run without order.
#pragma once

#include "commands/commands.hpp"
#include "config.hpp"

namespace rowq::cli {

// `handler` is the option that these need. `options` must outlive `work`.
void add_fairness_options(CLI::App& work, CLI::Option& handler, WorkOptions& options);

} // namespace rowq::cli

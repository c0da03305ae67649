// Prints the view of partition keys.
#pragma once

#include "global_options.hpp"

#include <rowq/job_info.hpp>

namespace rowq::cli {

// Each key has one line, even if it is both large and held up.
void print_keys(const GlobalOptions& globals, const KeyReport& report);

} // namespace rowq::cli

// Support for running as PID 1 in a container. PID 1 inherits orphaned processes and ignores
// signals for which it has no handler.
#pragma once

#include <optional>

namespace rowq::cli {

// If this is PID 1, forks, forwards signals to the child and returns its exit status. Returns
// std::nullopt in the process that should run the CLI. Call before starting any thread.
[[nodiscard]] std::optional<int> act_as_container_init();

} // namespace rowq::cli

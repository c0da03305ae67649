// What `rowq result` and `rowq push --wait` have in common.
#pragma once

#include "global_options.hpp"
#include "result_output.hpp"

#include <CLI/CLI.hpp>

namespace rowq::cli {

struct ResultOptions {
    bool wait = false;
    std::optional<std::chrono::milliseconds> timeout; // implies `wait`
    bool raw = false;

    // Adds --wait, --timeout and --raw.
    void add_to(CLI::App& command, const char* wait_help);

    [[nodiscard]] CommandOutput read(
        const GlobalOptions& globals, const WorkflowClient& client,
        const std::vector<Id>& jobs) const;
};

} // namespace rowq::cli

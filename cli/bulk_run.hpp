// The options, progress and result output of commands that change many jobs.
#pragma once

#include "global_options.hpp"

#include <rowq/admin.hpp>

#include <CLI/CLI.hpp>

namespace rowq::cli {

struct BulkRun {
    bool dry_run = false;
    std::optional<std::int64_t> limit;

    // Adds --dry-run and --limit.
    void add_options(CLI::App& command);

    // Runs `action`, then prints and returns its count: "12 deleted" or {"deleted":12}, for the
    // label "deleted". Shows progress meanwhile if standard error is a terminal. --quiet suppresses
    // everything except JSON. Throws UsageError if the action rejects its arguments.
    std::int64_t run(
        const GlobalOptions& globals, const std::string& label,
        const std::function<std::int64_t(const BulkOptions&)>& action) const;
};

// Writes "rowq: TEXT" to standard error, unless --quiet is given.
void print_note(const GlobalOptions& globals, const std::string& text);

} // namespace rowq::cli

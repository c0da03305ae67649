// The command-line options that select jobs.
#pragma once

#include <rowq/admin.hpp>

#include <CLI/CLI.hpp>

namespace rowq::cli {

struct JobSelection {
    std::vector<std::string> ids;
    std::string state;
    std::optional<std::string> queue;
    std::optional<std::string> kind;
    std::optional<std::string> partition_key;
    std::optional<std::string> error;
    std::optional<std::string> search;
    std::optional<std::string> fingerprint;
    bool all = false;

    // Adds --queue, --kind, --partition-key, --error, --search, --fingerprint, and --state with a choice of `states`.
    void add_filters(CLI::App& command, const std::vector<std::string>& states);
    // Adds the positional ids and --all, which exclude each other, the filters and --limit. Call
    // after adding those.
    void add_ids(CLI::App& command);

    // Throws UsageError unless there are ids, filters or --all.
    void require_any() const;
    [[nodiscard]] std::vector<Id> distinct_ids() const; // in the given order
    [[nodiscard]] JobFilter filter() const;
};

// Calls `command`, and turns Error `invalid_config` into UsageError.
void blame_arguments(const std::function<void()>& command);

} // namespace rowq::cli

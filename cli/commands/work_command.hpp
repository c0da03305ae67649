// A parsed command line of `rowq work`.
#pragma once

#include "commands/work_queues.hpp"
#include "config.hpp"
#include "global_options.hpp"
#include "http/server.hpp"

#include <rowq/metrics.hpp>
#include <rowq/observer.hpp>

#include <chrono>
#include <optional>
#include <string>

namespace rowq::cli {

struct WorkCommand {
    bool has_handler = false; // --exec or --post
    WorkOptions options;
    WorkQueues queues;
    std::chrono::milliseconds grace = std::chrono::seconds(30);
    std::optional<std::string> lock_key;
    bool drain = false;
    LogFormat log_format = LogFormat::text;
    std::optional<http::Endpoint> listen;
    std::optional<std::chrono::milliseconds> backlog_refresh =
        BacklogOptions().refresh; // empty: off
};

// Serves the queues until a signal arrives or, with --drain, until they are empty.
void run_work(const GlobalOptions& globals, const WorkCommand& command);

} // namespace rowq::cli

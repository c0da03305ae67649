// Adapts a shell command as a handler for single jobs or batches.
#pragma once

#include "handlers/exec/call_server.hpp"
#include "handlers/exec/run_command.hpp"

#include <rowq/delivery.hpp>
#include <rowq/outcome.hpp>

#include <chrono>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace rowq::handlers {

class OutcomeFile;

// Runs the command for each delivery; shared by the workers.
class ShellHandler {
public:
    using Payload = std::optional<std::string>; // empty if the column is NULL

    struct Options {
        Command command;                   // what all runs have in common
        std::chrono::milliseconds grace;   // time from the start of shutdown to SIGTERM
        std::function<bool()> is_stopping; // whether the broker is shutting down
        std::shared_ptr<resident::JobTable> table;
        bool row_json = false;     // each payload is a row as JSON
        bool with_parents = false; // the lines of a batch include the results of parents
    };

    ShellHandler(const Watchdog& watchdog, CallServer& calls, Options options)
        : watchdog_(watchdog), calls_(calls), options_(std::move(options)) {}

    // Passes the payload on standard input and the metadata in the environment. Throws if the
    // job fails.
    [[nodiscard]] Outcome run(const Payload& payload, const Delivery& delivery) const;

    // Passes one line of JSON per job on standard input.
    [[nodiscard]] Outcome run_batch(
        std::span<const Payload> payloads, std::span<const Delivery> deliveries) const;

private:
    [[nodiscard]] Command command(std::string input, const Delivery& first) const;
    [[nodiscard]] Outcome run(
        Command command, std::span<const Delivery> deliveries, bool is_batch) const;
    [[nodiscard]] Outcome outcome_of(const CommandResult& end, const OutcomeFile& file) const;
    [[nodiscard]] std::string failure_reason(const CommandResult& end) const;

    const Watchdog& watchdog_;
    CallServer& calls_;
    Options options_;
};

// A codec that accepts only valid UTF-8, because batch payloads are embedded in JSON.
struct Utf8Text {
    [[nodiscard]] std::string decode(std::string_view payload) const;
};

} // namespace rowq::handlers

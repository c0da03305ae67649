// Passes a command's standard error through and keeps its beginning and its end.
#pragma once

#include "file_descriptor.hpp"

#include <rowq/log.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace rowq::cli {

// A thread copies from a pipe to this process's standard error, so that a slow reader cannot delay
// the command's timeout. The thread outlives this object while a background process of the command
// keeps the pipe open.
class StderrRelay {
public:
    // With `json_line`, each line of output is logged as its message, with the field `stream`.
    // Throws std::system_error.
    explicit StderrRelay(std::optional<LogLine> json_line, const char* stream = "stderr");

    // Returns the pipe's write end, for the command. Call once.
    [[nodiscard]] Descriptor take_input() noexcept { return std::move(input_); }

    // Waits until the output so far has been passed on, or until `give_up` returns true, and
    // returns what was kept. Does not wait for the pipe to be closed.
    [[nodiscard]] std::string finish(const std::function<bool()>& give_up);

private:
    struct State;
    std::shared_ptr<State> state_;
    Descriptor input_;
};

} // namespace rowq::cli

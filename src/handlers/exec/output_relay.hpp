// A command that inherited the worker's streams would leave no log in the history, and nobody could
// tell which job has printed a line. So it writes to pipes, and the worker passes their contents on.
#pragma once

#include "core/foundation/platform/descriptor.hpp"

#include <rowq/log.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace rowq::handlers {

// A thread copies from one pipe to a stream of this process, so that a slow reader cannot delay the
// command's timeout. The thread outlives this object while a background process of the command keeps
// the pipe open.
class OutputRelay {
public:
    // Without `prefix` and `json_line`, the bytes pass unchanged and at once.
    struct Options {
        bool to_stdout = false;                // default: to standard error
        std::string prefix = {};               // begins each line
        std::optional<LogLine> json_line = {}; // logs each line as its message instead
        // Gets one or more whole lines, on any thread, but only while the relay exists.
        std::function<void(std::string_view)> log = {};
    };

    enum class Status : std::uint8_t {
        passed_on,
        abandoned, // nobody read the stream in time
        failed,    // standard output is closed or its disk is full; the pipe is then closed too
    };

    struct Result {
        Status status;
        std::string text; // the beginning and the end of what went to standard error
    };

    // Throws std::system_error.
    explicit OutputRelay(Options options);
    ~OutputRelay();
    OutputRelay(const OutputRelay&) = delete;
    OutputRelay& operator=(const OutputRelay&) = delete;

    // Returns the pipe's write end, for the command. Call once.
    [[nodiscard]] platform::Descriptor take_input() noexcept { return std::move(input_); }

    // Waits until the output so far has been passed on, or until `give_up` returns true. Does not
    // wait for the pipe to be closed.
    [[nodiscard]] Result finish(const std::function<bool()>& give_up);

private:
    struct State;
    std::shared_ptr<State> state_;
    platform::Descriptor input_;
};

} // namespace rowq::handlers

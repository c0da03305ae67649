// Runs the shell command of the option `password_command`.
#pragma once

#include <rowq/observer.hpp>

#include <string>
#include <vector>

namespace rowq::detail::config {

struct PasswordCommand {
    std::string text; // for sh -c
    std::string cwd;  // empty: that of this process
    std::vector<std::string> hidden_variables;
    LogFormat log_format; // for its standard error
};

// Returns the first line of the command's output. Throws std::runtime_error if the command fails or
// times out; the message contains neither the command nor its output. Thread safe.
[[nodiscard]] std::string run_password_command(const PasswordCommand& command);

} // namespace rowq::detail::config

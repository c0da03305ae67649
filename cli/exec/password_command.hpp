// Runs the shell command of --password-command.
#pragma once

#include <span>
#include <string>

namespace rowq::cli {

// Returns the first line of the command's output. Throws std::runtime_error if the command fails or
// times out; the message contains neither the command nor its output. Thread safe.
[[nodiscard]] std::string run_password_command(
    std::string command, std::span<const std::string> hidden_variables);

} // namespace rowq::cli

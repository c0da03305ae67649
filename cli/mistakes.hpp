// Hints for what people mistype, or expect from other tools. Nothing is ever run in place of what was typed.
#pragma once

#include "global_options.hpp"

#include <rowq/admin.hpp>

#include <CLI/CLI.hpp>

#include <optional>
#include <string>

namespace rowq::cli {

// Returns one line: what is wrong, what was probably meant, and the usage of the command that was named.
[[nodiscard]] std::string explain_parse_error(const CLI::App& app, const CLI::ParseError& error);

// Returns a warning if the queue certainly has no jobs and no workers. Database errors give none.
[[nodiscard]] std::optional<std::string> warning_if_unused(
    const Admin& admin, const std::string& queue);
// Prints that warning, if a queue was named.
void warn_if_unused(
    const GlobalOptions& globals, const Admin& admin, const std::optional<std::string>& queue);

} // namespace rowq::cli

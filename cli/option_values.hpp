// CLI11 takes an empty value for none, and reads 010 as 8. An unset shell variable would then run a
// delayed job at once, or select every job. These rules apply to all options, so that none can lack them.
#pragma once

#include <CLI/CLI.hpp>

#include <functional>
#include <string>

namespace rowq::cli {

// The type name of an integer option that counts bytes. Its value may have a unit.
inline constexpr const char* bytes_type = "BYTES";

// Makes the options of `command` refuse an empty value, and read numbers as decimal. Only an operand that
// is data, such as a payload, may be empty. Call it once the command has all its options.
// `refuse` gets the message for an invalid value, and must throw.
using Refuse = std::function<void(const std::string& message)>;
void check_option_values(CLI::App& command, const Refuse& refuse);

} // namespace rowq::cli

// Paths of the build output and the sources. Only paths.cpp embeds them, so other object files do
// not depend on the checkout's location.
#pragma once

#include <string>

namespace rowq::test {

[[nodiscard]] std::string rowq_program();                          // the program under test
[[nodiscard]] std::string helper_program(const std::string& name); // of tests/processes
[[nodiscard]] std::string source_folder();

} // namespace rowq::test

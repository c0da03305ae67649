// Paths of the build output and the sources.
#include "support/paths.hpp"

namespace rowq::test {

std::string rowq_program() { return ROWQ_CLI_PATH; }
std::string helper_program(const std::string& name) { return ROWQ_TEST_BIN_DIR "/" + name; }
std::string source_folder() { return ROWQ_SOURCE_DIR; }

} // namespace rowq::test

#include <rowq/version.hpp>

namespace rowq {

std::string_view version() noexcept { return ROWQ_VERSION; }

} // namespace rowq

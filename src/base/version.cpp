#include "base/version.hpp"

namespace rowq::detail {

std::string_view version() noexcept { return ROWQ_VERSION; }

} // namespace rowq::detail

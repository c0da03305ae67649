// The version of the library.
#pragma once

#include <rowq/detail/api.hpp>

#include <string_view>

namespace rowq {

/// Returns the version of the library that the program runs with, such as "1.0.0-rc.2". Thread safe.
[[nodiscard]] ROWQ_API std::string_view version() noexcept;

} // namespace rowq

// The version of the library.
#pragma once

#include <rowq/detail/api.hpp>

#include <string_view>

namespace rowq {

/// Returns the version of the library that the program runs with, such as "0.11.0". Thread safe.
[[nodiscard]] ROWQ_API std::string_view version() noexcept;

} // namespace rowq

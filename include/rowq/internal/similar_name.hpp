// Finds the name that a user has probably meant, for a hint in an error.
#pragma once

#include <rowq/detail/api.hpp>

#include <set>
#include <string>

namespace rowq {

/// Returns the name that differs from `wanted` only by case or a typing error, or "". Thread safe.
[[nodiscard]] ROWQ_API std::string similar_name(
    const std::string& wanted, const std::set<std::string>& names);

} // namespace rowq

// PostgreSQL: encodes a list of values as one array parameter.
#pragma once

#include <rowq/value.hpp>

#include <span>
#include <string>

namespace rowq::detail::sql {

[[nodiscard]] std::string postgres_list(std::span<const Id> ids);
[[nodiscard]] std::string postgres_list(std::span<const Timestamp> tokens);

} // namespace rowq::detail::sql

// SQLite: encodes a list of values as one JSON array parameter.
#pragma once

#include "table/time_encoding.hpp"

#include <rowq/value.hpp>

#include <span>
#include <string>

namespace rowq::detail::sql {

[[nodiscard]] std::string sqlite_list(std::span<const Id> ids);
[[nodiscard]] std::string sqlite_list(
    std::span<const Timestamp> tokens, const TimeEncoding& encoding);

} // namespace rowq::detail::sql

// PostgreSQL: encodes a list of values as one array parameter.
#pragma once

#include "sql/catalog.hpp"
#include "table/time_encoding.hpp"

#include <rowq/value.hpp>

#include <span>
#include <string>

namespace rowq::detail::sql {

[[nodiscard]] std::string postgres_list(std::span<const Id> ids);
[[nodiscard]] std::string postgres_list(
    std::span<const Timestamp> tokens, const TimeEncoding& encoding);

// Returns an array element type that holds every value of the column, even if the column is widened
// later. Returns "text" if `column` is null.
[[nodiscard]] std::string postgres_widest_type(const CatalogColumn* column);

} // namespace rowq::detail::sql

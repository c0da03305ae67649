// Parameters for a statement that takes one array for each column of its rows.
#pragma once

#include <rowq/value.hpp>

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

namespace rowq::detail::sql {

enum class ArrayType : std::uint8_t { bigint, text, bytea };

[[nodiscard]] std::string_view type_name(ArrayType type) noexcept; // such as "bigint[]"

// `rows` has one value after the other, each NULL or of its column's type. Returns the arrays in PostgreSQL's binary
// format, which unlike their text needs no escapes.
[[nodiscard]] std::vector<Value> postgres_arrays(
    std::span<const Value> rows, std::span<const ArrayType> columns);

} // namespace rowq::detail::sql

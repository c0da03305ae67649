// Decodes column values from PostgreSQL's binary and text formats.
#pragma once

#include "db/query.hpp"

#include <rowq/value.hpp>

#include <libpq-fe.h>

#include <string_view>

namespace rowq::detail::db {

// Whether read_binary() supports the type. A statement that returns any other type, such as an
// enum, array or interval, requests its results as text so that the server formats them.
[[nodiscard]] bool reads_binary(Oid type) noexcept;

// Decode one non-NULL value. Integers, booleans, floats, bytes and timestamps keep their type;
// everything else becomes text. Infinite and out-of-range timestamps are clamped to the range of
// Timestamp. Both functions throw `schema` if the value is invalid for its type.
[[nodiscard]] Value read_binary(Oid type, std::string_view content);
[[nodiscard]] Value read_text(Oid type, std::string_view content);

// Decodes all rows and the affected row count into `result`.
void read_result(PGresult* response, Result& result);

} // namespace rowq::detail::db

// Decodes column values from PostgreSQL's binary and text formats.
#pragma once

#include "core/storage/db/query.hpp"

#include <rowq/value.hpp>

#include <libpq-fe.h>

#include <cstdint>
#include <string_view>

namespace rowq::detail::db::pg {

// The OIDs of PostgreSQL's built-in types, and its timestamp epoch.
inline constexpr Oid boolean = 16;
inline constexpr Oid bytea = 17;
inline constexpr Oid one_char = 18;
inline constexpr Oid name = 19;
inline constexpr Oid int8 = 20;
inline constexpr Oid int2 = 21;
inline constexpr Oid int4 = 23;
inline constexpr Oid text = 25;
inline constexpr Oid oid = 26;
inline constexpr Oid json = 114;
inline constexpr Oid float4 = 700;
inline constexpr Oid float8 = 701;
inline constexpr Oid unknown = 705;
inline constexpr Oid bytea_array = 1001;
inline constexpr Oid text_array = 1009;
inline constexpr Oid int8_array = 1016;
inline constexpr Oid bpchar = 1042;
inline constexpr Oid varchar = 1043;
inline constexpr Oid date = 1082;
inline constexpr Oid timestamp = 1114;
inline constexpr Oid timestamptz = 1184;
inline constexpr Oid numeric = 1700;
inline constexpr Oid uuid = 2950;
inline constexpr Oid jsonb = 3802;

// The offset from the Unix epoch (1970) to PostgreSQL's epoch (2000).
inline constexpr std::int64_t epoch_days = 10'957;
inline constexpr std::int64_t day_us = 86'400'000'000;
inline constexpr std::int64_t epoch_us = epoch_days * day_us;

} // namespace rowq::detail::db::pg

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

// The ways in which a column can store a UUID.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstdint>

namespace rowq {

/// How an id column stores UUIDs: `.id("id", rowq::uuid)`. With either format, rowq::Id holds text
/// such as "0b9e4c1e-7a52-4f0d-9c3b-5d2f8e6a1b47".
enum class IdFormat : std::uint8_t {
    uuid,        ///< in a UUID or text column
    binary_uuid, ///< as 16 bytes, in the order of the text: `binary(16)`, `bytea` or `BLOB`
};
/// Declares ids that are UUIDs in a UUID or text column.
inline constexpr IdFormat uuid = IdFormat::uuid;
/// Declares ids that are UUIDs in a binary column.
inline constexpr IdFormat binary_uuid = IdFormat::binary_uuid;

} // namespace rowq

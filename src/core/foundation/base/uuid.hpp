// Generates UUIDs, and converts between their text and their bytes.
#pragma once

#include <rowq/value.hpp>

#include <optional>
#include <string>
#include <string_view>

namespace rowq::detail {

inline constexpr std::size_t uuid_size = 16;

// Returns a version 7 UUID (RFC 9562), so that jobs whose order ties sort as they were pushed. Its
// random part comes from the kernel, so forked processes never repeat one.
[[nodiscard]] Bytes generate_uuid();

// Returns the canonical text of 16 bytes. Other lengths become plain hexadecimal, so that every
// value of a binary id column is a usable id.
[[nodiscard]] std::string format_uuid(std::string_view bytes);

// The reverse of format_uuid(). Ignores case and hyphens. Empty if the text is not hexadecimal.
[[nodiscard]] std::optional<Bytes> parse_uuid(std::string_view text);

} // namespace rowq::detail

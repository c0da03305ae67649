// Builds and parses HTTP header lines. Performs no I/O.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::handlers::post {

// Percent-encodes "%", spaces at either end, and every byte that is not printable ASCII, so that
// stored text can neither end a header nor change on its way.
[[nodiscard]] std::string encode_field_value(std::string_view text);

// Returns the value without surrounding whitespace if `line` is a header with this name.
[[nodiscard]] std::optional<std::string_view> field_value(
    std::string_view line, std::string_view lower_case_name);

// Returns the headers that all requests have: the user's, and defaults for those that are missing.
// Throws UsageError, without quoting a value, if a line is malformed or sets one of rowq's headers.
[[nodiscard]] std::vector<std::string> common_headers(std::span<const std::string> given);

} // namespace rowq::handlers::post

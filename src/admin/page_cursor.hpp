// The position at which a job listing continues, and its text form.
#pragma once

#include <rowq/value.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::admin {

struct PageCursor {
    std::size_t step = 0; // which of the listing's scans
    // The listing continues after all rows whose key starts with these values. Empty: at the start.
    std::vector<Value> key = {};
    bool inclusive = false; // continues at the first of these rows instead

    bool operator==(const PageCursor&) const = default;
};

// Returns URL-safe text. `listing` identifies the scans, so that no other listing accepts the text.
[[nodiscard]] std::string encode_cursor(const PageCursor& cursor, std::string_view listing);

// Empty unless encode_cursor() made the text for the same listing.
[[nodiscard]] std::optional<PageCursor> decode_cursor(
    std::string_view text, std::string_view listing);

} // namespace rowq::detail::admin

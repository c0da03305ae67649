// Splits and joins JSON objects without interpreting their values, so that numbers keep all their
// digits and deep nesting needs no recursion.
#pragma once

#include <rowq/value.hpp>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail {

struct JsonMember {
    std::string name;
    std::string json; // the value as JSON text
};
using JsonMembers = std::vector<JsonMember>;

[[nodiscard]] bool is_valid_json(std::string_view text);

// Returns a JSON string. Invalid UTF-8 becomes U+FFFD.
[[nodiscard]] std::string quote_json(std::string_view text);

// Returns empty unless the text is a JSON object.
[[nodiscard]] std::optional<JsonMembers> split_json_object(std::string_view text);

// Returns a JSON object on one line.
[[nodiscard]] std::string join_json_object(const JsonMembers& members);

// Converts null, booleans, integers and strings. Any other value remains JSON text.
[[nodiscard]] Value column_value(const JsonMember& member);

} // namespace rowq::detail

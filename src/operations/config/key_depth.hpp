// toml++ makes a table of each part of a dotted key, and walks those recursively without a limit. So a
// key with very many dots would overflow the stack, and must be refused before the parser sees it.
#pragma once

#include <string>
#include <string_view>

namespace rowq::detail::config {

// Throws `invalid_config`, with the file and the line. Dots in strings and comments do not count.
void check_key_depth(const std::string& file, std::string_view toml);

} // namespace rowq::detail::config

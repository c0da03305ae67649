// The escape sequences with which programs colour their output.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace rowq::detail {

// Returns 0 unless the text starts with one. With each colour, gcc erases the rest of the line, and tput selects the
// default character set.
[[nodiscard]] constexpr std::size_t colour_code_size(std::string_view text) noexcept {
    if (text.starts_with("\033(B")) return 3;
    if (!text.starts_with("\033[")) return 0;
    const auto end = text.find_first_not_of("0123456789;:", 2);
    return end != std::string_view::npos && (text[end] == 'm' || text[end] == 'K') ? end + 1 : 0;
}

[[nodiscard]] inline std::string without_colours(std::string_view text) {
    std::string result;
    for (auto at = text.find('\033'); at != std::string_view::npos; at = text.find('\033')) {
        const auto size = colour_code_size(text.substr(at));
        result += text.substr(0, size > 0 ? at : at + 1);
        text.remove_prefix(at + std::max<std::size_t>(size, 1));
    }
    return result += text;
}

} // namespace rowq::detail

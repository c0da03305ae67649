#include "foundation/base/value_conversions.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <numeric>
#include <utility>
#include <vector>

namespace rowq {

std::string on_one_line(std::string text) {
    for (char& c : text) {
        if (static_cast<unsigned char>(c) < 0x20U || c == 0x7F) c = ' ';
    }
    return text;
}

std::string printable(std::string_view text, std::size_t max_character_bytes) {
    std::string result;
    while (!text.empty()) {
        const auto first = static_cast<unsigned char>(text.front());
        const auto character =
            text.substr(0, static_cast<std::size_t>(std::max(1, std::countl_one(first))));
        const bool valid = is_utf8(character);
        const bool control = (first < ' ' && first != '\n' && first != '\t') ||
                             (character >= "\x7F" && character <= "\xC2\x9F");
        if (valid && !control && character.size() <= max_character_bytes)
            result += character;
        else
            result += first == '\r' ? ' ' : '?';
        text.remove_prefix(valid ? character.size() : 1);
    }
    return result;
}

std::string shortened(std::string_view text, std::size_t max_bytes) {
    std::string start(text.substr(0, max_bytes));
    if (start.size() == text.size()) return start;
    while (!start.empty() && (static_cast<unsigned char>(text[start.size()]) & 0xC0U) == 0x80U)
        start.pop_back();
    return start + "...";
}

// A shell without $'...' reads that form as a harmless word too, because it has no quote inside.
std::string shell_word(std::string_view text) {
    constexpr std::string_view plain =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,:/@+";
    constexpr auto none = std::string_view::npos;
    if (!text.empty() && text.find_first_not_of(plain) == none) return std::string(text);
    // 0xE2 starts the characters that are invisible or change the direction of text.
    if (text.find_first_of("`\"\\\t\n\xE2") == none && text.find("  ") == none &&
        printable(text) == text) {
        std::string word = "'";
        for (const char c : text) word += c == '\'' ? "'\\''" : std::string(1, c);
        return word + "'";
    }
    std::string word = "$'";
    for (const char c : text) {
        if (plain.find(c) != none)
            word += c;
        else
            word += fmt::format("\\{:03o}", static_cast<unsigned char>(c));
    }
    return word + "'";
}

// CLI11 takes "++" for the end of a subcommand.
std::string shell_operand(std::string_view text) {
    return (text.starts_with('-') || text.starts_with('+') ? "-- " : "") + shell_word(text);
}

std::size_t detail::edit_distance(std::string_view from, std::string_view to) {
    std::vector<std::size_t> row(to.size() + 1);
    std::iota(row.begin(), row.end(), std::size_t{0});
    for (const char letter : from) {
        std::size_t diagonal = row[0]++;
        for (std::size_t i = 1; i < row.size(); ++i) {
            const std::size_t replaced = diagonal + (letter == to[i - 1] ? 0 : 1);
            diagonal = std::exchange(row[i], std::min({replaced, row[i] + 1, row[i - 1] + 1}));
        }
    }
    return row.back();
}

} // namespace rowq

#include "core/foundation/base/colour_codes.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <rowq/internal/similar_name.hpp>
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
        if (const auto size = detail::colour_code_size(text)) {
            text.remove_prefix(size);
            continue;
        }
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
    std::vector<std::size_t> row(to.size() + 1), above = row, two_above = row;
    std::iota(row.begin(), row.end(), std::size_t{0});
    for (std::size_t i = 1; i <= from.size(); ++i) {
        two_above = std::exchange(above, row);
        row[0] = i;
        for (std::size_t j = 1; j <= to.size(); ++j) {
            const std::size_t replaced = above[j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1);
            row[j] = std::min({replaced, above[j] + 1, row[j - 1] + 1});
            if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
                row[j] = std::min(row[j], two_above[j - 2] + 1);
        }
    }
    return row.back();
}

std::string similar_name(const std::string& wanted, const std::set<std::string>& names) {
    constexpr std::size_t max_bytes = 255; // the comparison takes quadratic time
    const auto lowered = [](std::string text) {
        for (char& c : text) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
        return text;
    };
    const auto letters = wanted.size() - std::min(wanted.find_first_not_of('-'), wanted.size());
    std::string nearest;
    std::size_t bound = std::min<std::size_t>((letters + 1) / 3, 3) + 1;
    for (const auto& name : names) {
        if (std::max(name.size(), wanted.size()) > max_bytes) continue;
        const auto distance = detail::edit_distance(lowered(wanted), lowered(name));
        if (distance >= bound) continue;
        bound = distance;
        nearest = name;
    }
    return nearest;
}

} // namespace rowq

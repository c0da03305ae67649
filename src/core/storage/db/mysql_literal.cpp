#include "core/storage/db/mysql_literal.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>

namespace rowq::detail::db {

namespace {

// Whether the character is the same in all client character sets, including swe7.
bool is_invariant_character(char c) {
    return (c >= ' ' && c <= '?') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '_';
}

void append_hex_literal(std::string& sql, std::string_view content) {
    constexpr std::string_view digits = "0123456789ABCDEF";
    sql += " X'";
    for (const char c : content) {
        const auto byte = static_cast<unsigned char>(c);
        sql += digits[byte / 16U];
        sql += digits[byte % 16U];
    }
    sql += '\'';
}

} // namespace

// Writes empty text and text with a backslash in hexadecimal, because their quoted forms depend on
// sql_mode (EMPTY_STRING_IS_NULL, NO_BACKSLASH_ESCAPES). Doubling a quote is always safe: no client
// character set uses 0x27 inside a multibyte character.
void append_mysql_text(std::string& sql, std::string_view text) {
    if (text.empty() || !std::ranges::all_of(text, is_invariant_character)) {
        if (!is_utf8(text)) return append_mysql_bytes(sql, text);
        sql += "_utf8mb4";
        if (text.empty() || text.find('\\') != std::string_view::npos)
            return append_hex_literal(sql, text);
    }
    sql += '\'';
    for (auto quote = text.find('\''); quote != std::string_view::npos; quote = text.find('\'')) {
        sql.append(text.substr(0, quote + 1)) += '\'';
        text.remove_prefix(quote + 1);
    }
    sql.append(text) += '\'';
}

void append_mysql_bytes(std::string& sql, std::string_view bytes) {
    sql += "_binary";
    append_hex_literal(sql, bytes);
}

} // namespace rowq::detail::db

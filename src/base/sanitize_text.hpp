// Sanitizes external text for log and error messages.
// The shared library exports some of these functions for rowq::metrics.
#pragma once

#include <rowq/detail/api.hpp>

#include <cstddef>
#include <string>
#include <string_view>

namespace rowq::detail {

// Replaces control characters with spaces. They can occur in names and in multi-line server
// messages.
[[nodiscard]] ROWQ_API std::string on_one_line(std::string text);

// Returns valid UTF-8 that is safe to store and to print, and no longer than `text`. Writes "?" for
// invalid bytes, for control characters other than whitespace, and for characters that take more
// than `max_character_bytes`.
[[nodiscard]] ROWQ_API std::string printable(
    std::string_view text, std::size_t max_character_bytes = 4);

// Truncates to at most `max_bytes` bytes at a UTF-8 character boundary, and appends "..." if
// anything was cut.
[[nodiscard]] ROWQ_API std::string shortened(std::string_view text, std::size_t max_bytes);

// Quotes any text as one word of a command that an operator may paste into a shell. The result has
// no backtick or double quote, which delimit commands in messages, and nothing that a terminal or a
// browser would show differently.
[[nodiscard]] std::string shell_word(std::string_view text);

// Like shell_word(), for the last argument of a command, which must not pass for an option.
[[nodiscard]] std::string shell_operand(std::string_view text);

} // namespace rowq::detail

#include "operations/config/key_depth.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::config {

namespace {

constexpr int max_dots_in_key = 16; // rowq's own keys have up to 3

// `text` starts with the string's opening quote. A string in three quotes may end with up to five.
std::size_t size_of_toml_string(std::string_view text) {
    const char quote = text.front();
    const bool is_multi_line = text.starts_with(std::string(3, quote));
    const auto delimiter = text.substr(0, is_multi_line ? 3 : 1);
    for (std::size_t at = delimiter.size(); at < text.size(); ++at) {
        if (quote == '"' && text[at] == '\\')
            ++at;
        else if (text.substr(at).starts_with(delimiter))
            return is_multi_line ? text.find_first_not_of(quote, at) : at + 1;
    }
    return text.size();
}

} // namespace

void check_key_depth(const std::string& file, std::string_view toml) {
    int dots = 0;
    for (auto rest = toml; !rest.empty();) {
        const char first = rest.front();
        if (first == '\n' || first == '=' || first == ',') dots = 0;
        if (first == '.' && ++dots > max_dots_in_key)
            throw Error(
                ErrorCode::invalid_config,
                fmt::format(
                    "{}:{}: a key has more than {} dots, and rowq has no such key", file,
                    1 + std::count(toml.data(), rest.data(), '\n'), max_dots_in_key));
        std::size_t size = 1;
        if (first == '#') size = rest.find('\n');
        if (first == '"' || first == '\'') size = size_of_toml_string(rest);
        rest.remove_prefix(std::min(size, rest.size()));
    }
}

} // namespace rowq::detail::config

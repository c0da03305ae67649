#include "core/storage/db/sqlite/url.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/url.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <set>
#include <system_error>

namespace rowq::detail::db {

namespace {

[[noreturn]] void reject(std::string_view url, std::string_view why) {
    throw Error(ErrorCode::connect, fmt::format("the connection URL \"{}\" {}", url, why));
}

std::string decode_path(std::string_view url, std::string_view text) {
    std::string path = percent_decoded(text);
    // Each valid %XX shortens the text by two characters.
    if (std::ssize(text) - std::ssize(path) != 2 * std::ranges::count(text, '%'))
        reject(url, "has a % without two hexadecimal digits; write a % itself as %25");
    if (path.find('\0') != std::string::npos) reject(url, "has a zero byte in its path");
    return path;
}

void set_option(SqliteUrl& url, std::string_view name, std::string_view value) {
    const auto require = [&](bool valid, std::string_view hint) {
        if (!valid) reject(url.text, fmt::format("has {}={}; {}", name, value, hint));
    };
    const auto index_in = [&](std::initializer_list<std::string_view> all, std::string_view hint) {
        const auto* const found = std::ranges::find(all, value);
        require(found != all.end(), hint);
        return static_cast<int>(found - all.begin());
    };
    if (name == "synchronous") {
        url.synchronous = index_in(
            {"off", "normal", "full", "extra"}, "valid values are off, normal, full, extra");
    } else if (name == "busy_timeout") {
        const std::chrono::milliseconds timeout(parse_number<int>(value).value_or(-1));
        require(
            timeout.count() >= 0 && timeout <= std::chrono::days(1),
            "it takes milliseconds, from 0 to one day");
        url.busy_timeout = timeout;
    } else if (name == "mode") {
        if (url.in_memory())
            reject(
                url.text, "sets mode, but an in-memory database is always new and writable; "
                          "remove the option");
        url.mode = static_cast<SqliteMode>(index_in(
            {"ro", "rw", "rwc"},
            "valid values are ro (read only), rw (the file must exist), rwc (create if missing)"));
    } else if (name == "foreign_keys") {
        url.foreign_keys = index_in({"on", "true", "1", "off", "false", "0"}, "use on or off") < 3;
    } else {
        reject(
            url.text, fmt::format(
                          "has an unknown option \"{}\"; valid options are synchronous, "
                          "busy_timeout, mode, foreign_keys",
                          name));
    }
}

} // namespace

SqliteUrl parse_sqlite_url(std::string_view url) {
    constexpr std::string_view scheme = "sqlite:";
    SqliteUrl parsed;
    parsed.text = url;
    if (!url.starts_with(scheme)) reject(url, "does not start with sqlite:");
    std::string_view rest = url.substr(scheme.size());
    if (rest.starts_with("//")) rest.remove_prefix(2);
    const std::size_t question = std::min(rest.find('?'), rest.size());
    const std::string path = decode_path(url, rest.substr(0, question));
    if (path.empty()) reject(url, "names no file; write sqlite:app.db or sqlite::memory:");
    if (rest.substr(0, question).ends_with(' '))
        reject(url, "has a space after its path; remove it, or write it as %20");
    if (url.starts_with("sqlite:///") &&
        (path.starts_with("/./") || path.starts_with("/../") || path == "/:memory:"))
        reject(
            url, fmt::format(
                     "has an absolute path, which SQLAlchemy would read as a relative one; write "
                     "sqlite:{}",
                     rest.substr(1)));
    if (path != ":memory:") {
        std::error_code error;
        parsed.path = std::filesystem::absolute(path, error).string();
        if (error) reject(url, fmt::format("cannot be resolved: {}", error.message()));
    }
    std::set<std::string_view> seen;
    for (const auto& option : split_options(rest.substr(std::min(question + 1, rest.size())))) {
        if (!seen.insert(option.key).second) reject(url, fmt::format("sets {} twice", option.key));
        set_option(parsed, option.key, option.value);
    }
    return parsed;
}

} // namespace rowq::detail::db

#include "core/storage/db/url.hpp"

#include "core/storage/db/known_passwords.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>

namespace rowq::detail::db {

namespace {

constexpr std::string_view hidden = "***";
constexpr auto none = std::string_view::npos;

struct Parts {
    std::string_view scheme;    // with ://
    std::string_view user_part; // user, or user:password
    std::string_view hosts;     // hosts and ports
    std::string_view path;      // with its slash
    std::string_view query;     // without its question mark
    bool has_user = false;
    bool ambiguous = false; // part of a password may have been parsed as another component
};

bool is_port(std::string_view text) {
    return std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
}

// host[:port], [address]:port, or a list of them.
bool are_hosts(std::string_view list) {
    while (true) {
        const auto comma = list.find(',');
        auto host = list.substr(0, comma);
        if (host.starts_with('[')) host.remove_prefix(std::min(host.find(']'), host.size()));
        if (const auto colon = host.find(':'); colon != none && !is_port(host.substr(colon + 1)))
            return false;
        if (comma == none) return true;
        list.remove_prefix(comma + 1);
    }
}

Parts split(std::string_view url) {
    Parts parts;
    const auto start = url.find("://");
    if (start == none) return parts;
    parts.scheme = url.substr(0, start + 3);
    auto rest = url.substr(start + 3);
    if (const auto question = rest.find('?'); question != none) {
        parts.query = rest.substr(question + 1);
        rest = rest.substr(0, question);
    }
    const auto slash = std::min(rest.find('/'), rest.size());
    const auto at = rest.rfind('@');
    parts.has_user = at != none;
    const auto hosts = rest.substr(0, slash);
    // In "user:4711?x@host", 4711 could be a port or the start of a password.
    const bool port_may_be_password =
        slash == rest.size() && hosts.find(':') != none && parts.query.find('@') != none;
    // In "user:a@b?x@host", the last @ could end the password, unless it is in an option's value.
    const auto later = parts.query.find('@');
    const bool query_may_be_password =
        later != none && (slash == rest.size() || parts.query.find('=') > later);
    parts.ambiguous = at != none ? at > slash || rest.find('@') != at || query_may_be_password
                                 : !are_hosts(hosts) || port_may_be_password;
    if (parts.has_user) {
        parts.user_part = rest.substr(0, at);
        rest = rest.substr(at + 1);
    }
    const auto path = std::min(rest.find('/'), rest.size());
    parts.hosts = rest.substr(0, path);
    parts.path = rest.substr(path);
    return parts;
}

// What precedes "://". Empty unless that has only the characters of a scheme, so it is safe to show.
std::string_view scheme_name(std::string_view url) noexcept {
    const auto name = url.substr(0, url.find_first_of(":/?#@= "));
    return url.substr(name.size()).starts_with("://") ? name : std::string_view();
}

bool is_secret(std::string_view key) {
    const std::string name = percent_decoded(key);
    return name == "password" || name == "sslpassword" || name == "oauth_client_secret";
}

// True for options whose values may be shown. This is an allowlist, because a misspelled option may
// hold a password.
bool is_safe_to_show(std::string_view key) {
    constexpr auto names = std::to_array<std::string_view>(
        {"application_name", "connect_timeout", "dbname", "host", "hostaddr", "pool_mode", "port",
         "single_writer", "socket", "ssl_ca", "sslmode", "ssl_mode", "ssl-mode",
         "target_session_attrs", "user"});
    return std::ranges::find(names, key) != names.end();
}

bool is_option_name(std::string_view key) {
    return std::ranges::all_of(key, [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
               c == '_' || c == '-';
    });
}

std::string redacted_query(std::string_view query) {
    std::string result;
    for (const auto& [key, value, has_value] : split_options(query)) {
        result += result.empty() ? '?' : '&';
        // A key without a value may be the rest of a password that contains a question mark. One
        // that is not a name may be "user:password@host" behind a misplaced question mark.
        if (has_value && is_option_name(percent_decoded(key))) result.append(key).append("=");
        result += has_value && is_safe_to_show(key) ? value : hidden;
    }
    return result;
}

} // namespace

bool is_local_host(std::string_view name) noexcept {
    return name.empty() || name.starts_with('/') || name.starts_with('@') || name == "localhost" ||
           name == "::1" ||
           (name.starts_with("127.") && name.find_first_not_of("0123456789.") == name.npos);
}

std::string percent_decoded(std::string_view text) {
    std::string result;
    for (std::size_t i = 0; i < text.size(); ++i) {
        const char* const digits = text.data() + i + 1;
        unsigned char byte = 0;
        const bool encoded = text[i] == '%' && i + 2 < text.size() &&
                             std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2;
        result += encoded ? static_cast<char>(byte) : text[i];
        if (encoded) i += 2;
    }
    return result;
}

std::vector<UrlOption> split_options(std::string_view query) {
    std::vector<UrlOption> options;
    while (!query.empty()) {
        const auto option = query.substr(0, query.find('&'));
        const auto equals = option.find('=');
        const auto value = equals == none ? "" : option.substr(equals + 1);
        options.push_back({option.substr(0, equals), value, equals != none});
        query.remove_prefix(std::min(option.size() + 1, query.size()));
    }
    return options;
}

Scheme scheme_of(std::string_view url) noexcept {
    if (url.starts_with("sqlite:")) return Scheme::sqlite;
    const auto name = scheme_name(url).substr(0, url.find('+'));
    if (name == "postgresql" || name == "postgres") return Scheme::postgres;
    return name == "mysql" || name == "mariadb" ? Scheme::mysql : Scheme::other;
}

std::string unrecognized_part(std::string_view url) {
    if (url.starts_with("jdbc:")) return "it starts with jdbc:, which is only for Java";
    if (url.starts_with('"') || url.starts_with('\'')) return "it starts with a quotation mark";
    if (url.starts_with(' ')) return "it starts with a space";
    if (url.starts_with("\xEF\xBB\xBF")) return "it starts with a byte order mark";
    if (const auto name = scheme_name(url); !name.empty())
        return fmt::format("rowq has no scheme {}://", name);
    if (url.find('=') < url.find(':')) return "it has the form NAME=VALUE";
    return "it does not start with a scheme";
}

std::vector<UrlHost> hosts_of(std::string_view url) {
    std::vector<UrlHost> hosts;
    for (auto list = split(url).hosts;;) {
        const auto entry = list.substr(0, list.find(','));
        const auto bracket = entry.starts_with('[') ? entry.find(']') : 0;
        const auto colon = entry.find(':', bracket == none ? 0 : bracket);
        auto name = entry.substr(0, colon);
        if (name.starts_with('[') && name.ends_with(']')) name = name.substr(1, name.size() - 2);
        hosts.push_back(
            {percent_decoded(name), colon == none ? "" : percent_decoded(entry.substr(colon + 1))});
        if (entry.size() == list.size()) return hosts;
        list.remove_prefix(entry.size() + 1);
    }
}

UrlParts parts_of(std::string_view url) {
    const Parts parts = split(url);
    const auto user_end = std::min(parts.user_part.find(':'), parts.user_part.size());
    auto hosts = hosts_of(url);
    const auto decoded_after = [](std::string_view text, std::size_t mark) {
        return percent_decoded(text.substr(std::min(mark + 1, text.size())));
    };
    UrlParts decoded{
        .user = percent_decoded(parts.user_part.substr(0, user_end)),
        .password = decoded_after(parts.user_part, user_end),
        .host = std::move(hosts.front().name),
        .port = std::move(hosts.front().port),
        .path = decoded_after(parts.path, 0),
        .options = {}};
    for (const auto& [key, value, has_value] : split_options(parts.query)) {
        decoded.options.emplace_back(percent_decoded(key), percent_decoded(value));
    }
    return decoded;
}

std::string with_path(std::string_view url, std::string_view path) {
    const auto query = std::min(url.find('?'), url.size());
    std::string result(url.substr(0, query - split(url).path.size()));
    return result.append("/").append(path).append(url.substr(query));
}

std::string with_option(std::string_view url, std::string_view key, std::string_view more) {
    std::string options;
    bool found = false;
    for (const auto& [name, value, has_value] : split_options(split(url).query)) {
        options.append("&").append(name).append("=").append(value);
        if (name == key) options.append("%20").append(more);
        found |= name == key;
    }
    if (!found) options.append("&").append(key).append("=").append(more);
    options.front() = '?';
    return std::string(url.substr(0, url.find('?'))) + options;
}

std::string without_option(std::string_view url, std::string_view key) {
    std::string result(url.substr(0, url.find('?')));
    char separator = '?';
    for (const auto& [name, value, has_value] : split_options(split(url).query)) {
        if (percent_decoded(name) == key) continue;
        result += std::exchange(separator, '&');
        result.append(name).append(has_value ? "=" : "").append(value);
    }
    return result;
}

std::string redact(std::string_view url) {
    const Parts parts = split(url);
    if (scheme_of(url) == Scheme::sqlite) return std::string(url);
    if (parts.scheme.empty()) return std::string(hidden);
    std::string result(parts.scheme);
    const auto first = parts.has_user ? parts.user_part : parts.hosts;
    const auto colon = first.find(':');
    if (parts.ambiguous) {
        result.append(first.substr(0, colon)).append(":").append(hidden);
        if (parts.has_user && parts.query.find('@') == none)
            result.append("@").append(parts.hosts).append(parts.path);
        return result;
    }
    if (parts.has_user) {
        result.append(first.substr(0, colon));
        if (colon != none) result.append(":").append(hidden);
        result += '@';
    }
    return result.append(parts.hosts).append(parts.path).append(redacted_query(parts.query));
}

std::string ambiguity_in(std::string_view url) {
    if (!split(url).ambiguous) return {};
    return "the port is not a number, or a user, password, database name or option contains a "
           "reserved character; write @ as %40, : as %3A, / as %2F, ? as %3F";
}

std::vector<std::string> passwords_in(std::string_view url) {
    const Parts parts = split(url);
    std::vector<std::string> found;
    const auto add = [&](std::string_view password) {
        for (std::string text : {std::string(password), percent_decoded(password)})
            if (!text.empty() && std::ranges::find(found, text) == found.end())
                found.push_back(std::move(text));
    };
    if (const auto colon = parts.user_part.find(':'); colon != none)
        add(parts.user_part.substr(colon + 1));
    for (const auto& [key, value, has_value] : split_options(parts.query)) {
        if (is_secret(key)) add(value);
    }
    // Sort longest first, so that a password that contains another is redacted completely.
    std::ranges::sort(found, std::ranges::greater{}, &std::string::size);
    return found;
}

std::string scrub(std::string text, const std::vector<std::string>& passwords) {
    for (const std::string& password : passwords) {
        for (auto at = text.find(password); at != none; at = text.find(password, at + 3))
            text.replace(at, password.size(), hidden);
    }
    return text;
}

ServerUrl::ServerUrl(std::string_view url)
    : redacted_url_(redact(url)), passwords_(passwords_in(url)) {
    if (const std::string why = ambiguity_in(url); !why.empty()) reject(why);
    if (url.find('\0') != none) reject("it contains a zero byte");
    if (url.ends_with(' ')) reject("it ends with a space; remove it, or write it as %20");
    for (const auto& password : passwords_) remember_password(password);
}

bool ServerUrl::shows_option(std::string_view key) const {
    return std::ranges::any_of(split_options(split(redacted_url_).query), [&](const auto& one) {
        return one.has_value && one.key == key;
    });
}

void ServerUrl::reject(std::string_view why) const {
    throw Error(
        ErrorCode::connect, fmt::format("{} is not a valid connection URL: {}", name(), why));
}

} // namespace rowq::detail::db

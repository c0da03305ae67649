// Parsing of connection URLs and redaction of their passwords.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq::detail::db {

enum class Scheme : std::uint8_t { postgres, mysql, sqlite, other };

// Ignores the driver that SQLAlchemy names for a server, as in postgresql+psycopg://.
[[nodiscard]] Scheme scheme_of(std::string_view url) noexcept;
// Says why a URL has Scheme::other. Quotes nothing that could be a password.
[[nodiscard]] std::string unrecognized_part(std::string_view url);

// The percent-decoded parts of scheme://user:password@host:port/path?key=value&... Missing parts
// are empty. Of several hosts, this is the first.
struct UrlParts {
    std::string user;
    std::string password;
    std::string host;
    std::string port;
    std::string path; // without its slash
    std::vector<std::pair<std::string, std::string>> options;
};
[[nodiscard]] UrlParts parts_of(std::string_view url);

// The percent-decoded hosts of scheme://host:port,host:port/path. There is at least one.
struct UrlHost {
    std::string name;
    std::string port;
};
[[nodiscard]] std::vector<UrlHost> hosts_of(std::string_view url);

// Whether a host's name is that of a Unix socket or a loopback address.
[[nodiscard]] bool is_local_host(std::string_view name) noexcept;

// Decodes %XX sequences. A % without two hexadecimal digits stays as it is.
[[nodiscard]] std::string percent_decoded(std::string_view text);

// Splits key=value&key=value, without decoding.
struct UrlOption {
    std::string_view key;
    std::string_view value;
    bool has_value; // false if there is no equals sign
};
[[nodiscard]] std::vector<UrlOption> split_options(std::string_view query);

// with_path() replaces the URL's path. with_option() appends a space and `more` to an option's
// value, or adds the option if it is missing. The arguments must already be percent-encoded.
[[nodiscard]] std::string with_path(std::string_view url, std::string_view path);
[[nodiscard]] std::string with_option(
    std::string_view url, std::string_view key, std::string_view more);
[[nodiscard]] std::string without_option(std::string_view url, std::string_view key);

// Replaces every password in the URL, before the host or in an option, with ***. Anything that
// might be a password is hidden too, so malformed input is safe.
[[nodiscard]] std::string redact(std::string_view url);

// Returns an error message if an unencoded reserved character or a non-numeric port makes the URL
// ambiguous, otherwise an empty string. The message quotes no part of the URL.
[[nodiscard]] std::string ambiguity_in(std::string_view url);

// Returns every password in the URL, both as written and percent-decoded.
[[nodiscard]] std::vector<std::string> passwords_in(std::string_view url);

// Replaces the passwords in a client library's message with ***.
[[nodiscard]] std::string scrub(std::string text, const std::vector<std::string>& passwords);

// The base of the PostgreSQL and MySQL URLs. Keeps their passwords out of messages.
class ServerUrl {
public:
    // Throws `connect` if the URL is ambiguous or contains a zero byte.
    explicit ServerUrl(std::string_view url);

    // The URL with anything that might be a password hidden; see redact().
    [[nodiscard]] const std::string& name() const noexcept { return redacted_url_; }
    [[nodiscard]] std::string without_passwords(const std::string& text) const {
        return scrub(text, passwords_);
    }
    // Whether name() has this option, so that an error may name it. Other text may be part of a password.
    [[nodiscard]] bool shows_option(std::string_view key) const;
    // Throws the `connect` error for an invalid URL.
    [[noreturn]] void reject(std::string_view why) const;

private:
    std::string redacted_url_;
    std::vector<std::string> passwords_;
};

} // namespace rowq::detail::db

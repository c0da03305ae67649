// Connection URLs: parsers reject bad input with a typed error, and never reveal a password.
#include "core/storage/db/mysql/url.hpp"
#include "core/storage/db/postgres/url.hpp"
#include "core/storage/db/sqlite/url.hpp"
#include "core/storage/db/url.hpp"
#include "fuzz.hpp"

#include <rowq/error.hpp>

#include <string>

namespace rowq::test {

namespace {

using namespace detail::db;

// Returns what a user could see of the URL: its display name or the parser's error.
std::string visible_text(const std::string& url) try {
    switch (scheme_of(url)) {
    case Scheme::postgres: return PostgresUrl(url, std::chrono::seconds(1)).name();
    case Scheme::mysql: return MysqlUrl(url).name();
    case Scheme::sqlite: return parse_sqlite_url(url).display_name();
    default: return redact(url);
    }
} catch (const Error& error) {
    require(error.code() == ErrorCode::connect, "a bad URL is a connect error");
    return error.what();
}

std::string percent_encoded(std::string_view text) {
    constexpr std::string_view digits = "0123456789abcdef";
    std::string encoded;
    for (const char c : text) {
        const auto byte = static_cast<unsigned char>(c);
        encoded += {'%', digits[byte / 16U], digits[byte % 16U]};
    }
    return encoded;
}

// Compares with a second password, because the rest of the URL may contain the first by chance.
void check_password_hidden(const std::string& before, const std::string& after) {
    const auto shows = [&](const std::string& password) {
        const std::string url = before + password + after;
        return (visible_text(url) + redact(url)).find("hunter2") != std::string::npos;
    };
    require(!shows("hunter2") || shows("another"), "the password is hidden");
}

} // namespace

void fuzz(std::string_view input) {
    const std::string text(input);
    visible_text(text);
    static_cast<void>(parts_of(text));
    static_cast<void>(scrub(text, passwords_in(text)));

    const std::string encoded = percent_encoded(text);
    for (const std::string scheme : {"postgresql://", "mysql://"}) {
        check_password_hidden(scheme + "user:", "@" + text);
        check_password_hidden(scheme + "user:", text + "@host/db");
        check_password_hidden(scheme + "host/db?password=", "&" + text);
        // An unencoded password such as "1/db?user=x" makes a valid URL with another meaning.
        if (text.find('?') == std::string::npos)
            check_password_hidden(scheme + "user:" + text, "@host/db");

        const auto parts = parts_of(scheme + encoded + ":" + encoded + "@host:1/" + encoded);
        require(
            parts.user == text && parts.password == text && parts.path == text &&
                parts.host == "host" && parts.port == "1",
            "percent-encoded parts round-trip");
    }
}

} // namespace rowq::test

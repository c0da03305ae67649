// Parses and validates a MySQL or MariaDB connection URL.
#include "db/mysql/url.hpp"

#include "db/url.hpp"

#include <rowq/error.hpp>

#include <fmt/format.h>

#include <charconv>
#include <utility>

namespace rowq::detail::db {

MysqlUrl::MysqlUrl(std::string_view url)
    : kind(url.starts_with("mariadb:") ? Kind::mariadb : Kind::mysql),
      name(redact(url)),
      passwords_(passwords_in(url)) {
    if (const std::string why = ambiguity_in(url); !why.empty()) refuse(why);
    if (url.find('\0') != std::string_view::npos) refuse("it contains a zero byte");
    UrlParts parts = parts_of(url);
    host = std::move(parts.host);
    user = std::move(parts.user);
    password = std::move(parts.password);
    database = std::move(parts.path);
    if (host.find(',') != std::string::npos) refuse("it names several hosts; name one");
    if (!parts.port.empty()) port = number("port", parts.port, 65'535);
    for (const auto& [key, value] : parts.options) set(key, value);
    if (database.empty()) refuse("it names no database; write mysql://user@host/database");
    if (user.empty()) refuse("it names no user; write mysql://user@host/database");
}

void MysqlUrl::set(std::string_view key, const std::string& value) {
    if (key == "socket") {
        socket = value;
    } else if (key == "ssl_ca") {
        authorities = value;
    } else if (key == "connect_timeout") {
        connect_timeout = std::chrono::seconds(number("connect_timeout", value, 86'400));
    } else if (key == "ssl_mode") {
        if (value == "disabled")
            tls = MysqlTls::off;
        else if (value == "preferred")
            tls = MysqlTls::preferred;
        else if (value == "required")
            tls = MysqlTls::required;
        else if (value == "verified")
            tls = MysqlTls::verified;
        else
            refuse("ssl_mode must be disabled, preferred, required or verified");
    } else {
        refuse("it has an option other than socket, ssl_mode, ssl_ca and connect_timeout");
    }
}

void MysqlUrl::refuse(std::string_view why) const {
    throw Error(ErrorCode::connect, fmt::format("{} is not a valid connection URL: {}", name, why));
}

unsigned MysqlUrl::number(std::string_view what, std::string_view text, unsigned most) const {
    unsigned value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error != std::errc{} || end != text.data() + text.size() || value == 0 || value > most)
        refuse(fmt::format("{} must be a number from 1 to {}", what, most));
    return value;
}

std::string MysqlUrl::scrubbed(std::string text) const {
    return scrub(std::move(text), passwords_);
}

} // namespace rowq::detail::db
